#include "broker/log/remote_reader.h"

#include "base/crc32c.h"
#include "base/record_batch.h"
#include "broker/replication/entry_runs.h"

namespace strandlog::broker {
namespace {

constexpr int kObjectsAhead = 3;

// A restored log has another Raft group, and its terms began again. A Kafka consumer that saw a
// higher leader epoch would ignore the partition's metadata.
Bytes adopt_entries(ByteView entries, const GroupId& source, const GroupId& group) {
  std::vector<uint8_t> copy(entries.begin(), entries.end());
  for (MutableByteView rest = copy; !rest.empty();) {
    EntryHeader header = decode_entry_header(rest, source).value();
    const MutableByteView body = rest.subspan(kEntryHeaderBytes, header.body_bytes);
    if (header.record_count > 0 && body.size() >= kBatchHeaderBytes)
      stamp_batch(body, header.base_offset, Term{});
    header.body_crc = crc32c(body);
    encode_entry_header(header, group, rest.first<kEntryHeaderBytes>());
    rest = rest.subspan(kEntryHeaderBytes + body.size());
  }
  return Bytes::take(std::move(copy));
}

}  // namespace

Result<const store::RemoteNode*> RemoteReader::find(const Replica& replica, Offset from,
                                                    const store::NodeFilter& wants) {
  const store::RemoteLog& log = *replica.stored->start.remote;
  const auto load =
      [&](const store::RemoteNode& page) -> Result<const std::vector<store::RemoteNode>*> {
    ASSIGN(const RemoteCache::Content* content, cache.get(log, page, replica.spec.uid));
    return &content->children;
  };
  return store::find_object(log.nodes, from, wants, load);
}

Result<Offset> RemoteReader::seek(const Replica& replica, Offset from,
                                  const store::NodeFilter& wants) {
  // What is also local must not depend on the archive.
  const Offset local = replica.stored->start.offset;
  ASSIGN(const store::RemoteNode* node, find(replica, from, [&](const store::RemoteNode& one) {
           return one.begin.offset < local && wants(one);
         }));
  return node ? std::max(from, node->begin.offset) : local;
}

Result<RemoteCache::Content*> RemoteReader::content_of(const Replica& replica,
                                                       const store::RemoteNode& node,
                                                       const Query& query) {
  const store::RemoteLog& log = *replica.stored->start.remote;
  const GroupId& group = log.sources[node.source].group;
  const Uid uid = replica.spec.uid;
  const auto object =
      query.is_exact && !cache.has(log, node) ? store::LogObject::parse(node.name) : std::nullopt;
  const auto range =
      object ? sizes.find(uid, group, *object, query.from, query.max_bytes) : std::nullopt;
  if (range && range->offset <= node.size && range->size <= node.size - range->offset) {
    ASSIGN(RemoteCache::Content* const part, cache.get(log, node, uid, *range));
    if (!part->is_corrupt) {
      const EntryHeader first = decode_entry_header(part->entries, group).value();
      if (first.base_offset <= query.from && query.from < first.next_offset()) return part;
    }
  }
  ASSIGN(RemoteCache::Content* const whole, cache.get(log, node, uid));
  if (!whole->has_noted_sizes)
    whole->has_noted_sizes = sizes.add_object(uid, group, whole->entries);
  return whole;
}

Result<RemoteReader::Run> RemoteReader::read(const Replica& replica, const Query& query) {
  const store::RemoteLog& log = *replica.stored->start.remote;
  ASSIGN(const store::RemoteNode* node, find(replica, query.from));
  if (node == nullptr)
    return Error{Code::kFaulty, "the remote log ends before the local one begins"};
  const Offset end = std::min(node->end.offset, replica.stored->start.offset);
  if (const auto name = store::LogObject::parse(node->name); name && name->is_lost)
    return Run{query.from, end};
  ASSIGN(RemoteCache::Content* const content, content_of(replica, *node, query));
  const GroupId& group = log.sources[node->source].group;
  ByteView rest = content->entries.view().subspan(
      std::prev(content->positions.upper_bound(query.from))->second);
  Run run{query.from, query.from};
  ByteView taken;
  for (size_t size = 0; run.end < end; rest = rest.subspan(size)) {
    if (rest.empty() && query.is_exact && !taken.empty()) break;
    if (rest.empty()) return Error{Code::kFaulty, "an object has less than its page says"};
    const EntryHeader header = decode_entry_header(rest, group).value();
    size = kEntryHeaderBytes + header.body_bytes;
    if (header.next_offset() <= run.end) continue;
    const ByteView longer(taken.empty() ? rest.data() : taken.data(), rest.data() + size);
    if (!taken.empty() && longer.size() > query.max_bytes) break;
    run.end = header.next_offset();
    if (header.append_time_ms < query.min_appended_ms) {
      run.begin = run.end;
      continue;
    }
    taken = longer;
  }
  Bytes entries(content->entries.owner(), taken);
  if (group != replica.spec.group) {
    entries = adopt_entries(taken, group, replica.spec.group);
  } else if (!cache.may_slice()) {
    entries = Bytes::copy(taken);
  }
  run.entries = select_entries({entries}, [](EntryKind kind) {
    return kind != EntryKind::kCompacted && !is_queue_state(kind);
  });
  for (const store::RemoteNode::Aborted& one : node->aborted) {
    if (one.first < run.end && one.marker >= run.begin)
      run.aborted.push_back({one.producer, one.epoch, one.first, one.marker});
  }
  content->is_read_to_end =
      run.end >= end || (query.is_exact && content->entries.size() < node->size);
  if (query.reads_ahead) read_ahead(replica, end);
  return run;
}

void RemoteReader::read_ahead(const Replica& replica, Offset from) {
  for (int i = 0; i < kObjectsAhead && from < replica.stored->start.offset; ++i) {
    const auto next = find(replica, from);
    if (!next.ok() || *next == nullptr) return;
    cache.read_ahead(*replica.stored->start.remote, **next);
    from = (*next)->end.offset;
  }
}

}  // namespace strandlog::broker
