#include "broker/backup/point_contents.h"

#include "broker/catalog/backup_rows.h"
#include "broker/state/state_kinds.h"
#include "wire/codec.h"

namespace strandlog::broker {

store::RestorePoint point_of(const Catalog& catalog, const BrokerConfig& config) {
  store::RestorePoint point = capture_state({catalog, config}).to_point();
  const ArchiveRow row = ArchiveRow::of(catalog);
  point.cluster = catalog.founding()->cluster;
  point.next_creation = catalog.next_creation();
  point.first_pack = row.first_pack;
  point.origin = row.origin;
  if (catalog.feature_level() >= kLevelSalvage)
    point.is_secured = !config.security.admits_anonymous();
  point.restored_from = other_archives(catalog).locations;
  return point;
}

void carry_partition(const store::PartitionPoint* previous, int64_t previous_ms,
                     const std::string& root, store::PartitionPoint& partition) {
  partition.old_ms = 0;
  if (previous == nullptr) return;
  const std::vector<Index> subscriptions = partition.subscriptions;
  partition = *previous;
  partition.subscriptions = subscriptions;
  partition.old_ms = previous->old_ms.value_or(previous_ms);
  for (store::RemoteSource& source : partition.remote.sources) {
    if (source.root == root) source.root.clear();
  }
}

Result<void> carry_offsets(const store::RestorePoint& previous, int64_t previous_ms,
                           const std::set<uint32_t>& coordinators, uint32_t count,
                           store::RestorePoint& point) {
  point.old_groups_ms = previous.topics.empty() ? 0 : previous.old_groups_ms.value_or(previous_ms);
  for (const uint32_t number : coordinators) {
    if (number < std::min(previous.group_logs.size(), point.group_logs.size()))
      point.group_logs[number] = previous.group_logs[number];
  }
  for (const std::string& encoded : previous.requests) {
    ASSIGN(const wire::Request request, wire::decode_request(view_of(encoded)));
    const auto* offsets = std::get_if<wire::CommitOffsetsRequest>(&request.body);
    if (offsets && coordinators.contains(wire::partition_of_group(offsets->commit.group, count)))
      point.requests.push_back(encoded);
  }
  return {};
}

Result<std::string> with_offsets_past_jumps(
    std::string_view encoded, const Catalog& catalog,
    const std::map<wire::TopicPartition, store::PartitionPoint*>& partitions) {
  ASSIGN(wire::Request request, wire::decode_request(view_of(encoded)));
  auto* offsets = std::get_if<wire::CommitOffsetsRequest>(&request.body);
  if (offsets == nullptr) return std::string(encoded);
  for (wire::CommittedOffset& one : offsets->commit.items) {
    const auto partition = partitions.find(one.where);
    if (partition == partitions.end()) continue;
    const Offset target =
        std::min(partition->second->end, RestoredTopic::of(catalog, one.where.topic).min_offset);
    if (one.offset >= target) continue;
    const auto jump = restored_end(catalog, one.where.topic, one.where.partition);
    if (jump && one.offset >= *jump) one.offset = target;
  }
  return std::string(wire::encode(request).text());
}

uint64_t first_pack_of(const store::RestorePoint& point, uint64_t claim) {
  for (const store::TopicPoint& topic : point.topics) {
    for (const store::PartitionPoint& partition : topic.partitions) {
      for (const store::LogObject& slice : partition.tail)
        claim = std::min(claim, slice.pack.claim);
    }
  }
  return claim;
}

std::string describe_sources(const store::RestorePoint& point, const store::Archive& own) {
  std::set<std::string> lines;
  for (const store::TopicPoint& topic : point.topics) {
    for (const store::PartitionPoint& partition : topic.partitions) {
      for (const store::RemoteSource& source : partition.remote.needed()) {
        const store::Archive other{source.root.empty() ? own.root : source.root, source.archive};
        if (other != own && lines.size() < store::RemoteLog::kMaxSources)
          lines.insert(other.id + " at " + other.root + "\n");
      }
    }
  }
  std::string text;
  for (const std::string& line : lines) text += line;
  return text;
}

}  // namespace strandlog::broker
