// GroupLog: a partition of __groups on this broker: what is committed, applied to a GroupTable.
#pragma once

#include <functional>
#include <vector>

#include "broker/common/broker_state.h"
#include "broker/common/event_reporter.h"
#include "broker/common/turn.h"
#include "broker/coordinator/group_table.h"
#include "broker/replication/log_applier.h"
#include "broker/replication/replicas.h"
#include "store/store.h"

namespace strandlog::broker {

/// Every replica applies, so that a new leader has all of it at once. The table is saved in
/// the state store, and a start applies only the entries after that. If the saved table is
/// unusable, the log is read again from its snapshot (ADR 21). Used by the shard's thread.
class GroupLog : private StateMachine {
 public:
  /// An entry was applied; of a commit: what did not count.
  using Applied =
      std::function<void(Index, const wire::groups::Command&, std::vector<wire::TopicPartition>)>;

  GroupLog(const Turn& turn, BrokerState& broker_state, store::Store& store,
           store::StateStore& state_store, Replicas& replicas, EventReporter& reporter,
           const store::ReplicaSpec& spec, Applied on_applied)
      : turn_(turn),
        store_(store),
        state_store_(state_store),
        uid_(spec.uid),
        on_applied_(std::move(on_applied)),
        table_(StagedRows(state_store,
                          "groups-" + spec.group.text() + "-" + std::to_string(spec.uid.value))),
        applier_(turn, broker_state, store, replicas, reporter, *this, log_of(spec)) {
    load();
  }

  Uid uid() const { return uid_; }
  const GroupTable& table() const { return table_; }
  Index applied() const override { return applied_; }
  /// The table has every entry of earlier leaders, and all that may be applied of this leader's.
  bool is_loaded(const Replica& leader) const;
  /// Applies what is committed and durable, as far as it can be read now.
  void advance() { applier_.advance(); }
  /// False: nothing of it could be applied; a later advance() tries again.
  bool on_read(const store::ReadDone& event) { return applier_.on_read(event); }
  /// Saves the table about once a second. Starts over in memory if the state store cannot be read.
  void tick();
  /// The replica is gone: deletes the saved table. A slow disk may be why, so it does not wait.
  void drop() { state_store_.discard(table_.staged().machine()); }

 private:
  static LogApplier::Log log_of(const store::ReplicaSpec& spec);
  void load();
  void save();
  bool continues_with(const EntryHeader& next) const override {
    return applied_ == Index{} || next.chain == chain_after(chain_, next);
  }
  Result<void> apply(const EntryView& entry) override;
  std::optional<wire::SnapshotPart> snapshot_part(const EntryView& entry) const override;
  Result<void> restore(const std::vector<std::string>& rows, const EntryHeader& last) override;
  void reset() override;
  void finish_run() override;

  const Turn& turn_;
  store::Store& store_;
  store::StateStore& state_store_;
  Uid uid_;
  Applied on_applied_;
  GroupTable table_;
  Index applied_;
  uint64_t chain_ = 0;  ///< of entry applied_
  Index saved_;
  bool is_save_refused_ = false;
  bool needs_flush_ = false;
  Time next_save_;
  Time next_flush_;
  LogApplier applier_;
};

}  // namespace strandlog::broker
