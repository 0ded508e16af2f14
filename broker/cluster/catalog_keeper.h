// CatalogKeeper: keeps this broker's catalog current and makes the local replicas match it.
//
// Applies what group 0 committed (from the local replica, or fetched from the catalog leader when
// there is none), makes and destroys replicas as it says, reports that, and, on the catalog
// leader, turns reports and topic requests into commands.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/catalog/catalog_tables.h"
#include "broker/cluster/group_changes.h"
#include "broker/controller/confirmed_reads.h"
#include "broker/controller/reconciler.h"
#include "broker/controller/refusals.h"
#include "broker/replication/log_snapshot.h"
#include "broker/view/context.h"

namespace strandlog::broker {

class CatalogKeeper {
 public:
  CatalogKeeper(Context& context, store::StateStore& state)
      : context_(context), tables_(state), reads_(context), changes_(context) {}

  /// The document names group 0, whose local replica is open if there is one. Begins with the
  /// catalog that was kept in the state store.
  void begin(const wire::FoundingDocument& document);
  bool begun() const { return document_.has_value(); }
  /// The local replica of the catalog; null when there is none.
  Replica* own() const { return begun() ? context_.replicas.find(group()) : nullptr; }
  const GroupId& group() const { return document_->catalog_group; }
  bool leads() const;

  // ---- what happened to the local catalog replica
  void advanced();  ///< commit or durable index moved
  void on_read(const store::ReadDone& event);
  void lost_leadership();
  void on_read_index(const raft::ReadReady& ready) { reads_.on_read_index(ready); }

  // ---- from peers
  void on_report(const wire::ReplicaReport& report);
  void on_members(const wire::GroupMembers& members);
  /// Said after `said_after`, by this broker's clock.
  void on_registration(const wire::RegisterReport& report, Time said_after);
  /// Whoever has the catalog's log passes on what is committed in it.
  void on_fetch(BrokerId from, const wire::CatalogFetch& fetch);
  /// Asks a broker that may know more than this one for what was committed since.
  void ask_for_news(BrokerId broker);
  /// `from_leader`: the sender is known to lead the catalog.
  void on_entries(const wire::CatalogEntries& entries, const std::vector<Bytes>& frames,
                  bool from_leader);

  // ---- from clients
  void handle(const ReplyTo& to, const wire::CreateTopicRequest& request, uint32_t deadline_ms);
  void handle(const ReplyTo& to, const wire::AlterTopicRequest& request, uint32_t deadline_ms);
  void handle(const ReplyTo& to, const wire::DeleteTopicRequest& request, uint32_t deadline_ms);
  // An operator's (catalog_operations.cc); each is answered once its command is applied.
  void handle(const ReplyTo& to, const wire::WantBrokerRequest& request, uint32_t deadline_ms);
  void handle(const ReplyTo& to, const wire::MoveReplicaRequest& request, uint32_t deadline_ms);
  void handle(const ReplyTo& to, const wire::CancelMoveRequest& request, uint32_t deadline_ms);
  // What is lost for good (catalog_losses.cc).
  void handle(const ReplyTo& to, const wire::WriteOffRequest& request, uint32_t deadline_ms);

  /// Only while leads(). Runs `then` when the catalog is known to hold everything that was
  /// committed before this call; else tells `otherwise` why, or, without one, fails `to`. See
  /// ConfirmedReads.
  void when_current(const ReplyTo& to, uint32_t deadline_ms, ConfirmedReads::Then then,
                    ConfirmedReads::Otherwise otherwise = {});

  /// Whether this broker leads the catalog and nobody needs that store, whose broker is silent.
  /// With `is_doubled` only once it has been silent for replace.after.
  bool can_spare(BrokerId broker, const StoreId& store, bool is_doubled) const;
  /// Repeats reports and fetches that are due; expires waiting requests.
  void tick(Peers& peers);
  Time next_deadline() const { return next_duty_; }
  /// What to tell the catalog leader about this broker; none once the catalog has it.
  std::optional<wire::RegisterReport> registration() const;

