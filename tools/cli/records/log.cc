// log: looks into the data directory of a stopped broker and changes nothing.
#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstdio>
#include <functional>
#include <map>
#include <set>

#include "client/consumer/run_reader.h"
#include "store/engine/inspect.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/time_text.h"
#include "tools/cli/records/deleted_records.h"
#include "tools/cli/records/record_format.h"

namespace strandlog::tools {
namespace {

using store::Damage;
using store::InspectedReplica;
using store::Inspection;

constexpr uint64_t kMaxUnpackedBytes = 64u << 20;  // of a batch

Json json_of(const Damage& damage) {
  return {{"file", damage.file},
          {"position", damage.position},
          {"index", damage.index.value},
          {"what", damage.what}};
}

/// By replica: what its newest batch says of itself and all before it (base/entry.h). Later entries
/// without records, such as a new leader's first one, differ between copies of brokers that
/// stopped one after the other.
using Chains = std::map<Uid, uint64_t>;

std::string hexadecimal(uint64_t value) {
  std::array<char, 17> text;
  std::snprintf(text.data(), text.size(), "%016" PRIx64, value);
  return text.data();
}

/// The store's torn bytes lie in its journal's last round and belong to no single partition; they
/// stand with the first one so that sums over the document are right.
Json document_of(const Inspection& inspection, const Chains& chains) {
  std::map<uint64_t, Json> damage;
  for (const auto& found : inspection.damage) {
    auto& list = damage.try_emplace(found.uid.value, Json::array()).first->second;
    list.push_back(json_of(found));
  }
  Json partitions = Json::array();
  for (const auto& replica : inspection.replicas) {
    auto own = damage.find(replica.spec.uid.value);
    const auto chain = chains.find(replica.spec.uid);
    const uint64_t torn = partitions.empty() ? inspection.torn_bytes : 0;
    partitions.push_back({{"topic", replica.spec.topic_name},
                          {"partition", replica.spec.partition},
                          {"batches", replica.batches},
                          {"records", replica.records},
                          {"start", replica.start.value},
                          {"end", replica.end.value},
                          {"chain", chain == chains.end() ? "" : hexadecimal(chain->second)},
                          {"torn_bytes", torn},
                          {"damage", own == damage.end() ? Json::array() : own->second}});
  }
  Json document = {{"ok", inspection.sound()}, {"partitions", std::move(partitions)}};
  const auto of_store = damage.find(0);
  if (of_store != damage.end()) document["damage"] = of_store->second;
  return document;
}

std::string replica_state(const store::InspectedReplica& replica) {
  if (replica.fault) return "faulty: " + *replica.fault;
  return replica.had == Index{} ? "ok" : "truncated after corruption";
}

std::string replicas_table(const Inspection& inspection) {
  Table table({"TOPIC", "PARTITION", "BATCHES", "RECORDS", "START", "END", "SIZE", "STATE"});
  for (const auto& replica : inspection.replicas) {
    table.add({replica.spec.topic_name, std::to_string(replica.spec.partition),
               std::to_string(replica.batches), std::to_string(replica.records),
               std::to_string(replica.start.value), std::to_string(replica.end.value),
               human_bytes(replica.bytes), replica_state(replica)});
  }
  std::string text = table.text();
  if (inspection.torn_bytes > 0)
    text += "torn tail " + std::to_string(inspection.torn_bytes) +
            " B (truncated at the next startup)\n";
  for (const auto& damage : inspection.damage)
    text += "CORRUPT " + damage.file + " at " + std::to_string(damage.position) + ": " +
            damage.what + "\n";
  return text;
}

Result<Exit> verify(Invocation& invocation) {
  Chains chains;
  const auto visit = [&](const store::InspectedEntry& found) {
    const EntryHeader& header = found.entry.header;
    if (header.kind == EntryKind::kData) chains[found.replica.uid] = header.chain;
  };
  ASSIGN(auto inspection, store::inspect_directory(invocation.positionals[0], visit));
  // The store remembers the newest replica that it has deleted. That is no copy of a partition.
  std::erase_if(inspection.replicas,
                [](const InspectedReplica& one) { return one.life == store::Life::kDead; });
  Report report{.document = document_of(inspection, chains), .table = replicas_table(inspection)};
  for (const auto& replica : inspection.replicas)
    report.names.push_back(replica.spec.topic_name + "/" + std::to_string(replica.spec.partition));
  invocation.print(report);
  return inspection.sound() ? Exit::kDone : Exit::kCorruption;
}

const char* kind_name(EntryKind kind) {
  switch (kind) {
    case EntryKind::kData:
      return "data";
    case EntryKind::kNoop:
      return "noop";
    case EntryKind::kConfiguration:
      return "configuration";
    case EntryKind::kTrim:
      return "trim";
    case EntryKind::kLossMarker:
      return "loss-marker";
    case EntryKind::kCatalog:
      return "catalog";
    case EntryKind::kGroups:
      return "groups";
    case EntryKind::kCompacted:
      return "compacted";
    case EntryKind::kMarker:
      return "marker";
    case EntryKind::kQueueSnapshot:
      return "queue-snapshot";
    case EntryKind::kQueueChanges:
      return "queue-changes";
    case EntryKind::kQueuePages:
      return "queue-pages";
  }
  return "unknown";
}

Json json_of(const store::InspectedEntry& inspected) {
  const EntryHeader& header = inspected.entry.header;
  return {{"topic", inspected.replica.topic_name},
          {"partition", inspected.replica.partition},
          {"index", header.index.value},
          {"term", header.term.value},
          {"kind", kind_name(header.kind)},
          {"offset", header.base_offset.value},
          {"records", header.record_count},
          {"bytes", header.body_bytes},
          {"time", rfc3339(header.append_time_ms)},
          {"in", inspected.in_segment ? "segment" : "journal"}};
}

/// Streams: a directory may hold more entries than memory does. "json" is one array.
Result<Exit> dump(Invocation& invocation) {
  Out& out = *invocation.out;
  const bool array = invocation.format == OutputFormat::kJson;
  const bool names = invocation.format == OutputFormat::kNames;
  const bool table = invocation.format == OutputFormat::kTable;
  if (table) out.write("TOPIC/PARTITION INDEX TERM KIND OFFSET RECORDS BYTES TIME IN\n");
  bool first = true;
  const auto visit = [&](const store::InspectedEntry& entry) {
    const Json json = json_of(entry);
    const std::string name =
        entry.replica.topic_name + "/" + std::to_string(entry.replica.partition);
    if (table) {
      out.write(name);
      for (const char* key : {"index", "term", "kind", "offset", "records", "bytes", "time", "in"})
        out.write(" " + (json[key].is_string() ? json[key].get<std::string>() : json[key].dump()));
      out.write("\n");
    } else if (names) {
      out.write(name + "/" + json["index"].dump() + "\n");
    } else {
      if (array) out.write(first ? "[" : ",");
      out.write(json_line(json));
    }
    first = false;
  };
  const auto is_read = [&](const store::ReplicaSpec&) { return !out.stopped(); };
  ASSIGN(const auto inspection,
         store::inspect_directory(invocation.positionals[0], visit, is_read));
  if (array) out.write(first ? "[]\n" : "]\n");
  for (const auto& damage : inspection.damage)
    invocation.note("corruption: " + damage.file + " at " + std::to_string(damage.position) + ": " +
                    damage.what);
  return inspection.sound() ? Exit::kDone : Exit::kCorruption;
}

/// Gives out the parts of compacted prefixes by offset, although they may lie in any order. It
/// keeps those that come early, up to a limit; the others need another scan.
class PartOrder {
 public:
  using Visit = std::function<void(const Bytes& entry, Offset begin)>;

