// CatalogFollower: keeps this broker's copy of the catalog current.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "broker/catalog/catalog.h"
#include "broker/catalog/catalog_tables.h"
#include "broker/cluster/duty_timer.h"
#include "broker/common/broker_state.h"
#include "broker/common/event_reporter.h"
#include "broker/common/turn.h"
#include "broker/replication/log_applier.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "store/state/state_store.h"
#include "store/store.h"

namespace strandlog::broker {

/// Applies the catalog's log from the local replica. A broker without a usable replica fetches the
/// committed entries from other brokers. This class is the only writer of the Catalog.
class CatalogFollower : private StateMachine {
 public:
  class Observer {
   public:
    virtual ~Observer() = default;
    /// The command has just been applied, at index Catalog::applied().
    virtual void on_command(const wire::catalog::Command& command) = 0;
    /// A run of entries has been applied and saved.
    virtual void on_catalog_changed() = 0;
  };

  CatalogFollower(const Self& self, const Turn& turn, BrokerState& broker_state,
                  store::Store& store, store::StateStore& state_store, Replicas& replicas,
                  Peers& peers, Catalog& catalog, Metrics& metrics, EventReporter& reporter,
                  DutyTimer& duty, Observer& observer)
      : self_(self),
        turn_(turn),
        broker_state_(broker_state),
        store_(store),
        replicas_(replicas),
        peers_(peers),
        catalog_(catalog),
        metrics_(metrics),
        reporter_(reporter),
        duty_(duty),
        observer_(observer),
        tables_(state_store) {}

  /// Loads the catalog from the state store. The local replica, if any, must be open.
  void begin(const wire::FoundingDocument& document);
  bool begun() const { return document_.has_value(); }
  /// These two require begun().
  const wire::FoundingDocument& document() const { return *document_; }
  const GroupId& group() const { return document_->catalog_group; }
  /// The local replica of the catalog, or null.
  Replica* own() const { return begun() ? replicas_.find(group()) : nullptr; }
  /// How often a snapshot or a reset has replaced the whole catalog.
  uint64_t replacements() const { return replacements_; }
  bool leads() const;
  /// The follower has met an entry that this build does not understand.
  bool is_stopped() const { return applier_ && applier_->is_stopped(); }
  /// What the controller must learn about this broker; nothing once the catalog has it.
  std::optional<wire::RegisterReport> registration() const;
  /// For a snapshot; see CatalogTables::read_rows().
  bool read_rows(TopicId& next, size_t bytes, std::vector<std::string>& rows) const {
    return tables_.read_rows(catalog_, next, bytes, rows);
  }

  // ---- the local replica
  /// The commit or durable index has moved.
  void advanced() { applier_->advance(); }
  void on_read(const store::ReadDone& event) {
    if (applier_) applier_->on_read(event);
  }

  // ---- other brokers
  /// There is no local replica that is in service, has a leader and has reached the applied index.
  bool needs_fetch() const;
  void fetch_from(BrokerId broker) { peers_.catalog_fetch(broker, applier_->read_to()); }
  /// Like fetch_from(), but at most once per broker and DutyTimer interval.
  void ask_for_news(BrokerId broker);
  /// Only entries `from_leader` may make this broker discard its catalog.
  void on_entries(const wire::CatalogEntries& entries, const std::vector<Bytes>& frames,
                  bool from_leader);

  /// Retries reads and saves that were refused.
  void retry();
  /// Starts making the saved catalog durable.
  void flush() { tables_.flush(); }

 private:
  Index applied() const override { return catalog_.applied(); }
  bool continues_with(const EntryHeader& next) const override {
    return catalog_.continues_with(next);
  }
  Result<void> apply(const EntryView& entry) override;
  std::optional<wire::SnapshotPart> snapshot_part(const EntryView& entry) const override;
  Result<void> restore(const std::vector<std::string>& rows, const EntryHeader& last) override;
  void reset() override;
  void finish_run() override;

  const Self& self_;
  const Turn& turn_;
  BrokerState& broker_state_;
  store::Store& store_;
  Replicas& replicas_;
  Peers& peers_;
  Catalog& catalog_;
  Metrics& metrics_;
  EventReporter& reporter_;
  DutyTimer& duty_;
  Observer& observer_;
  CatalogTables tables_;
  std::optional<wire::FoundingDocument> document_;
  std::optional<LogApplier> applier_;
  Index known_at_start_;            ///< the end of the catalog's log when this broker started
  std::map<BrokerId, Time> asked_;  ///< when ask_for_news() may ask each broker again
  uint64_t replacements_ = 0;
};

}  // namespace strandlog::broker
