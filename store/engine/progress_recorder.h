// ProgressRecorder: keeps the files END and METADATA up to date (ADR 73).
#pragma once

#include <map>
#include <set>

#include "store/journal/end_record.h"
#include "store/journal/metadata_copy.h"
#include "store/memory/replica_table.h"

namespace strandlog::store {

/// No request waits for it, and a failed write is only repeated later.
class ProgressRecorder {
 public:
  static constexpr uint64_t kTicket = uint64_t{1} << 55;

  ProgressRecorder(Disk& disk, const ReplicaTable& table, const StoreId& store)
      : disk_(disk), table_(table), store_(store) {}

  /// From now on, it follows the changes below. Its first frame has everything.
  void enable() { is_enabled_ = true; }
  /// `round` creates or deletes the replica, or changes its life or its first configuration.
  void on_replica(Uid uid, RoundNumber round);
  void on_note(RoundNumber round);
  /// The log has new durable entries.
  void on_entries(const ReplicaState& state);

  bool is_due(RoundNumber durable) const { return open_.empty() && durable > recorded_; }
  /// The copy lacks a durable change, which should not wait for the next end record.
  bool is_urgent(RoundNumber durable) const {
    return has_news_ && changed_in_ <= durable && failing_.empty() && is_due(durable);
  }
  /// Writes in the background.
  void record(EndRecord end);
  void on_done(const DiskDone& done);
  bool is_failing() const { return !failing_.empty(); }
  /// Writes durably. Blocks.
  Result<void> record_now(EndRecord end);

 private:
  struct Write {
    uint64_t position = 0;
    Bytes frame;
  };
  /// An empty frame if the copy is current, or has to wait for a group commit.
  Write next_frame(RoundNumber durable);
  void add_catalog_entries(const ReplicaLog& log, MetadataFrame& frame);
  void submit(const char* path, uint64_t ticket, Write write);

  Disk& disk_;
  const ReplicaTable& table_;
  const StoreId store_;
  bool is_enabled_ = false;
  std::set<Uid> changed_;
  bool has_new_notes_ = false;
  bool has_news_ = false;
  RoundNumber changed_in_;
  std::map<Uid, LogEnd> catalogs_;  ///< the last entry of each that is copied
  RoundNumber recorded_, copied_;
  uint64_t bytes_ = 0;  ///< of the copy; 0: it has to be rewritten
  uint64_t rewrite_at_ = 0;
  std::map<uint64_t, FileHandle> open_;  ///< by ticket
  std::set<uint64_t> failing_;
};

}  // namespace strandlog::store