 private:
  struct TopicChange {
    ReplyTo to;
    std::variant<wire::CreateTopicRequest, wire::AlterTopicRequest> request;
    Time deadline;
    std::optional<wire::catalog::Command> proposed;
  };
  struct Deletion {
    ReplyTo to;
    Time deadline;
  };

  struct Operation {
    ReplyTo to;
    Time deadline;
  };
  /// What to propose; none: it is so already, or only a dry run.
  using Planned = Result<std::optional<wire::catalog::Command>>;

  /// No local replica of the catalog's group that works, hears a leader and has come as far as what
  /// is applied: the log is fetched.
  bool follows_from_afar() const;
  void tell_unreadable(const Error& why);
  /// `is_ours`: from the own log or the catalog's leader; nothing else makes this broker begin
  /// anew.
  bool apply(const std::vector<Bytes>& pieces, Index up_to, bool is_ours = true);
  /// False when it belongs to another history than what is applied.
  bool apply_run(ByteView run, Index up_to);
  void begin_anew();
  /// Behind what it has applied, or read of a snapshot that it needs.
  Index read_to() const { return std::max(context_.catalog.applied(), looked_to_); }
  /// The next entry that there is behind `index`.
  Index behind(Index index, const Replica& replica) const;
  void look_for_snapshot(const EntryView& entry);
  struct Serving;
  void serve(const Serving& serving, const store::ReadResult& result);
  void search_anew_if_stuck();
  void shorten_log();
  /// An error: this build does not understand the entry, and nothing has changed.
  Result<void> apply_entry(const EntryView& entry);
  void raise_feature_level();
  void stop_applying(Index index, const Error& why);
  void finish_run();
  void settle_requests(const wire::catalog::Command& command);
  void reconcile();
  void reconcile_partition(const wire::TopicPartition& where, const std::string& name,
                           const CatalogPartition& partition);
  void reconcile_replica(const store::ReplicaSpec& spec, const CatalogPartition& partition);
  void destroy_deleted();
  /// Stops it; its data stays.
  void retire(Uid uid);
  bool is_spared(const store::ReplicaState& state);
  bool has_room_for_deleted() const;
  bool is_over(Time deleted) const;  ///< the grace of what was deleted then
  void make_replica(const store::ReplicaSpec& spec, const CatalogPartition& partition);
  void tell_reports(Peers& peers);
  std::vector<wire::ReplicaReport> open_reports() const;
  void lead(Time now);
  Result<Index> propose(const wire::catalog::Command& command);
  /// True when it was not under way already.
  bool propose_once(const std::string& key, const wire::catalog::Command& command);
  void create_groups_topic(const ReplyTo& to, uint32_t deadline_ms);
  void enqueue(TopicChange change);
  void remove(const ReplyTo& to, const std::string& name, Time deadline);
  void next_topic_change();
  void settle_topic_change();
  std::optional<wire::AnswerBody> outcome_of(const wire::catalog::Command& command) const;
  bool is_stuck(const CatalogPartition& partition) const;
  bool is_here(BrokerId broker) const;
  void call_the_roll();
  void note_damage();
  Presence presence_of(BrokerId broker) const;
  View view() const;
  Uid move_replicas();
  void forget_brokers();
  void cancel_hopeless_moves();
  void make_room();
  void operate(const ReplyTo& to, uint32_t deadline_ms, std::function<Planned()> plan);
  void settle_operation(const wire::catalog::Command& command);
  void expire_operations();
  Planned plan_for(const wire::WantBrokerRequest& request) const;
  Planned plan_for(const wire::MoveReplicaRequest& request) const;
  Planned plan_for(const wire::CancelMoveRequest& request) const;
  Planned plan_for(const wire::WriteOffRequest& request) const;
  struct Losses {
    std::vector<wire::CatalogReplica> lost, left;
  };
  using IsGone = std::function<bool(const wire::CatalogReplica&)>;
  Result<Losses> losses_of(const std::string& name,
                           const std::vector<std::vector<wire::CatalogReplica>>& halves,
                           const IsGone& is_gone) const;
  void write_off_catalog(const ReplyTo& to, bool dry_run);
  bool has_another_store(const wire::CatalogReplica& replica) const;
  void tell_what_is_written_off();
  Result<void> may_leave(BrokerId broker) const;
  void restart_creations(Uid next);
  void propose_restarts(
      const std::vector<std::pair<wire::TopicPartition, const CatalogPartition*>>& stuck, Uid uid);
  std::map<BrokerId, uint64_t> live_brokers() const;
  bool is_superseded(const store::ReplicaState& state) const;
  wire::catalog::CreateTopic::Partition numbered(const std::vector<BrokerId>& chosen, Uid uid,
                                                 uint64_t creation);
  Result<std::vector<wire::catalog::CreateTopic::Partition>> plan_partitions(uint32_t count,
                                                                             uint32_t copies,
                                                                             uint32_t at_first);
  Result<wire::catalog::Command> plan(const wire::CreateTopicRequest& request);
  Result<wire::catalog::Command> plan(const wire::AlterTopicRequest& request);
  void fail_requests();

