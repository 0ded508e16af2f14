// Admin: each call runs its sequence of requests on the caller's thread.
#include "strandlog/admin.h"

#include <algorithm>

#include "client/admin/admin_access.h"
#include "client/admin/admin_core.h"
#include "client/admin/founding.h"
#include "client/admin/log_trim.h"
#include "client/rpc/error.h"
#include "client/rpc/settings.h"
#include "client/runtime/runtime.h"

namespace strandlog::client {
namespace {

AdminCore::Timeouts timeouts(const ClientConfig& config,
                             std::optional<milliseconds> patience = {}) {
  const milliseconds connect =
      std::min(config.connect_timeout, patience.value_or(milliseconds::max()));
  return {config.request_timeout.count(), connect.count()};
}

/// Every change but a forced recovery asks this first. Only a client's first one costs a request.
std::optional<Error> refuse_change(auto& client) {
  if (client.has_seen_floor_level) return std::nullopt;
  const auto reached = AdminCore(client.runtime, timeouts(client.config)).require_floor_level();
  if (!reached.ok()) return reached.error();
  client.has_seen_floor_level = true;
  return std::nullopt;
}

}  // namespace

Admin::Admin(std::shared_ptr<Client::Impl> impl) : impl_(std::move(impl)) {}

Result<TopicDescription> Admin::create_topic(const TopicSpec& spec) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).create_topic(spec);
}
Result<TopicDescription> Admin::alter_topic(const TopicChange& change) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).alter_topic(change);
}
Result<std::map<TopicPartition, TrimmedLog>> Admin::trim(
    const std::map<TopicPartition, int64_t>& before) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return trim_logs(impl_->runtime, before, false, impl_->config.request_timeout.count());
}
Result<std::map<TopicPartition, TrimmedLog>> Admin::plan_trim(
    const std::map<TopicPartition, int64_t>& before) {
  return trim_logs(impl_->runtime, before, true, impl_->config.request_timeout.count());
}
Result<std::map<TopicPartition, int64_t>> Admin::compact(
    const std::vector<TopicPartition>& partitions, milliseconds patience) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return compact_logs(impl_->runtime, partitions, impl_->config.request_timeout.count(),
                      std::min(patience.count(), kLongestMs));
}
Result<std::map<TopicPartition, int64_t>> Admin::compact_accepting_loss(
    const std::vector<TopicPartition>& partitions, milliseconds patience) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return compact_logs(impl_->runtime, partitions, impl_->config.request_timeout.count(),
                      std::min(patience.count(), kLongestMs), true);
}
Result<std::vector<TransactionDescription>> Admin::list_transactions() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).list_transactions();
}
Result<TransactionDescription> Admin::describe_transaction(const std::string& id) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).describe_transaction(id);
}
Result<void> Admin::abort_transaction(const std::string& id) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).abort_transaction(id);
}
Result<void> Admin::abort_transaction_in(const TopicPartition& where, int64_t producer_id) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .abort_transaction_in(where, producer_id);
}
Result<QueueDescription> Admin::create_queue(const QueueSpec& spec) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).create_queue(spec);
}
Result<std::vector<QueueDescription>> Admin::list_queues() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).list_queues();
}
Result<QueueDescription> Admin::describe_queue(const std::string& name) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).describe_queue(name);
}
Result<void> Admin::delete_queue(const std::string& name) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).delete_queue(name);
}
Result<QueueDescription> Admin::alter_queue(const QueueChange& change) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).alter_queue(change);
}
Result<QueueDescription> Admin::pause_queue(const std::string& name) {
  return alter_queue({name, {{wire::kQueuePaused, "true"}}});
}
Result<QueueDescription> Admin::resume_queue(const std::string& name) {
  return alter_queue({name, {}, {wire::kQueuePaused}});
}
Result<std::vector<JobDescription>> Admin::list_jobs(const std::string& queue,
                                                     const JobQuery& query) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).list_jobs(queue, query);
}
Result<RedriveResult> Admin::redrive_queue(const std::string& name,
                                           const std::vector<JobRange>& jobs) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).redrive_queue(name, jobs);
}
Result<void> Admin::forget_expired_jobs(const std::string& queue,
                                        const std::vector<JobRange>& expired) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).forget_expired_jobs(queue, expired);
}
Result<QueueDescription> Admin::rewind_queue(const QueueRewind& rewind) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).rewind_queue(rewind);
}
Result<FoundJob> Admin::cancel_job(const std::string& queue, const JobPosition& job) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .change_job(queue, wire::QueueOffsetsRequest::Action::kCancel, job);
}
Result<FoundJob> Admin::cancel_job(const std::string& queue, const JobKey& job) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .change_job(queue, wire::QueueOffsetsRequest::Action::kCancel, job);
}
Result<FoundJob> Admin::make_job_due(const std::string& queue, const JobPosition& job) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .change_job(queue, wire::QueueOffsetsRequest::Action::kMakeDue, job);
}
Result<FoundJob> Admin::make_job_due(const std::string& queue, const JobKey& job) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .change_job(queue, wire::QueueOffsetsRequest::Action::kMakeDue, job);
}
Result<uint64_t> Admin::purge_queue(const std::string& name) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).purge_queue(name, false);
}
Result<uint64_t> Admin::purge_dead_jobs(const std::string& queue) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).purge_queue(queue, true);
}
Result<void> Admin::delete_topic(const std::string& name) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).delete_topic(name);
}
Result<void> Admin::undelete_topic(const std::string& name, const std::string& id) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).undelete_topic(name, id);
}
Result<std::map<TopicPartition, PartitionLag>> Admin::group_lag(const std::string& name) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).group_lag(name);
}
Result<std::vector<GroupLag>> Admin::list_group_lags() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).list_group_lags();
}
Result<std::vector<TopicSummary>> Admin::list_topics() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).list_topics();
}
Result<TopicSummary> Admin::find_topic(const std::string& name) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).find_topic(name);
}
Result<TopicDescription> Admin::describe_topic(const std::string& name) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).describe_topic(name);
}
Result<std::vector<TopicDescription>> Admin::describe_topics() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).describe_topics();
}
Result<std::vector<TopicDefinition>> Admin::list_topic_definitions() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).list_topic_definitions();
}
Result<std::vector<TopicSetting>> Admin::describe_settings(const std::string& topic) {
  if (topic.empty()) return no_topic(topic);
  return AdminCore(impl_->runtime, timeouts(impl_->config)).describe_settings(topic);
}
Result<std::vector<TopicSetting>> Admin::describe_defaults() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).describe_settings("");
}
Result<std::vector<SettingsPlan>> Admin::plan_topic_changes(
    const std::vector<TopicChange>& changes) {
  wire::DescribeSettingsRequest request;
  for (const TopicChange& change : changes) {
    if (change.name.empty()) return no_topic(change.name);
    request.items.push_back({change.name, change.set, change.unset});
  }
  return AdminCore(impl_->runtime, timeouts(impl_->config)).plan_settings(request);
}
Result<std::vector<SettingsPlan>> Admin::plan_new_topics(const std::vector<TopicSpec>& specs) {
  wire::DescribeSettingsRequest request;
  for (const TopicSpec& spec : specs) request.items.push_back({spec.name, spec.settings, {}, true});
  return AdminCore(impl_->runtime, timeouts(impl_->config)).plan_settings(request);
}
Result<std::vector<SettingsPlan>> Admin::plan_defaults(const DefaultsChange& change) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).plan_defaults(change);
}
Result<void> Admin::alter_defaults(const DefaultsChange& change) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).alter_defaults(change);
}
Result<ClusterDescription> Admin::describe_cluster() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).describe_cluster();
}
Result<BrokerDetails> Admin::describe_broker(int32_t broker) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).describe_broker(broker);
}
Result<void> Admin::drain_broker(int32_t broker) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .want_broker(broker, wire::Wanted::kDraining);
}
Result<void> Admin::undrain_broker(int32_t broker) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .want_broker(broker, wire::Wanted::kActive);
}
Result<void> Admin::remove_broker(int32_t broker) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .want_broker(broker, wire::Wanted::kLeaving);
}
Result<std::vector<MoveDescription>> Admin::list_moves() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).list_moves();
}
Result<void> Admin::move_replica(const std::string& topic, int32_t partition, int32_t from,
                                 int32_t to, bool dry_run) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .move_replica(topic, partition, from, to, dry_run);
}
Result<void> Admin::cancel_move(const std::string& topic, int32_t partition) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).cancel_move(topic, partition);
}
Result<void> Admin::transfer_leader(const std::string& topic, int32_t partition, int32_t to) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).transfer_leader(topic, partition, to);
}
Result<std::vector<StrandedPartition>> Admin::list_stranded() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).list_stranded();
}
Result<void> Admin::force_recovery(const RecoverySpec& spec) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).force_recovery(spec);
}
Result<void> Admin::write_off(const std::string& topic, int32_t partition) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).write_off(topic, partition);
}
Result<void> Admin::write_off(const std::string& topic, int32_t partition, ArchiveUse archive) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).write_off(topic, partition, archive);
}
Result<std::vector<int32_t>> Admin::waiting_brokers(bool admit) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).waiting_brokers(admit);
}
Result<StatePlan> Admin::plan_recovery(ArchiveUse archive) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).plan_recovery(archive);
}
Result<RecoveryProgress> Admin::follow_recovery(ArchiveUse archive) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).follow_recovery(archive);
}
Result<std::vector<UnknownReplica>> Admin::discard_unknown_replicas(const std::string& topic,
                                                                    bool dry_run) {
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .discard_unknown_replicas(topic, dry_run);
}
Result<std::vector<GroupDescription>> Admin::list_groups() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).list_groups();
}
Result<GroupDescription> Admin::describe_group(const std::string& name) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).describe_group(name);
}
Result<void> Admin::delete_group(const std::string& name) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).delete_group(name);
}
Result<void> Admin::set_offsets(const std::string& group,
                                const std::map<TopicPartition, int64_t>& offsets) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).set_offsets(group, offsets);
}
Result<void> Admin::delete_offsets(const std::string& group,
                                   const std::vector<TopicPartition>& partitions) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).delete_offsets(group, partitions);
}
Result<BrokerStatus> Admin::broker_status(const std::string& address,
                                          std::optional<milliseconds> patience) {
  return AdminCore(impl_->runtime, timeouts(impl_->config, patience)).broker_status(address);
}
Result<BrokerEvents> Admin::broker_events(const std::string& address, EventCursor after,
                                          std::optional<milliseconds> patience) {
  return AdminCore(impl_->runtime, timeouts(impl_->config, patience)).broker_events(address, after);
}
Result<std::vector<BrokerConnection>> Admin::broker_connections(const std::string& address) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).broker_connections(address);
}
Result<ClusterDescription> Admin::found(const std::vector<std::string>& addresses) {
  return found_cluster(impl_->runtime, timeouts(impl_->config), addresses);
}
Result<Initialization> Admin::initialize_if_needed(const std::vector<std::string>& addresses) {
  return client::initialize_if_needed(impl_->runtime, timeouts(impl_->config), addresses);
}
Result<void> Admin::set_replication(const std::string& topic, uint32_t replication) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).set_replication(topic, replication);
}
Result<BalanceDescription> Admin::describe_balance() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).describe_balance();
}
Result<void> Admin::pause_balancing(bool is_paused) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).pause_balancing(is_paused);
}
Result<void> Admin::pause_repairs(bool is_paused) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).pause_repairs(is_paused);
}
Result<void> Admin::invite_broker(int32_t broker) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).invite_broker(broker);
}
Result<void> Admin::accept_time(const std::string& address) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).accept_time(address);
}
Result<void> Admin::set_broker_count(uint32_t count) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).set_broker_count(count);
}

