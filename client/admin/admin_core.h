// AdminCore: topics and cluster, as sequences of requests.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "client/rpc/port.h"
#include "strandlog/admin.h"
#include "wire/settings/expected_loss.h"

namespace strandlog::client {

/// As the public headers have it.
inline int32_t number_of(BrokerId broker) { return static_cast<int32_t>(broker.value); }

/// What Admin promises; see strandlog/admin.h.
class AdminCore {
 public:
  struct Timeouts {
    int64_t request_ms = 5000;
    int64_t connect_ms = 5000;
  };
  AdminCore(Port& port, Timeouts timeouts) : port_(port), timeouts_(timeouts) {}

  /// For changes: a broker below the floor level may ignore a part of a request. kUnsupported, or
  /// kNoLeader if the cluster's brokers are about to raise the level.
  Result<void> require_floor_level();

  Result<TopicDescription> create_topic(const TopicSpec& spec);
  Result<TopicDescription> alter_topic(const TopicChange& change);
  Result<void> delete_topic(const std::string& name);
  Result<void> undelete_topic(const std::string& name, const std::string& id) {
    return operate(wire::UndeleteTopicRequest{name, id});
  }
  Result<std::vector<TopicSummary>> list_topics();
  Result<TopicSummary> find_topic(const std::string& name);
  Result<TopicDescription> describe_topic(const std::string& name);
  Result<std::vector<TopicDescription>> describe_topics();
  Result<std::vector<TopicDefinition>> list_topic_definitions();
  /// An empty name stands for the defaults.
  Result<std::vector<TopicSetting>> describe_settings(const std::string& topic);
  Result<std::vector<SettingsPlan>> plan_settings(const wire::DescribeSettingsRequest& request);
  Result<std::vector<SettingsPlan>> plan_defaults(const DefaultsChange& change);
  Result<void> alter_defaults(const DefaultsChange& change);
  Result<ClusterDescription> describe_cluster();
  Result<BrokerDetails> describe_broker(int32_t broker);
  Result<void> want_broker(int32_t broker, wire::Wanted wanted);
  Result<std::vector<MoveDescription>> list_moves();
  Result<void> move_replica(const std::string& topic, int32_t partition, int32_t from, int32_t to,
                            bool dry_run);
  Result<void> cancel_move(const std::string& topic, int32_t partition);
  Result<void> transfer_leader(const std::string& topic, int32_t partition, int32_t to);
  Result<void> set_replication(const std::string& topic, uint32_t replication);
  Result<BalanceDescription> describe_balance();
  Result<void> pause_balancing(bool is_paused);
  Result<void> pause_repairs(bool is_paused);
  Result<void> invite_broker(int32_t broker);
  Result<void> set_broker_count(uint32_t count);
  Result<void> accept_time(const std::string& address);
  Result<BackupDescription> backup(wire::BackupRequest request);
  Result<std::vector<LinkDescription>> links(wire::LinkRequest request);
  Result<LinkDescription> link(wire::LinkRequest request);
  Result<std::vector<ArchiveCheck>> check_archive();
  Result<ArchiveRecovery> recover_from_archive(const std::string& topic, int32_t partition,
                                               bool dry_run);
  Result<std::vector<StrandedPartition>> list_stranded();
  Result<void> write_off(const std::string& topic, int32_t partition,
                         ArchiveUse archive = ArchiveUse::kRequired);
  Result<void> force_recovery(const RecoverySpec& spec);
  /// One request of force_recovery(). True if the controller has it, and false if the catalog's
  /// survivors have.
  Result<bool> request_recovery(const RecoverySpec& spec);
  Result<std::vector<int32_t>> waiting_brokers(bool admit);
  Result<StatePlan> plan_recovery(ArchiveUse archive);
  Result<RecoveryProgress> follow_recovery(ArchiveUse archive);
  Result<std::vector<UnknownReplica>> discard_unknown_replicas(const std::string& topic,
                                                               bool dry_run);
  Result<StatePlan> plan_restore(const RestoreSpec& spec);
  Result<std::vector<GroupDescription>> list_groups();
  Result<GroupDescription> describe_group(const std::string& name);
  Result<std::map<TopicPartition, PartitionLag>> group_lag(const std::string& name);
  Result<std::vector<GroupLag>> list_group_lags();
  Result<void> delete_group(const std::string& name);
  Result<void> set_offsets(const std::string& group,
                           const std::map<TopicPartition, int64_t>& offsets);
  Result<void> delete_offsets(const std::string& group,
                              const std::vector<TopicPartition>& partitions);
  Result<std::vector<TransactionDescription>> list_transactions();
  Result<TransactionDescription> describe_transaction(const std::string& id);
  Result<void> abort_transaction(const std::string& id);
  Result<void> abort_transaction_in(const TopicPartition& where, int64_t producer_id);
  Result<QueueDescription> create_queue(const QueueSpec& spec);
  Result<std::vector<QueueDescription>> list_queues();
  Result<QueueDescription> describe_queue(const std::string& name);
  Result<void> delete_queue(const std::string& name);
  Result<QueueDescription> alter_queue(const QueueChange& change);
  Result<std::vector<JobDescription>> list_jobs(const std::string& queue, const JobQuery& query);
  Result<RedriveResult> redrive_queue(const std::string& name, const std::vector<JobRange>& jobs);
  Result<void> forget_expired_jobs(const std::string& queue, const std::vector<JobRange>& expired);
  Result<QueueDescription> rewind_queue(const QueueRewind& rewind);
  Result<FoundJob> change_job(const std::string& queue, wire::QueueOffsetsRequest::Action action,
                              const JobPosition& job, const std::optional<std::string>& key = {});
  Result<FoundJob> change_job(const std::string& queue, wire::QueueOffsetsRequest::Action action,
                              const JobKey& job);
  Result<uint64_t> purge_queue(const std::string& name, bool purges_dead);
  Result<BrokerStatus> broker_status(const std::string& address);
  Result<BrokerEvents> broker_events(const std::string& address, EventCursor after);
  Result<std::vector<BrokerConnection>> broker_connections(const std::string& address);