  Context& context_;
  CatalogTables tables_;
  ConfirmedReads reads_;
  GroupChanges changes_;
  std::optional<wire::FoundingDocument> document_;
  bool reconcile_due_ = false;  ///< what was loaded has not been carried out yet
  Index known_at_start_;        ///< end of the catalog's log when this broker began
  bool reading_ = false;
  bool is_stopped_ = false;  ///< at an entry that this build does not understand
  Index unreadable_;         ///< the last entry behind which the log could not be read: said once
  uint64_t next_ticket_ = 0;
  SnapshotParts snapshot_;
  Index looked_to_;         ///< in search of one; below what is applied: none is needed
  Index looked_to_before_;  ///< at the last look whether that gets on
  Time got_on_at_;
  std::map<TopicId, Time> deleted_at_;  ///< as this process heard of it
  Time next_destruction_{INT64_MAX};
  std::map<Uid, RoundNumber> made_in_;  ///< round under way that carries the making or its end
  Refusals refusals_;
  std::map<std::string, Time> proposed_;  ///< commands under way, by what they are about
  struct Serving {
    BrokerId to;
    Index after;
    Index commit;
  };
  std::map<uint64_t, Serving> serving_;  ///< catalog reads for a peer
  struct Served {
    Index after;
    Time again;  ///< before it the same is not sent once more
  };
  std::map<BrokerId, Served> served_;      ///< long answers that may be on their way
  std::deque<TopicChange> topic_changes_;  ///< one at a time: numbers come from the catalog
  std::multimap<TopicId, Deletion> deletions_;
  std::map<Index, Operation> operations_;  ///< by the entries that carry their commands
  std::map<uint64_t, Time> unfinished_;    ///< creation numbers, since this leader first saw them
  std::map<BrokerId, Time> heard_;         ///< when this leader last saw each, or began to look
  std::map<Uid, Time> damaged_since_;      ///< as its broker says
  Time next_look_;                         ///< at what is unfinished, or lost
  Time next_tidying_;
  std::map<BrokerId, Time> asked_;  ///< for news: when each may be again
  struct Claim {
    StoreId store;
    Time heard;
  };
  std::map<BrokerId, Claim> claims_;  ///< with which store each speaks
  /// Of the catalog's own group, by an operator's word: committed once this broker leads it.
  std::vector<wire::CatalogReplica> written_off_;
  Time next_duty_;
  uint32_t proposed_level_ = 0;  ///< in this term
  Peers* peers_ = nullptr;
};

}  // namespace strandlog::broker