  void take(const store::InspectedEntry& entry, const Visit& visit) {
    const store::CompactedPrefix& prefix = *entry.log.prefix;
    Log& log = logs_[entry.replica.uid];
    if (log.numbers.empty()) {
      for (size_t i = 0; i < prefix.parts.size(); ++i) log.numbers[prefix.parts[i].index] = i;
    }
    const auto number = log.numbers.find(entry.entry.header.index);
    if (number == log.numbers.end() || number->second < log.next) return;
    log.seen.insert(number->second);
    if (log.early.emplace(number->second, Bytes::copy(entry.entry.whole)).second)
      early_bytes_ += entry.entry.whole.size();
    // A part that a whole scan has not brought is corrupt.
    while (log.next < prefix.parts.size() &&
           (log.early.contains(log.next) || (scans_ > 0 && !log.seen.contains(log.next)))) {
      if (const auto part = log.early.extract(log.next)) {
        early_bytes_ -= part.mapped().size();
        visit(part.mapped(), prefix.begin_of(log.next));
      }
      ++log.next;
    }
    while (early_bytes_ > kMaxEarlyBytes && !log.early.empty())
      early_bytes_ -= log.early.extract(std::prev(log.early.end())).mapped().size();
  }
  /// Call it after each scan.
  bool needs_another_scan() {
    ++scans_;
    return std::ranges::any_of(logs_, [](const auto& entry) {
      return entry.second.seen.lower_bound(entry.second.next) != entry.second.seen.end();
    });
  }
  bool has_prefix() const { return !logs_.empty(); }

