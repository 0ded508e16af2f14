// The gaps and counts of PartitionLog.
#include "base/record_batch.h"
#include "broker/log/partition_log.h"
#include "broker/replication/entry_runs.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kProbeBytes = 64U << 10;
constexpr int64_t kRetryProbeMs = 30'000;

/// Whether the offset is remote, in a node that has a record at every offset.
bool is_in_full_node(const store::LogStart& start, Offset offset) {
  if (!start.has_remote() || offset >= start.offset) return false;
  return std::ranges::any_of(start.remote->nodes, [&](const store::RemoteNode& node) {
    return node.begin.offset <= offset && offset < node.end.offset &&
           node.end.offset.value - node.begin.offset.value == node.end.records - node.begin.records;
  });
}

}  // namespace

const GapIndex* PartitionLog::gaps(const Replica& replica, Offset from, Time deadline) {
  static const GapIndex kNone;
  const Offset start = replicas_.log_start(replica), end = replica.high_watermark;
  if (!kNone.next_probe({}, {}, end, turn_.now)) return &kNone;
  GapSearch& search = searches_[replica.spec.uid];
  search.index.drop_below(start);
  const store::LogStart& local = replica.stored->start;
  from = std::max(from, start);
  const Offset local_floor = std::max(start, local.offset);
  Offset floor = locate(replica, from) == Location::kRemote ? start : local_floor;
  while (const auto at = search.index.next_probe(floor, from, end, turn_.now)) {
    // A gap that begins at the local start also covers a later multiple.
    if (*at == local.offset || is_in_full_node(local, *at)) {
      search.index.set_probed(*at);
      continue;
    }
    if (search.reading) return nullptr;
    const Outcome outcome = read(replica, {*at, replica.commit, kProbeBytes});
    if (const auto* disk = std::get_if<DiskRead>(&outcome)) {
      search.reading = *disk;
      probe_reads_[disk->ticket] = disk->uid;
      return nullptr;
    }
    if (const auto* error = std::get_if<Error>(&outcome); error && error->code == Code::kBusy)
      return nullptr;
    if (const auto* download = std::get_if<Download>(&outcome)) {
      search.downloading = download->failure ? std::nullopt : at;
      if (search.downloading && turn_.now < deadline) return nullptr;
      floor = local_floor;
    } else {
      take_probe(replica, search.index, *at, outcome);
    }
  }
  return &search.index;
}

void PartitionLog::take_probe(const Replica& replica, GapIndex& index, Offset at,
                              const Outcome& outcome) const {
  const auto* run = std::get_if<Run>(&outcome);
  if (run == nullptr || run->end <= at)
    return index.set_probed(at, turn_.now.plus_ms(kRetryProbeMs));
  for_each_entry(run->entries, replica.spec.group, [&](const EntryView& entry) {
    index.add(entry);
    return true;
  });
  index.set_probed(at);
}

void PartitionLog::on_read(const store::ReadDone& event) {
  const auto owner = probe_reads_.extract(event.ticket);
  if (owner.empty()) return;
  GapSearch& search = searches_.at(owner.mapped());
  const DiskRead begun = *std::exchange(search.reading, std::nullopt);
  if (const Replica* replica = replicas_.find(begun.uid))
    take_probe(*replica, search.index, begun.query.from, finish(begun, event));
}

// The object may have left the cache before the next count.
void PartitionLog::on_download(Uid uid) {
  const auto search = searches_.find(uid);
  if (search == searches_.end()) return;
  const auto at = std::exchange(search->second.downloading, std::nullopt);
  const Replica* replica = replicas_.find(uid);
  if (at && replica && replica->leads()) gaps(*replica, *at, {});
}

