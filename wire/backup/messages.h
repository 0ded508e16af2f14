// Requests about backups, and their responses. From feature level 12.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "wire/common_messages.h"

namespace strandlog::wire {

/// For the controller. Each action can be repeated.
struct BackupRequest {
  enum class Action : uint8_t {
    kDescribe = 0,
    kList = 1,
    kCreate = 2,
    kRestore = 3,
    kCancelRestore = 4,
    kStartArchive = 5,  ///< in place of `archive`
    kAdopt = 6,         ///< `archive` at `url`; the response has its newest restore point
    // The broker that gets the request serves these itself:
    kCheck = 7,
    kRecover = 8,  ///< extends its replica of partition `number` of `topic` from the archive
    kDisown = 9,   ///< for the controller: undoes kAdopt
  };
  Action action = Action::kDescribe;
  uint64_t number = 0;  ///< kCreate: 0 at first, and then BackupAnswer::wanted
  // For kRestore:
  std::string url = {};      ///< empty: this cluster's archive
  std::string archive = {};  ///< empty: the only one at `url`
  int64_t at_ms = INT64_MAX;
  std::string topic = {};  ///< empty: the whole cluster
  std::string new_name = {};
  bool dry_run = false;  ///< for kAdopt and kRecover
  bool skips_jump = false;
  bool restores_offsets = false;  ///< also under a new name
  bool operator==(const BackupRequest&) const = default;
};

struct BackupAnswer {
  struct Point {
    uint64_t number = 0;
    int64_t time_ms = 0;
    bool operator==(const Point&) const = default;
  };
  struct Restore {
    std::string state = {};  ///< running, done or cancelled; empty: there has been none
    Point point = {};
    uint64_t partitions = 0, partitions_done = 0;
    uint64_t bytes = 0, bytes_done = 0;
    std::optional<WireError> error = {};  ///< the controller keeps trying
    std::string omitted = {};             ///< lines for people
    std::string warnings = {};            ///< likewise
    bool operator==(const Restore&) const = default;
  };
  struct Check {
    std::string name;
    std::string problem = {};  ///< empty: it works
    bool is_required = true;
    bool operator==(const Check&) const = default;
  };
  struct Recovery {
    Offset end = {};            ///< of the partition in the archive
    Offset recovered_end = {};  ///< of the replica
    bool is_running = false;
    bool operator==(const Recovery&) const = default;
  };
  std::string url = {};  ///< empty: backups are off
  std::string archive = {};
  std::vector<Point> points = {};  ///< oldest first; without kList, only the newest
  uint64_t wanted = 0;  ///< a restore point with at least this number is newer than the request
  uint64_t partitions_to_upload = 0;
  std::optional<WireError> error = {};  ///< of the last attempt to create a restore point
  Restore restore = {};
  std::string old = {};      ///< a line for each old partition of the newest restore point
  std::string sources = {};  ///< a line for each other archive or location that it needs
  std::vector<Check> checks = {};
  Recovery recovery = {};
  bool operator==(const BackupAnswer&) const = default;
};

struct BackupItem {
  TopicPartition where;
  std::string data = {};
  uint64_t number = 0;
  std::optional<WireError> error = {};
  bool operator==(const BackupItem&) const = default;
};

/// From the controller to the leader of the items. docs/design/backups.md describes the steps.
/// Unless noted, `data` is a store::PartitionPoint, and the response has it with more fields set.
struct BackupStepRequest {
  enum class Step : uint8_t {
    kHold = 0,       ///< for partitions of __groups, without data; `number` 1: markers may be stuck
    kPositions = 1,  ///< for those too; `number` in the response counts their pages of offsets
    kEnds = 2,
    kRelease = 3,  ///< as kHold
    kOffsets = 4,  ///< `number` chooses a page, and the response has it as `data`
    kUpload = 5,   ///< kBusy until the archive has the entries
    kRestore = 6,  ///< kBusy until it is done; `number` in the response counts the bytes so far
    kProbe = 7,    ///< from a tiered partition's leader, without items: reads the object at `url`
    kLocate = 8,   ///< from level 16: `url` must be its archive.url; `number` 1: it leads the item
  };
  Step step = Step::kHold;
  uint64_t attempt = 0;
  std::string url = {};        ///< store::Archive::logs()
  uint64_t catalog_index = 0;  ///< the leader's catalog must have come this far
  std::vector<BackupItem> items = {};
  bool operator==(const BackupStepRequest&) const = default;
};

struct BackupStepAnswer {
  std::vector<BackupItem> items;
  bool operator==(const BackupStepAnswer&) const = default;
};

}  // namespace strandlog::wire