 private:
  static constexpr uint64_t kMaxEarlyBytes = 256u << 20;
  struct Log {
    std::map<Index, size_t> numbers;  ///< of the parts
    std::set<size_t> seen;
    std::map<size_t, Bytes> early;
    size_t next = 0;
  };
  std::map<Uid, Log> logs_;
  uint64_t early_bytes_ = 0;
  int scans_ = 0;
};

/// A directory can hold several topics of one name, because a deleted one stays for delete.grace.
Result<TopicId> choose_topic(Invocation& invocation, const store::Inspection& inspection) {
  const std::string& name = invocation.positionals[1];
  const std::string id = invocation.values.has("id") ? invocation.values.text("id") : "";
  std::map<TopicId, uint64_t> creations;
  for (const auto& replica : inspection.replicas) {
    const store::ReplicaSpec& spec = replica.spec;
    if (spec.topic_name == name && (id.empty() || spec.topic.text() == id))
      creations.emplace(spec.topic, spec.creation);
  }
  if (creations.empty()) {
    return Error{Code::kNotFound, "the data directory has no records of topic \"" + name +
                                      "\"; `strandlog log verify` lists its partitions"};
  }
  const TopicId newest =
      std::ranges::max_element(creations, {}, [](const auto& one) { return one.second; })->first;
  for (const auto& [topic, creation] : creations) {
    if (topic != newest)
      invocation.note("reading the topic of this name that was created last; another has --id " +
                      topic.text());
  }
  return newest;
}

/// The transactional batches after a gap in the journal whose commit follows without another gap.
/// For any other one, the marker that aborted it may be lost.
class CommittedRemnants {
 public:
  void take(const store::InspectedEntry& one) {
    const EntryHeader& header = one.entry.header;
    if (header.index <= one.log.last) return;
    const Place place{one.replica.uid, header.index};
    if (std::exchange(last_, place) != Place{place.first, header.index.previous()}) open_.clear();
    if (header.kind == EntryKind::kData) {
      if (const auto producer = store::transactional_producer_of(one.entry.body))
        open_[*producer].push_back(place);
    } else if (header.kind == EntryKind::kMarker) {
      const auto marker = Marker::decode(one.entry.body);
      auto ended = open_.extract(marker ? marker->producer : -1);
      if (ended && marker->rest && marker->commits) {
        std::vector<Place>& batches = ended.mapped();
        const auto rest =
            std::ranges::lower_bound(batches, Place{place.first, marker->rest->index});
        open_[marker->producer].assign(rest, batches.end());
        batches.erase(rest, batches.end());
      }
      if (ended && marker->commits) committed_.insert(ended.mapped().begin(), ended.mapped().end());
    }
  }
  bool has(const store::InspectedEntry& one) const {
    return committed_.contains({one.replica.uid, one.entry.header.index});
  }