std::optional<uint64_t> PartitionLog::count(const Replica& replica, Offset from, Offset to,
                                            Time deadline) {
  from = std::max(from, replicas_.log_start(replica));
  if (from >= to) return 0;
  const GapIndex* index = gaps(replica, from, deadline);
  if (index == nullptr) return std::nullopt;
  uint64_t records = 0;
  const auto add = [&](Offset end, uint64_t at_most) {
    end = std::clamp(end, from, to);
    records += std::min(at_most, index->offsets_outside(from, end));
    from = end;
  };
  const store::ReplicaState& log = *replica.stored;
  const Location location = locate(replica, from);
  if (location == Location::kCompacted) {
    const auto& parts = log.prefix->parts;
    for (size_t i = log.prefix->find(from); i < parts.size(); ++i)
      add(parts[i].end, parts[i].records);
  } else if (location == Location::kRemote) {
    const store::RemoteLog& remote = *log.start.remote;
    for (const store::RemoteNode& node : remote.nodes)
      add(node.end.offset,
          node.end.records - std::max(node.begin.records, remote.first.begin.records));
  }
  add(to, UINT64_MAX);
  return records;
}

std::optional<PartitionLog::Tail> PartitionLog::find_before(const Replica& replica, Offset end,
                                                            uint64_t records, Time deadline) {
  const store::SharedPrefix& prefix = replica.stored->prefix;
  const Offset start = replicas_.log_start(replica);
  const Offset floor = prefix ? std::max(start, replica.stored->start.offset) : start;
  Tail tail{std::max(start, end)};
  while (tail.records < records && tail.from > floor) {
    Offset next{tail.from.value - std::min(records - tail.records, tail.from.value - floor.value)};
    const GapIndex* index = gaps(replica, next, deadline);
    if (index == nullptr) return std::nullopt;
    const auto gap = index->all().lower_bound(tail.from);
    if (gap != index->all().end() && gap->second.begin < tail.from) {
      tail = {std::max(floor, gap->second.begin), tail.records + (gap->second.is_lost ? 1 : 0)};
      continue;
    }
    if (gap != index->all().begin()) next = std::max(next, std::prev(gap)->first);
    tail = {next, tail.records + tail.from.value - next.value};
  }
  while (tail.records < records && tail.from > start) {
    const size_t part = prefix->find(tail.from.previous());
    tail = {std::max(start, prefix->begin_of(part)), tail.records + prefix->parts[part].records};
  }
  return tail;
}

const store::CompactedPrefix::Part* PartitionLog::divided_part(const Replica& replica,
                                                               Offset from) {
  const store::SharedPrefix& prefix = replica.stored->prefix;
  if (!prefix || from >= replica.stored->start.offset) return nullptr;
  const size_t number = prefix->find(from);
  const store::CompactedPrefix::Part& part = prefix->parts[number];
  const Offset begin = prefix->begin_of(number);
  return from > begin && part.records > 0 && begin.plus(part.records) < part.end ? &part : nullptr;
}

bool PartitionLog::may_have_holes(const Replica& replica) const {
  const CatalogTopic* topic = catalog_.topic(replica.spec.topic);
  return !replica.stored->producers.transactions().empty() ||
         (topic != nullptr && is_compacted(topic->settings));
}

uint64_t PartitionLog::count_in(const EntryView& entry, Offset from) const {
  const EntryHeader& header = entry.header;
  const uint64_t at_most = std::min<uint64_t>(
      records_in(header, entry.body), wire::offsets_between(from, {}, header.next_offset()));
  if (header.kind != EntryKind::kCompacted &&
      (from <= header.base_offset || !is_thinned(header, entry.body)))
    return at_most;
  uint64_t records = 0;
  std::vector<uint8_t> scratch;
  const auto visited =
      visit_records(entry.body, std::max<uint64_t>(config_.max_unpacked_bytes, entry.body.size()),
                    scratch, [&](const RecordView& record) {
                      records += record.offset >= from ? 1 : 0;
                      return true;
                    });
  if (visited.ok()) return records;
  const auto batch = decode_batch_header(entry.body);
  return batch.ok() ? static_cast<uint32_t>(batch->record_count) : at_most;
}

}  // namespace strandlog::broker