using LinkAction = wire::LinkRequest::Action;

Result<LinkDescription> Admin::create_link(const LinkSpec& spec, bool dry_run) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .link({.action = spec.reverses ? LinkAction::kReverse : LinkAction::kCreate,
             .name = spec.name,
             .dry_run = dry_run,
             .source = spec.source,
             .topics = spec.topics,
             .excluded = spec.excluded,
             .copies_acls = spec.copies_acls,
             .replication = spec.replication,
             .copies_quotas = spec.copies_quotas,
             .copies_users = spec.copies_users,
             .copies_certificates = spec.copies_certificates,
             .accepts_empty_tails = spec.accepts_empty_tails,
             .adopted = spec.adopted});
}
Result<std::vector<LinkDescription>> Admin::list_links() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).links({});
}
Result<LinkDescription> Admin::describe_link(const std::string& name) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).link({.name = name});
}
Result<LinkDescription> Admin::verify_link(const std::string& name, uint64_t verification) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .link({.action = LinkAction::kVerify, .name = name, .verification = verification});
}
Result<LinkDescription> Admin::promote_link(const std::string& name, const PromotionSpec& spec,
                                            bool dry_run) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .link({.action = LinkAction::kPromote,
             .name = name,
             .dry_run = dry_run,
             .verification = spec.verification,
             .quiet_ms =
                 static_cast<uint32_t>(std::clamp<int64_t>(spec.quiet.count(), 0, UINT32_MAX)),
             .ignores_groups = spec.ignores_groups,
             .promoted_topics = spec.topics,
             .promoted_groups = spec.groups});
}
Result<LinkDescription> Admin::fail_over_link(const std::string& name, bool dry_run) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .link({LinkAction::kFailOver, name, dry_run});
}
Result<LinkDescription> Admin::fail_over_topics(const std::string& name,
                                                const std::vector<std::string>& topics,
                                                bool dry_run) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .link({.action = LinkAction::kFailOverTopics,
             .name = name,
             .dry_run = dry_run,
             .promoted_topics = topics});
}
Result<void> Admin::delete_link(const std::string& name) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  const auto done =
      AdminCore(impl_->runtime, timeouts(impl_->config)).link({LinkAction::kDelete, name});
  return done.ok() ? Result<void>() : done.error();
}

