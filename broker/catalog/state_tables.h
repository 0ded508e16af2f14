// StateTables: the catalog's state of backups, queues and sessions, decoded from rows of
// DynamicConfigs.
#pragma once

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "broker/catalog/ended_sessions.h"
#include "broker/common/topic_settings.h"
#include "wire/common_messages.h"

namespace strandlog::broker {

class Catalog;

struct ArchiveRow {
  std::string id;
  uint64_t claim = 0;  ///< the number of the newest owner object, which holds `token`
  std::string token;
  uint64_t resyncs = 0;  ///< when it rises, leaders list their objects again
  uint64_t point = 0;    ///< the newest restore point; 0: none
  int64_t point_ms = 0;  ///< its time, or that of the first attempt
  // From feature level 16:
  std::string url = {};    ///< where a controller has seen the identity; empty: nowhere yet
  uint64_t confirmed = 0;  ///< the newest claim that it has seen there
  std::string origin = {};
  uint64_t first_pack = 0;  ///< later restore points may use no pack of an earlier claim
  // Of the newest restore point:
  int64_t steady_ms = 0;
  std::string old = {};      ///< RestorePoint::describe_old()
  std::string sources = {};  ///< a line for each other archive or location that it needs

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
  std::string warnings = {};
  bool skips_jump = false;
  bool restores_offsets = false;  ///< also under a new name

  bool is_running() const { return phase == Phase::kMetadata || phase == Phase::kRecords; }
  static RestoreRow of(const Catalog& catalog);
  wire::ChangeConfigs change() const;
};

/// The archives that this cluster deals with, besides its current one. Each map is a row.
struct OtherArchives {
  using Roots = std::map<std::string, std::string>;  ///< by archive ID

  Roots pinned;   ///< this cluster has had pins in them
  Roots adopted;  ///< they belonged to other clusters, and this one expires them
  /// By each archive that this cluster has left, the ID that it took.
  std::map<std::string, std::string> successors;
  /// The URLs to which restored topics' objects may have moved.
  std::vector<std::string> locations;
};

/// What a restore leaves for a topic. All is 0 for other topics.
struct RestoredTopic {
  int64_t expiry_paused_until_ms = 0;
  /// New records get no lower offset. The log jumps there only with the first of them, so that its
  /// end and its groups' lag stay as they were until then.
  Offset min_offset;

  static RestoredTopic of(const Catalog& catalog, const TopicId& topic);
  wire::ChangeConfigs change(const Catalog& catalog, const TopicId& topic) const;
};

/// After a link has ended, retention spares the partitions in which a group has not reached the
/// copy's end.
struct UnreadHold {
  int64_t since_ms = 0;
  std::map<uint32_t, Offset> ends = {};  ///< by partition
  bool operator==(const UnreadHold&) const = default;
};

/// A queue's use of one topic.
struct QueueSubscription {
  Index id;  ///< of the catalog command that added it
  /// The topic had this many then. Later ones are read from their start.
  uint32_t partitions = 0;
};

/// The rows stay the stored form, and each is decoded when it changes. A malformed value is left
/// out of the tables, and gives its row an error.
struct StateTables {
  /// Restored topics are spread over this many rows, to keep each one small.
  static constexpr size_t kRestoredRows = 16;
  static constexpr size_t kEndsPerList = 2000;  // about 40 KiB at most
  struct RestoredRow {
    std::map<TopicId, RestoredTopic> topics;
    std::map<std::pair<TopicId, size_t>, std::vector<Offset>> ends;  ///< by the number of the list
    std::map<TopicId, std::string> copied_digests;
    std::map<TopicId, std::string> inherited_configs;
    std::map<TopicId, UnreadHold> unread_holds;
  };

  /// Replaces what it had of this entity. It ignores entities that hold only settings.
  void decode(const wire::ConfigEntity& entity, const SettingMap& row);
  /// The error of the first malformed row of this kind.
  Result<void> check(wire::ConfigEntity::Kind kind) const;
  EndedSessions ended_sessions_of(const std::string& user) const {
    return ended_sessions.contains(user) ? ended_sessions.at(user) : EndedSessions{};
  }
  static size_t restored_row_of(const TopicId& topic) { return topic.bytes[0] % kRestoredRows; }
  /// Each key of those rows begins with the ID of its topic.
  static std::optional<TopicId> topic_of_key(std::string_view key);

  ArchiveRow archive;
  RestoreRow restore;
  OtherArchives other_archives;
  uint64_t producer_range = 0;
  std::array<RestoredRow, kRestoredRows> restored;
  std::map<std::string, std::map<TopicId, QueueSubscription>> subscriptions;  ///< by queue
  std::map<std::string, EndedSessions> ended_sessions;                        ///< by user
  std::map<wire::ConfigEntity, Error> errors;
};

}  // namespace strandlog::broker
