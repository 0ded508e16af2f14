// The catalog's state of backups and restores, as rows of DynamicConfigs.
#pragma once

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

/// A topic has this config while it is being restored. Only brokers can change it.
constexpr const char* kRestoreId = "restore.id";

struct ArchiveRow {
  std::string id;
  uint64_t claim = 0;  ///< the number of the newest owner object, which holds `token`
  std::string token;
  uint64_t resyncs = 0;  ///< when it rises, leaders list their objects again
  uint64_t point = 0;    ///< the newest restore point; 0: none
  int64_t point_ms = 0;  ///< its time, or that of the first attempt

  static ArchiveRow of(const Catalog& catalog);
  wire::ChangeConfigs change() const;
};

/// The running restore, or the last one.
struct RestoreRow {
  enum class Phase { kNone = 0, kMetadata = 1, kRecords = 2, kDone = 3, kCancelled = 4 };
  Phase phase = Phase::kNone;
  std::string id;
  std::string point;  ///< its URL
  std::string topic;  ///< empty: the whole cluster
  std::string new_name;
  int64_t at_ms = 0;  ///< as requested
  std::string omitted = {};

  bool is_running() const { return phase == Phase::kMetadata || phase == Phase::kRecords; }
  static RestoreRow of(const Catalog& catalog);
  wire::ChangeConfigs change() const;
};

bool is_cluster_being_restored(const Catalog& catalog);
bool is_being_restored(const CatalogTopic& topic);
bool is_archived(const CatalogTopic& topic);

/// Added to the upper half of producer IDs, so that a restored cluster repeats none of its source.
uint64_t producer_range_of(const Catalog& catalog);
wire::ChangeConfigs plan_producer_range(uint64_t range);

/// What a restore leaves for a topic. All is 0 for other topics.
struct RestoredTopic {
  int64_t expiry_paused_until_ms = 0;
  /// New records get no lower offset. The log jumps there only with the first of them, so that its
  /// end and its groups' lag stay as they were until then.
  Offset min_offset;

  static RestoredTopic of(const Catalog& catalog, const TopicId& topic);
  wire::ChangeConfigs change(const Catalog& catalog, const TopicId& topic) const;
};

/// Records the end offsets of a restored topic's partitions, where their jumps begin.
std::vector<wire::ChangeConfigs> plan_restored_ends(const TopicId& topic,
                                                    const std::vector<Offset>& ends);
/// Nothing if the topic was not restored, or the partition was added later.
std::optional<Offset> restored_end(const Catalog& catalog, const TopicId& topic,
                                   uint32_t partition);

inline bool is_expiry_paused(const Catalog& catalog, const TopicId& topic, int64_t now_ms) {
  return RestoredTopic::of(catalog, topic).expiry_paused_until_ms > now_ms;
}

}  // namespace strandlog::broker