using BackupAction = wire::BackupRequest::Action;

Result<BackupDescription> Admin::describe_backups(bool lists_points) {
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .backup({lists_points ? BackupAction::kList : BackupAction::kDescribe});
}
Result<BackupDescription> Admin::create_restore_point(uint64_t wanted) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).backup({BackupAction::kCreate, wanted});
}
Result<BackupDescription> Admin::begin_restore(const RestoreSpec& spec) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).backup(restore_request(spec));
}
Result<StatePlan> Admin::plan_restore(const RestoreSpec& spec) {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).plan_restore(spec);
}
Result<BackupDescription> Admin::cancel_restore() {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config)).backup({BackupAction::kCancelRestore});
}
Result<std::vector<ArchiveCheck>> Admin::check_archive() {
  return AdminCore(impl_->runtime, timeouts(impl_->config)).check_archive();
}
Result<BackupDescription> Admin::start_new_archive(const std::string& current) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .backup({.action = BackupAction::kStartArchive, .archive = current});
}
Result<BackupDescription> Admin::adopt_archive(const std::string& archive, const std::string& url,
                                               bool dry_run) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .backup({.action = BackupAction::kAdopt, .url = url, .archive = archive, .dry_run = dry_run});
}
Result<void> Admin::disown_archive(const std::string& archive, bool dry_run) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  const auto done =
      AdminCore(impl_->runtime, timeouts(impl_->config))
          .backup({.action = BackupAction::kDisown, .archive = archive, .dry_run = dry_run});
  return done.ok() ? Result<void>() : done.error();
}
Result<ArchiveRecovery> Admin::recover_from_archive(const std::string& topic, int32_t partition,
                                                    bool dry_run) {
  return AdminCore(impl_->runtime, timeouts(impl_->config))
      .recover_from_archive(topic, partition, dry_run);
}

