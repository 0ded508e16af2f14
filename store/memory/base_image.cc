// Encoding and decoding of item payloads.
#include "store/memory/base_image.h"

#include <algorithm>

#include "base/mutant.h"
#include "store/codec.h"
#include "store/deleted_times_codec.h"
#include "store/format/segment_format.h"

namespace strandlog::store {
namespace {

constexpr uint8_t kImageVersion = 4;
constexpr uint8_t kImageWithPrefix = 5;   // only for a replica that has or awaits one
constexpr uint8_t kImageWithQueues = 6;   // only for a replica that has their entries
constexpr uint8_t kImageWithoutCuts = 3;  // older stores have such, …
constexpr uint8_t kImageWithoutProducers = 2;
constexpr uint8_t kImageWithoutTrims = 1;  // … and such
constexpr uint8_t kKindLog = 1;            // segment kinds; 2 is reserved for compacted ones
constexpr uint8_t kLocationLocal = 1;      // segment locations; 2 is reserved for remote ones

constexpr uint64_t kHasRemoteLog = uint64_t{1} << 63;     // in the offset of a log start
constexpr uint64_t kHasDeletedTimes = uint64_t{1} << 62;  // likewise

Error malformed(const std::string& what) {
  return {Code::kCorruption, "journal: malformed " + what};
}

void put_spec(FieldWriter& w, const ReplicaSpec& spec) {
  w.id(spec.uid).uuid(spec.group).uuid(spec.topic).number<uint32_t>(spec.partition);
  w.number<uint64_t>(spec.creation).blob(view_of(spec.topic_name));
}

ReplicaSpec get_spec(FieldReader& r) {
  ReplicaSpec spec;
  spec.uid = r.id<Uid>();
  spec.group = r.uuid<GroupId>();
  spec.topic = r.uuid<TopicId>();
  spec.partition = r.number<uint32_t>();
  spec.creation = r.number<uint64_t>();
  spec.topic_name = std::string(text_of(r.blob()));
  return spec;
}

void put_start(FieldWriter& w, const LogStart& start) {
  w.id(start.index)
      .id(start.term)
      .number<uint64_t>(start.offset.value | (start.remote ? kHasRemoteLog : 0) |
                        (start.deleted ? kHasDeletedTimes : 0));
  w.number<uint64_t>(start.chain);
  if (start.deleted) put_deleted_times(w, *start.deleted);
  if (start.remote) w.blob(start.remote->encode());
}

LogStart get_start(FieldReader& r) {
  LogStart start;
  start.index = r.id<Index>();
  start.term = r.id<Term>();
  start.offset = r.id<Offset>();
  start.chain = r.number<uint64_t>();
  if ((start.offset.value & kHasDeletedTimes) != 0) start.deleted = get_deleted_times(r);
  start.offset.value &= ~kHasDeletedTimes;
  if ((start.offset.value & kHasRemoteLog) == 0) return start;
  start.offset.value &= ~kHasRemoteLog;
  if (auto remote = RemoteLog::decode(r.blob()); remote.ok()) {
    start.remote = std::make_shared<const RemoteLog>(std::move(*remote));
  } else {
    r.fail();
  }
  return start;
}

void put_point(FieldWriter& w, const LogPoint& point) {
  w.id(point.index).id(point.term).id(point.next_offset).number<uint64_t>(point.chain);
  w.number<int64_t>(point.append_time_ms);
}

LogPoint get_point(FieldReader& r) {
  LogPoint point;
  point.index = r.id<Index>();
  point.term = r.id<Term>();
  point.next_offset = r.id<Offset>();
  point.chain = r.number<uint64_t>();
  point.append_time_ms = r.number<int64_t>();
  return point;
}

void put_trims(FieldWriter& w, const std::vector<WantedTrim>& trims) {
  w.number<uint32_t>(static_cast<uint32_t>(trims.size()));
  for (const WantedTrim& trim : trims) {
    w.id(trim.index);
    put_start(w, trim.start);
  }
}

std::vector<WantedTrim> get_trims(FieldReader& r) {
  std::vector<WantedTrim> trims;
  uint32_t count = r.number<uint32_t>();
  for (uint32_t i = 0; i < count && r.ok(); ++i) {
    Index index = r.id<Index>();
    trims.push_back({index, get_start(r)});
  }
  return trims;
}

void put_state(FieldWriter& w, const ReplicaState& s) {
  w.number<uint8_t>(static_cast<uint8_t>(s.life)).id(s.term).id(s.vote);
  LogStart start = s.start;
  if (is_mutant(Mutant::kRemoteLogNotJournaled)) start.remote = {};
  put_start(w, start);
  w.id(s.last).id(s.next_offset).number<uint64_t>(s.chain);
  w.number<int64_t>(s.last_append_time_ms).number<uint64_t>(s.bytes);
  w.number<uint8_t>(s.fault ? 1 : 0).blob(view_of(s.fault.value_or("")));
  w.number<uint32_t>(static_cast<uint32_t>(s.terms.size()));
  for (const TermStart& t : s.terms) w.id(t.first).id(t.term);
}

void get_state(FieldReader& r, ReplicaState& s) {
  s.life = static_cast<Life>(r.number<uint8_t>());
  s.term = r.id<Term>();
  s.vote = r.id<Uid>();
  s.start = get_start(r);
  s.last = r.id<Index>();
  s.next_offset = r.id<Offset>();
  s.chain = r.number<uint64_t>();
  s.last_append_time_ms = r.number<int64_t>();
  s.bytes = r.number<uint64_t>();
  bool faulty = r.number<uint8_t>() != 0;
  std::string fault(text_of(r.blob()));
  if (faulty) s.fault = std::move(fault);
  uint32_t terms = r.number<uint32_t>();
  for (uint32_t i = 0; i < terms && r.ok(); ++i) {
    Index first = r.id<Index>();
    s.terms.push_back({first, r.id<Term>()});
  }
}

// ------------------------------------------------------------------------------- contradictions

bool terms_fit(const ReplicaState& s) {
  if (s.last == s.start.index) return s.terms.empty();
  if (s.terms.empty() || s.terms.front().first != s.start.index.plus(1)) return false;
  TermStart before{s.start.index, s.start.term};
  for (const TermStart& t : s.terms) {
    bool first = &t == &s.terms.front();
    if (t.first <= before.first || t.term < before.term) return false;
    if (!first && t.term == before.term) return false;
    before = t;
  }
  return before.first <= s.last;
}

}  // namespace

void put_segments(FieldWriter& w, const std::vector<SegmentRange>& segments) {
  w.number<uint32_t>(static_cast<uint32_t>(segments.size()));
  for (const SegmentRange& s : segments) {
    w.number<uint8_t>(kKindLog).number<uint8_t>(kLocationLocal);
    w.id(s.first).id(s.term).id(s.base_offset);
    put_point(w, s.end);
    w.number<uint64_t>(s.end_position).number<uint64_t>(s.bytes);
  }
}

Result<std::vector<SegmentRange>> get_segments(FieldReader& r) {
  std::vector<SegmentRange> segments;
  uint32_t count = r.number<uint32_t>();
  for (uint32_t i = 0; i < count && r.ok(); ++i) {
    uint8_t kind = r.number<uint8_t>();
    uint8_t location = r.number<uint8_t>();
    if (r.ok() && (kind != kKindLog || location != kLocationLocal)) {
      return Error{Code::kUnsupported, "journal: segment of kind " + std::to_string(kind) +
                                           " at location " + std::to_string(location)};
    }
    SegmentRange s;
    s.first = r.id<Index>();
    s.term = r.id<Term>();
    s.base_offset = r.id<Offset>();
    s.end = get_point(r);
    s.end_position = r.number<uint64_t>();
    s.bytes = r.number<uint64_t>();
    segments.push_back(s);
  }
  return segments;
}

LogPoint end_of_segments(const LogStart& start, const std::vector<SegmentRange>& segments) {
  if (!segments.empty()) return segments.back().end;
  return {start.index, start.term, start.offset, start.chain, 0};
}

namespace {

bool segments_continue(const LogStart& start, const std::vector<SegmentRange>& segments) {
  LogPoint end = end_of_segments(start, {});
  for (const SegmentRange& range : segments) {
    if (range.first.value == 0 || range.end.index < range.first) return false;
    if (range.end_position < kSegmentHeaderBytes || range.end_position >= kMaxNumber) return false;
    bool first = &range == &segments.front();
    if (first && range.first > end.index.plus(1)) return false;  // a trim may lie inside it
    if (!first && range.first != end.index.plus(1)) return false;
    if (!first && range.base_offset != end.next_offset) return false;
    end = range.end;
  }
  return end.index >= start.index;
}

uint64_t bytes_bound(const LogStart& start, const SharedPrefix& prefix) {
  constexpr uint64_t kFixedBytes = 128, kPartBytes = 48;
  return kFixedBytes + (start.remote ? start.remote->encode().size() : 0) +
         (prefix ? kPartBytes * (prefix->parts.size() + prefix->replaced.size()) : 0);
}

}  // namespace

bool segments_fit(const ReplicaState& s, const std::vector<SegmentRange>& segments) {
  const LogPoint end = end_of_segments(s.start, segments);
  return segments_continue(s.start, segments) && end.index == s.last &&
         end.next_offset == s.next_offset && end.chain == s.chain;
}

uint64_t image_bytes_bound(const ReplicaState& state, size_t segments) {
  constexpr uint64_t kFixedBytes = 224, kSegmentBytes = 82, kListedBytes = 16;
  constexpr uint64_t kTransactionBytes = 64;
  const TransactionTable& transactions = state.producers.transactions();
  uint64_t bytes = kFixedBytes + state.spec.topic_name.size() + kSegmentBytes * segments +
                   (state.fault ? state.fault->size() : 0) + state.producers.bytes() +
                   kTransactionBytes * (transactions.open().size() + transactions.ended_count()) +
                   kListedBytes * (state.terms.size() + state.queue_entries.list.size());
  if (state.start.remote || state.prefix) bytes += bytes_bound(state.start, state.prefix);
  if (state.start.deleted) bytes += kDeletedTimesBytes;
  for (const WantedTrim& trim : state.trims) bytes += bytes_bound(trim.start, trim.prefix);
  for (const KeptConfiguration& kept : state.configurations)
    bytes += kListedBytes + kept.value.size();
  return bytes;
}

std::optional<std::string> contradiction_of(const ImageReplica& replica, bool has_tail) {
  const ReplicaState& s = replica.state;
  if (s.fault) return std::nullopt;
  std::string log =
      "entries " + std::to_string(s.start.index.value + 1) + " to " + std::to_string(s.last.value);
  if (s.last < s.start.index || s.last.value >= kMaxNumber) return "invalid range: " + log;
  if (!terms_fit(s)) return "its terms do not fit " + log;
  const bool fit = has_tail ? segments_continue(s.start, replica.segments) &&
                                  end_of_segments(s.start, replica.segments).index < s.last
                            : segments_fit(s, replica.segments);
  if (!fit) return "its segments do not hold " + log;
  return std::nullopt;
}

std::vector<uint8_t> encode_image_replica(const ImageReplica& replica) {
  FieldWriter w;
  const auto& trims = replica.state.trims;
  const auto lists_prefix = [](const WantedTrim& trim) { return trim.prefix != nullptr; };
  const bool has_prefix =
      (replica.state.prefix || std::any_of(trims.begin(), trims.end(), lists_prefix)) &&
      !is_mutant(Mutant::kPrefixNotCheckpointed);
  const auto& queue_entries = replica.state.queue_entries.list;
  const bool has_queues =
      !queue_entries.empty() && !is_mutant(Mutant::kQueueEntriesNotCheckpointed);
  w.number<uint8_t>(has_queues ? kImageWithQueues : has_prefix ? kImageWithPrefix : kImageVersion);
  put_spec(w, replica.state.spec);
  put_state(w, replica.state);
  w.number<uint32_t>(static_cast<uint32_t>(replica.state.configurations.size()));
  for (const KeptConfiguration& c : replica.state.configurations) w.id(c.index).blob(c.value);
  put_segments(w, replica.segments);
  w.id(replica.state.forgotten);
  put_trims(w, replica.state.trims);
  w.blob(replica.state.producers.encode());
  const LogEnd had = replica.state.is_short() ? replica.state.had : LogEnd{};
  w.id(had.term).id(had.last);
  if (has_prefix || has_queues) {
    w.id(replica.state.prefix_listed_at).blob(encode_prefix(replica.state.prefix));
    for (const WantedTrim& trim : trims) w.blob(encode_prefix(trim.prefix));
  }
  if (has_queues) {
    w.varint(queue_entries.size());
    for (const QueueEntries::Entry& entry : queue_entries)
      w.varint(entry.index.value).varint(entry.bytes).number<uint8_t>(entry.is_snapshot ? 1 : 0);
  }
  return w.take();
}

Result<ImageReplica> decode_image_replica(ByteView payload) {
  FieldReader r(payload);
  uint8_t version = r.number<uint8_t>();
  if (version < kImageWithoutTrims || version > kImageWithQueues) {
    return Error{Code::kUnsupported, "journal: checkpoint part of version " +
                                         std::to_string(version) + ", this build reads " +
                                         std::to_string(kImageWithQueues)};
  }
  ImageReplica replica;
  replica.state.spec = get_spec(r);
  get_state(r, replica.state);
  uint32_t configurations = r.number<uint32_t>();
  for (uint32_t i = 0; i < configurations && r.ok(); ++i) {
    Index index = r.id<Index>();
    replica.state.configurations.push_back({index, Bytes::copy(r.blob())});
  }
  ASSIGN(replica.segments, get_segments(r));
  if (version != kImageWithoutTrims) {
    replica.state.forgotten = r.id<Index>();
    replica.state.trims = get_trims(r);
  }
  if (version > kImageWithoutProducers) {
    ASSIGN(replica.state.producers, ProducerTable::decode(r.blob()));
  }
  if (version > kImageWithoutCuts) {
    replica.state.had.term = r.id<Term>();
    replica.state.had.last = r.id<Index>();
  }
  if (version >= kImageWithPrefix) {
    replica.state.prefix_listed_at = r.id<Index>();
    ASSIGN(replica.state.prefix, decode_prefix(r.blob()));
    for (WantedTrim& trim : replica.state.trims) {
      ASSIGN(trim.prefix, decode_prefix(r.blob()));
    }
  }
  for (uint64_t left = version == kImageWithQueues ? r.varint() : 0; left > 0 && r.ok(); --left) {
    replica.state.queue_entries.list.push_back(
        {Index{r.varint()}, static_cast<uint32_t>(r.varint()), r.number<uint8_t>() != 0});
  }
  if (!r.finished() || !is_life(static_cast<uint16_t>(replica.state.life))) {
    return malformed("checkpoint part");
  }
  return replica;
}

std::vector<uint8_t> encode_made(const ReplicaSpec& spec, ByteView configuration) {
  FieldWriter w;
  put_spec(w, spec);
  w.blob(configuration);
  return w.take();
}

Result<Made> decode_made(ByteView payload) {
  FieldReader r(payload);
  Made made;
  made.spec = get_spec(r);
  made.configuration = Bytes::copy(r.blob());
  if (!r.finished()) return malformed("replica creation record");
  return made;
}

std::vector<uint8_t> encode_note(const std::string& name, ByteView value) {
  FieldWriter w;
  w.blob(view_of(name)).blob(value);
  return w.take();
}

Result<std::pair<std::string, Bytes>> decode_note(ByteView payload) {
  FieldReader r(payload);
  std::string name(text_of(r.blob()));
  Bytes value = Bytes::copy(r.blob());
  if (!r.finished()) return malformed("note");
  return std::pair{std::move(name), std::move(value)};
}

std::vector<uint8_t> encode_trim(Offset offset, uint64_t chain) {
  FieldWriter w;
  w.id(offset).number<uint64_t>(chain);
  return w.take();
}

Result<std::pair<Offset, uint64_t>> decode_trim(ByteView payload) {
  FieldReader r(payload);
  Offset offset = r.id<Offset>();
  uint64_t chain = r.number<uint64_t>();
  if (!r.finished()) return malformed("trim");
  return std::pair{offset, chain};
}

std::vector<uint8_t> encode_trim_item(const LogStart& start) {
  if (start.remote || start.deleted) return encode_log_start(start);
  return encode_trim(start.offset, start.chain);
}

Result<LogStart> decode_trim_item(Index index, Term term, ByteView payload) {
  if (const auto plain = decode_trim(payload); plain.ok())
    return LogStart{index, term, plain->first, plain->second};
  const auto start = decode_log_start(payload);
  if (!start.ok() || !(start->remote || start->deleted) || start->index != index ||
      start->term != term)
    return malformed("trim");
  return *start;
}

std::vector<uint8_t> encode_log_start(const LogStart& start) {
  FieldWriter w;
  put_start(w, start);
  return w.take();
}

std::vector<uint8_t> encode_trim_entry(const LogStart& start, const SharedPrefix& prefix) {
  std::vector<uint8_t> body = encode_log_start(start);
  const std::vector<uint8_t> list = encode_prefix(prefix);
  body.insert(body.end(), list.begin(), list.end());
  return body;
}

Result<WantedTrim> decode_trim_entry(Index index, ByteView body) {
  FieldReader r(body);
  WantedTrim trim{index, get_start(r)};
  if (!r.ok()) return malformed("trim entry");
  ASSIGN(trim.prefix, decode_prefix(body.last(r.left())));
  const auto lies_between = [&](const CompactedPrefix::Part& part) {
    return part.index > trim.start.index && part.index < index;
  };
  const bool fits = !trim.prefix || (trim.prefix->parts.back().end == trim.start.offset &&
                                     std::ranges::all_of(trim.prefix->parts, lies_between));
  if (!fits) return malformed("trim entry");
  return trim;
}

Result<LogStart> decode_log_start(ByteView body) {
  FieldReader r(body);
  LogStart start = get_start(r);
  if (!r.finished()) return malformed("trim entry");
  return start;
}

}  // namespace strandlog::store
