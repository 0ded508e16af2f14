#include "broker/daemon/lost_space.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/log.h"
#include "broker/common/counters.h"
#include "store/format/segment_format.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kSpaceLookMs = 1000;
constexpr int64_t kSpareForMs = 10'000;

uint64_t bytes_below(const std::filesystem::path& directory) {
  uint64_t sum = 0;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator file(directory, error), end; file != end;
       file.increment(error)) {
    const uint64_t size = file->file_size(error);
    if (!error) sum += size;
  }
  return sum;
}

/// Only a partition that has lost half of its disks can need the quarantined replica.
bool may_be_needed(const Catalog& catalog, const StoreId& store) {
  const auto needs_it = [&](const CatalogPartition& partition) {
    const auto& all = partition.replicas;
    const auto lost = std::ranges::count_if(all, [&](auto& one) { return catalog.is_lost(one); });
    return 2 * lost >= std::ssize(all) &&
           std::ranges::count(all, store, &wire::CatalogReplica::store) > 0;
  };
  return std::ranges::any_of(catalog.topics(), [&](const auto& entry) {
    return std::ranges::any_of(entry.second.partitions, needs_it);
  });
}
}  // namespace

LostSpace::LostSpace(const std::string& data_directory)
    : directory_(std::filesystem::absolute(data_directory)),
      stores_(data_directory),
      left_(stores_.all()) {
  for (const store::Identity& one : left_) bytes_[one.store] = bytes_below(path_of(one.store));
}

void LostSpace::look(Shard& shard, Time now) {
  if (bytes_.empty() || now < next_look_) return;
  next_look_ = now.plus_ms(kSpaceLookMs);
  for (const store::Identity& one : left_) {
    if (!one.cluster.is_nil()) shard.set_quarantined_cluster(one.cluster);
  }
  list_replicas(shard);
  shard.set_counter(counter_name("disk_reclaimable_bytes"), 0);
  if (is_removing_) return spare_since_.reset();  // whether that was enough is seen later
  // What another cluster had may be nowhere else.
  const auto next = std::find_if(left_.begin(), left_.end(), [&](const store::Identity& store) {
    return store.cluster == shard.cluster();
  });
  const auto unled = shard.unled_groups();
  if (next == left_.end() || !unled) return spare_since_.reset();
  if (std::exchange(unled_, *unled) != *unled || !spare_since_) spare_since_ = now;
  if (now < spare_since_->plus_ms(kSpareForMs)) return;
  if (!unled->empty()) return look_at_replicas(shard, next->store, *unled);
  uint64_t reclaimable = 0;
  for (const store::Identity& one : left_)
    reclaimable += one.cluster == shard.cluster() ? bytes_[one.store] : 0;
  shard.set_counter(counter_name("disk_reclaimable_bytes"), reclaimable);
  const bool has_place = left_.size() < store::DataDirectory::kMostLost;
  if (!shard.is_full() && (has_place || !shard.has_all_copies())) return read_.clear();
  if (!are_remaining_replicas_read(shard)) return;
  remove(next->store, {},
         shard.is_full() ? "the disk is full" : "the limit of quarantined stores is reached");
  read_.clear();
  shard.forget_quarantined(path_of(next->store));
  left_.erase(next);
}

void LostSpace::look_at_replicas(Shard& shard, const StoreId& store,
                                 const std::set<GroupId>& unled) {
  std::vector<Segments>& all = segments_[store];
  const auto is_spare = [&](const Segments& one) { return !unled.contains(one.group); };
  uint64_t reclaimable = 0;
  std::vector<Uid> spare;
  for (const Segments& one : all) {
    if (!is_spare(one)) continue;
    reclaimable += one.bytes;
    spare.push_back(one.uid);
  }
  shard.set_counter(counter_name("disk_reclaimable_bytes"), reclaimable);
  if (spare.empty() || !shard.is_full()) return read_.clear();
  if (!are_remaining_replicas_read(shard, unled)) return;
  for (const Segments& one : all) {
    if (is_spare(one)) shard.forget_quarantined(one.group);
  }
  std::erase_if(all, is_spare);
  bytes_[store] -= std::min(bytes_[store], reclaimable);
  remove(store, std::move(spare), "the disk is full");
  read_.clear();
}