Result<void> Admin::create_user(const UserChange& user) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AccessAdmin(impl_->runtime, impl_->config.request_timeout.count()).create_user(user);
}
Result<void> Admin::alter_user(const UserChange& change) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AccessAdmin(impl_->runtime, impl_->config.request_timeout.count()).alter_user(change);
}
Result<void> Admin::delete_user(const std::string& name) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AccessAdmin(impl_->runtime, impl_->config.request_timeout.count()).delete_user(name);
}
Result<UserList> Admin::list_users(const std::string& name) {
  return AccessAdmin(impl_->runtime, impl_->config.request_timeout.count()).list_users(name);
}
Result<void> Admin::create_acls(const std::vector<Acl>& acls) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AccessAdmin(impl_->runtime, impl_->config.request_timeout.count()).create_acls(acls);
}
Result<void> Admin::delete_acls(const std::vector<Acl>& acls) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AccessAdmin(impl_->runtime, impl_->config.request_timeout.count()).delete_acls(acls);
}
Result<std::vector<Acl>> Admin::list_acls(const std::string& user) {
  return AccessAdmin(impl_->runtime, impl_->config.request_timeout.count()).list_acls(user);
}
Result<void> Admin::set_quota(const Quota& quota) {
  if (const auto refusal = refuse_change(*impl_)) return *refusal;
  return AccessAdmin(impl_->runtime, impl_->config.request_timeout.count()).set_quota(quota);
}
Result<std::vector<Quota>> Admin::list_quotas() {
  return AccessAdmin(impl_->runtime, impl_->config.request_timeout.count()).list_quotas();
}

}  // namespace strandlog::client