 private:
  Result<wire::MetadataAnswer> metadata(wire::MetadataRequest request);
  Result<std::vector<TopicDescription>> describe_topics(const wire::MetadataRequest& request);
  /// Later requests see every change of the catalog that is committed now.
  Result<void> catch_up_with_controller();
  /// In pages.
  Result<std::vector<wire::DescribeSettingsAnswer::Item>> ask_settings(
      const wire::DescribeSettingsRequest& request);
  /// Fills the losses, which are by topic. Returns how many partitions each leaves out.
  Result<std::map<std::string, uint32_t>> estimate(
      std::map<std::string, wire::ExpectedLoss>& losses);
  /// What descriptions of groups need beside the groups.
  struct Topics {
    std::map<TopicId, std::string> names;
    std::vector<BrokerId> coordinators;  ///< by partition of the groups' topic
    std::map<TopicId, std::vector<BrokerId>> leaders = {};
  };
  Result<Topics> all_topics();
  Result<wire::GroupState> group_state(const std::string& name);
  Result<void> commit_offsets(const std::string& group,
                              const std::map<TopicPartition, int64_t>& offsets, bool removes);
  /// It has the lags that it got, also after an error.
  Result<void> count_lag(const std::vector<wire::GroupState>& groups, const Topics& topics,
                         std::vector<GroupLag>& lags);
  static GroupDescription described(const wire::GroupState& group, const Topics& topics);
  Result<wire::MetadataAnswer::Topic> await_leaders(const std::string& name);
  /// A partition with the address of its leader, empty when none is known.
  struct Place {
    wire::TopicPartition where;
    std::string leader;
  };
  Result<Place> find_partition(const std::string& topic, int32_t partition);
  /// What these brokers say of these partitions, which they should lead; who does not answer is
  /// left out.
  std::vector<wire::DescribePartitionsAnswer::Item> ask_brokers(
      const wire::MetadataAnswer& metadata,
      const std::vector<std::pair<BrokerId, wire::TopicPartition>>& of_each);
  Result<wire::MetadataAnswer> what_is_known();
  std::vector<StrandedPartition> only_the_catalog();
  void judge_catalog(const wire::MetadataAnswer& metadata, StrandedPartition& stranded);
  bool is_stranded(const wire::MetadataAnswer& metadata, const wire::TopicPartition& where);
  std::map<std::string, std::set<BrokerId>> all_addresses(const wire::MetadataAnswer& metadata);
  Result<void> write_off_catalog(const wire::MetadataAnswer& metadata,
                                 const wire::WriteOffRequest& request);
  struct FoundQueue {
    wire::DescribeQueuesAnswer::Queue described;
    uint64_t catalog_index = 0;
    std::map<TopicPartition, wire::QueueOffsetsRequest::Item> items = {};  ///< all its partitions
  };
  using QueueResults = std::map<TopicPartition, wire::QueueOffsetsAnswer::Item>;
  Result<FoundQueue> find_queue(const std::string& name);
  Result<TopicPartition> partition_of_key(const JobKey& job);
  /// The share.auto.offset.reset of a new queue that has not chosen one.
  Result<std::string> choose_queue_start(const QueueSpec& spec);
  /// Turns on the topics' indexes, if the configs need them.
  /// Returns the topics that it has changed.
  Result<std::vector<std::string>> index_keys_for(const std::map<std::string, std::string>& configs,
                                                  const std::vector<std::string>& topics);
  /// Undoes that if `error` is a refusal.
  Error drop_indexes(const std::vector<std::string>& topics, Error error);
  /// Lists the expired jobs that the leader's first response had no room for.
  Result<void> list_expired(const FoundQueue& queue, const TopicPartition& where,
                            wire::QueueOffsetsAnswer::Item& result);
  Result<QueueDescription> describe_queue(const FoundQueue& queue);
  /// Sends `request` with the queue's items to their leaders.
  Result<QueueResults> ask_queue(const FoundQueue& queue, wire::QueueOffsetsRequest request);
  /// Sends what the catalog's leader carries out; an attempt more does no harm.
  Result<void> operate(wire::RequestBody request);

  Port& port_;
  Timeouts timeouts_;
};

ClusterDescription cluster_of(const wire::MetadataAnswer& metadata);

wire::BackupRequest restore_request(const RestoreSpec& spec);
wire::ArchiveUse to_wire(ArchiveUse archive);

}  // namespace strandlog::client