 private:
  using Place = std::pair<Uid, Index>;
  Place last_;
  std::map<int64_t, std::vector<Place>> open_;
  std::set<Place> committed_;
};

bool is_in_open_transaction(const store::InspectedEntry& one, const CommittedRemnants& committed) {
  if (one.entry.header.kind != EntryKind::kData) return false;
  if (one.entry.header.index > one.log.last)
    return store::transactional_producer_of(one.entry.body) && !committed.has(one);
  const auto& open = one.log.producers.transactions().open();
  const auto found = open.find(store::transactional_producer_of(one.entry.body).value_or(-1));
  return found != open.end() && found->second.first_index <= one.entry.header.index;
}

/// A deleted topic's records, too, as long as they lie there.
Result<Exit> cat_log(Invocation& invocation) {
  const std::string& topic = invocation.positionals[1];
  const std::string& directory = invocation.positionals[0];
  const bool prints_all = invocation.values.flag("all");
  DeletedRecords deleted;
  CommittedRemnants committed;
  ASSIGN(auto inspection,
         store::inspect_directory(
             directory,
             [&](const store::InspectedEntry& one) {
               deleted.take(one.entry);
               committed.take(one);
             },
             [](const store::ReplicaSpec& spec) { return spec.topic_name == "__catalog"; }));
  ASSIGN(const TopicId id, choose_topic(invocation, inspection));
  uint64_t written = 0, gaps = 0, hidden = 0;
  const auto print = [&](const store::InspectedEntry& entry, const Bytes& whole, Offset begin,
                         bool is_compacted) {
    const client::TopicPartition where{topic, static_cast<int32_t>(entry.replica.partition)};
    client::FetchedRun run{where, 0, {}, entry.replica.group, {whole}};
    run.is_compacted = is_compacted;
    const store::TransactionTable& transactions = entry.log.producers.transactions();
    const Offset end = is_compacted ? begin : entry.entry.header.next_offset();
    for (const auto& one : transactions.aborted_in(begin, end))
      run.aborted.push_back({one.producer, one.epoch, one.first_offset, one.marker_offset});
    client::RunReader reader(std::move(run), kMaxUnpackedBytes);
    client::Polled found;
    auto position = static_cast<int64_t>(begin.value);
    reader.read(SIZE_MAX, position, found);
    const auto start = static_cast<int64_t>(deleted.below({id, entry.replica.partition}).value);
    const bool is_open = !is_compacted && is_in_open_transaction(entry, committed);
    hidden += std::erase_if(found.records, [&](const auto& one) {
      return !prints_all && (is_open || one.offset < start);
    });
    for (const auto& record : found.records) write_record(invocation, record, written++ == 0);
    for (const auto& event : found.events) invocation.note("gap: " + event.error.text);
    gaps += found.events.size();
  };
  // A compacted prefix has the lowest offsets, but comes late in its log. So the rest of such a log
  // is printed by the last scan.
  PartOrder parts;
  bool is_first_scan = true, is_last_scan = false;
  const auto visit = [&](const store::InspectedEntry& entry) {
    const EntryHeader& header = entry.entry.header;
    if (entry.replica.topic != id) return;
    if (entry.log.prefix && !is_last_scan) {
      parts.take(entry, [&](const Bytes& part, Offset begin) { print(entry, part, begin, true); });
    } else if ((entry.log.prefix || is_first_scan) && header.record_count > 0) {
      print(entry, Bytes::copy(entry.entry.whole), header.base_offset, false);
    }
  };
  // The first scan also looks for corruption in the other topics.
  const auto wants = [&](const store::ReplicaSpec& spec) {
    return !invocation.out->stopped() && (is_first_scan || spec.topic == id);
  };
  ASSIGN(inspection, store::inspect_directory(directory, visit, wants));
  is_first_scan = false;
  while (parts.has_prefix() && !is_last_scan && !invocation.out->stopped()) {
    is_last_scan = !parts.needs_another_scan();
    TRY(store::inspect_directory(directory, visit, wants));
  }
  end_records(invocation, written > 0);
  if (hidden > 0)
    print_warning(
        "left out " + std::to_string(hidden) +
        " records that are deleted, or whose transaction has no end here; --all prints them");
  if (!deleted.has_catalog())
    invocation.note(
        "this directory has no catalog, so records that DeleteRecords has hidden may appear");
  for (const auto& damage : inspection.damage)
    invocation.note("corruption: " + damage.file + " at " + std::to_string(damage.position) + ": " +
                    damage.what);
  if (!inspection.sound()) return Exit::kCorruption;
  return gaps > 0 ? Exit::kPartial : Exit::kDone;
}

}  // namespace

std::vector<Command> log_commands() {
  const Positional directory{.name = "DIR", .help = "the data directory of a stopped broker"};
  const Positional topic{.name = "TOPIC", .help = "the topic to read; it may be a deleted topic"};
  return {
      {.path = "log verify",
       .summary = "verify every checksum in a stopped broker's data directory (exit code 8: "
                  "corrupt, 6: the broker is running)",
       .positionals = {directory},
       .examples = {"strandlog log verify .strandlog-dev/broker-1 -o json"},
       .json = R"({"ok","partitions":[{"topic","partition","batches","records","start","end",)"
               R"("chain","torn_bytes","damage":[{"file","position","index","what"}]}]}; "damage" )"
               R"(beside "partitions" when it concerns the whole directory; copies of a partition )"
               R"(with the same "end" and "chain" hold the same records)",
       .exits = {{Exit::kNotFound, "not a broker's data directory"},
                 {Exit::kDenied,
                  "the directory is accessible to other users, or is not a directory"},
                 {Exit::kConflict, "a running broker is using the directory"},
                 {Exit::kCorruption, "corruption was found"}},
       .handler = verify},
      {.path = "log dump",
       .summary = "list every log entry in a stopped broker's data directory",
       .positionals = {directory},
       .examples = {"strandlog log dump .strandlog-dev/broker-1 -o jsonl"},
       .json = R"([{"topic","partition","index","term","kind","offset","records","bytes","time",)"
               R"("in"},…])",
       .exits = {{Exit::kNotFound, "not a broker's data directory"},
                 {Exit::kDenied,
                  "the directory is accessible to other users, or is not a directory"},
                 {Exit::kConflict, "a running broker is using the directory"},
                 {Exit::kCorruption, "corruption was found"}},
       .handler = dump},
      {.path = "log cat",
       .summary =
           "print a topic's records from a stopped broker's data directory, one value per line",
       .options = {{.name = "id",
                    .unit = "ID",
                    .help =
                        "the topic's ID (default: the topic of this name that was created last)"},
                   {.name = "all",
                    .type = OptionType::kBool,
                    .help = "also print records that DeleteRecords has hidden, and those of open "
                            "transactions"}},
       .positionals = {directory, topic},
       .examples = {"strandlog log cat .strandlog-dev/broker-1 orders -o jsonl"},
       .json = R"([{"topic","partition","offset","timestamp","key","value",)"
               R"("headers":[{"key","value"}]},…])",
       .exits = {{Exit::kNotFound,
                  "not a broker's data directory, or it has no records of that topic"},
                 {Exit::kDenied,
                  "the directory is accessible to other users, or is not a directory"},
                 {Exit::kConflict, "a running broker is using the directory"},
                 {Exit::kPartial, "some records cannot be read"},
                 {Exit::kCorruption, "corruption was found"}},
       .handler = cat_log},
  };
}

}  // namespace strandlog::tools