// What the reads find corrupt is reported with them, and ends is_led_everywhere() until its repair.
bool LostSpace::are_remaining_replicas_read(Shard& shard, const std::set<GroupId>& unled) {
  const Catalog& catalog = shard.catalog();
  bool are_read = true;
  const auto check = [&](const CatalogPartition& partition) {
    std::vector<wire::CatalogReplica> remaining = partition.replicas;
    std::erase_if(remaining, [&](const auto& one) { return catalog.is_lost(one); });
    if (partition.on(shard.config().id) == nullptr || unled.contains(partition.group) ||
        remaining.size() >= ReadBacks::kEnoughReplicas)
      return;
    for (const wire::CatalogReplica& replica : remaining) {
      if (read_.contains(replica.uid)) continue;
      const auto read = shard.read_backs().ask(replica);
      if (read && read->is_whole) read_.insert(replica.uid);
      are_read = false;
    }
  };
  if (const CatalogPartition* own = catalog.partition(kCatalogPartition)) check(*own);
  for (const auto& [id, topic] : catalog.topics()) std::ranges::for_each(topic.partitions, check);
  return are_read;
}

// It reads the store's journal once, on another thread, and skips the segments.
void LostSpace::list_replicas(Shard& shard) {
  if (listings_.empty() &&
      std::exchange(checked_at_, shard.catalog().applied()) == shard.catalog().applied())
    return;
  for (const store::Identity& one : left_) {
    const auto found = listings_.find(one.store);
    if (found == listings_.end()) {
      if (!may_be_needed(shard.catalog(), one.store)) continue;
      listings_[one.store] = std::async(std::launch::async, [path = path_of(one.store)] {
        return store::inspect_directory(path, {}, [](const auto&) { return false; });
      });
      return;
    }
    auto& listing = found->second;
    if (!listing.valid()) continue;
    if (listing.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return;
    const auto inspection = listing.get();
    if (!inspection.ok()) {
      LOG(kWarn, "cannot list a quarantined store", kv("why", inspection.error().text));
      continue;
    }
    for (const store::InspectedReplica& replica : inspection->replicas) {
      if (replica.life == store::Life::kDead) continue;
      const uint64_t bytes =
          bytes_below(path_of(one.store) + "/" + store::segment_directory(replica.spec.uid));
      // A replica that the catalog does not name may be the only copy of its records.
      const auto* partition =
          shard.catalog().partition({replica.spec.topic, replica.spec.partition});
      if (bytes > 0 && partition != nullptr && partition->group == replica.spec.group)
        segments_[one.store].push_back({replica.spec.uid, replica.spec.group, bytes});
      shard.add_quarantined(replica.spec.group,
                            {one.broker, path_of(one.store), replica.start, replica.end});
    }
  }
}

void LostSpace::remove(const StoreId& store, std::vector<Uid> replicas, const std::string& why) {
  LOG(kWarn,
      replicas.empty() ? "deleting a quarantined store: all its partitions have a leader without it"
                       : "deleting the quarantined segments of partitions that have a leader",
      kv("store", store), kv("why", why));
  is_removing_ = true;
  remover_ = std::jthread([this, store, replicas = std::move(replicas),
                           sink = LogScope::current()](const std::stop_token& stop) {
    const LogScope scope(sink);
    const auto removed = replicas.empty() ? stores_.remove(store, stop)
                                          : stores_.remove_segments(store, replicas, stop);
    if (!removed.ok()) {
      LOG(kWarn, "cannot delete a quarantined store", kv("why", removed.error().text));
    }
    is_removing_ = false;
  });
}

}  // namespace strandlog::broker
