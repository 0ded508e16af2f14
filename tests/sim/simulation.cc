// The life of a simulated cluster.
#include "tests/sim/simulation.h"

#include "base/conditions/kinds.h"
#include "tests/sim/backup_checker.h"
#include "tests/sim/bank_workload.h"
#include "tests/sim/identity_workload.h"
#include "tests/sim/injector.h"
#include "tests/sim/job_workload.h"
#include "tests/sim/kafka_consumers.h"
#include "tests/sim/kafka_workload.h"
#include "tests/sim/key_workload.h"
#include "tests/sim/location_faults.h"
#include "tests/sim/queue_workload.h"
#include "tests/sim/reminder_workload.h"
#include "tests/sim/tier_workload.h"
#include "tests/sim/workload.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kLookEveryUs = 20'000'000;  // at most
constexpr int64_t kStartsEveryUs = 200'000;
constexpr int64_t kMostAstrayMs =
    7'500'000;  // two wall clocks by an hour each, and what they drift

std::string knobs_of(const broker::BrokerConfig& config) {
  std::string out = "bytes: ";
  auto add = [&](const char* name, uint64_t value) {
    out += std::string(name) + "=" + std::to_string(value) + " ";
  };
  add("journal-file", config.store.journal_file_bytes);
  add("segment", config.store.segment_bytes);
  add("tail-cache", config.store.tail_cache_bytes);
  add("round", config.store.round_bytes);
  add("window", config.replication_window_bytes);
  if (config.own_lifetimes.values.retention_bytes >= 0)
    add("retention", static_cast<uint64_t>(config.own_lifetimes.values.retention_bytes));
  if (config.balance.is_enabled)
    add("balance-delay-ms", static_cast<uint64_t>(config.balance.delay_ms));
  add("replace-after-ms", static_cast<uint64_t>(config.replace_after_ms));
  add("retention-ms", static_cast<uint64_t>(config.own_lifetimes.values.retention_ms));
  add("append", config.replication_append_bytes);
  add("settled", config.settled_append_bytes);
  add("uncommitted", config.uncommitted_bytes_group);
  add("deferred", config.max_deferred_bytes);
  return out + "pending-fetches=" + std::to_string(config.max_pending_fetches);
}

class Life {
 public:
  Life(const Plan& plan, SimulateOptions options)
      : plan_(plan),
        options_(options),
        dice_(plan.seed + 1),
        cluster_(dice_.next(), options_of(plan, bucket_)) {
    if (bucket_) backups_.emplace(cluster_, *bucket_, Workload::kTopic);
    cluster_.set_trace(options.trace);
  }

  Outcome run() {
    come_to_life();
    if (is_well()) use_and_abuse();
    if (is_well() && plan_.drawn.empty()) {
      cluster_.expect_undisturbed(Workload::kTopic,
                                  !workload_->has_operated() && !plan_.config.balance.is_enabled);
    }
    if (is_well()) cluster_.go_on_with_a_core(dice_.fork());
    if (goes_on()) cluster_.heal();
    if (is_well() && workload_->has_operated()) cluster_.let_all_take_part();
    if (is_well() && kafka_) kafka_->finish();
    if (is_well() && kafka_consumers_) kafka_consumers_->finish();
    if (is_well() && bank_) bank_->finish();
    if (is_well() && keys_) keys_->finish();
    if (is_well() && queue_) queue_->finish();
    if (is_well() && jobs_) finish_jobs();
    if (is_well() && reminders_) reminders_->finish();
    if (is_well() && identities_) identities_->finish();
    if (is_well()) cluster_.expect_clients_go_on(Workload::kTopic);
    if (is_well()) cluster_.expect_group_goes_on(Workload::kTopic);
    if (is_well() && plan_.drawn.empty() && !plan_.small_broker) {
      // The queues' workloads let jobs die and expire, which health shows for up to this long.
      if (plan_.has_queue) cluster_.run_ms(condition_kind("queue-jobs-dropped").hold_ms);
      cluster_.expect_healthy();
    }
    if (is_well()) cluster_.check_health_during_cuts(Dice(plan_.seed + 9));
    if (is_well() && plan_.config.balance.is_enabled) cluster_.expect_balance();
    if (is_well()) cluster_.expect_redundancy();
    if (is_well() && backups_) backups_->create_point();
    if (is_well()) cluster_.cut_off_a_follower(dice_.fork());
    if (goes_on()) cluster_.settle_deletions();
    if (goes_on()) cluster_.read_everything();
    if (goes_on() && all_are_up()) cluster_.compare_replicas();
    if (goes_on() && all_are_up()) cluster_.compare_catalogs();
    if (is_well() && all_are_up()) workload_->access().check();
    if (is_well() && all_are_up()) workload_->configs().check();
    if (is_well() && all_are_up())
      cluster_.expect_explained_deletions(tiers_ ? tiers_->explained_starts()
                                                 : std::map<GroupId, Offset>());
    if (is_well() && all_are_up()) cluster_.expect_space_freed();
    cluster_.judge();
    if (is_well() && backups_) backups_->restore_all(plan_.seed + 7);
    return outcome();
  }

 private:
  static SimCluster::Options options_of(const Plan& plan, std::shared_ptr<SimBucket> bucket = {}) {
    SimCluster::Options options;
    options.bucket = std::move(bucket);
    options.brokers = plan.brokers;
    options.racks = plan.racks;
    options.config = plan.config;
    if (plan.small_broker) options.budgets[plan.small_broker->number] = plan.small_broker->budget;
    options.clocks_drift =
        std::find(plan.drawn.begin(), plan.drawn.end(), Fault::kClock) != plan.drawn.end();
    return options;
  }
  bool is_well() const { return cluster_.violations().empty(); }
  bool all_are_up() {
    const auto& brokers = cluster_.brokers();
    return std::all_of(brokers.begin(), brokers.end(), [](auto& one) { return one->is_up(); });
  }
  // Whoever did not come to life has nothing to be judged.
  bool goes_on() const { return is_well() || (options_.judges_all && workload_); }

  void come_to_life() {
    cluster_.come_to_life();
    if (is_well()) cluster_.create_topic(Workload::kTopic, {plan_.partitions, plan_.replication});
    cluster_.note("alive: " + std::to_string(plan_.brokers) + " brokers, " +
                  std::to_string(plan_.clients) + " clients, " + std::to_string(plan_.members) +
                  " in a group, " + std::to_string(plan_.partitions) + " partitions of " +
                  std::to_string(plan_.replication) + " replicas");
    if (is_well() && plan_.has_bank)
      bank_.emplace(cluster_, plan_.seed + 4, plan_.replication, 500);
    if (is_well() && plan_.has_queue)
      queue_.emplace(cluster_, plan_.seed + 6, plan_.replication, 1000);
    if (is_well() && plan_.has_queue)
      jobs_.emplace(cluster_, plan_.seed + 10, plan_.replication, 1500);
    if (is_well() && plan_.has_queue)
      reminders_.emplace(cluster_, plan_.seed + 12, plan_.replication, 1500);
    if (is_well() && plan_.has_queue)
      identities_.emplace(cluster_, plan_.seed + 14, plan_.replication, 700);
    if (is_well() && plan_.has_keys)
      keys_.emplace(cluster_, plan_.seed + 13,
                    KeyWorkload::Options{static_cast<KeyWorkload::Cleanup>(plan_.seed % 3),
                                         plan_.replication, 500, !options_of(plan_).clocks_drift});
    if (is_well() && plan_.is_tiered) tiers_.emplace(cluster_, *bucket_, plan_.seed + 8);
    cluster_.note(knobs_of(plan_.config));
    if (const auto& small = plan_.small_broker) {
      cluster_.note("broker" + std::to_string(small->number) + " is small: budget=" +
                    std::to_string(small->budget) + " disk=" + std::to_string(small->disk_room));
      if (small->disk_room != 0)
        cluster_.broker(small->number)
            .disk()
            .leave_free(plan_.config.store.reserve_bytes + small->disk_room);
    }
  }

  void use_and_abuse() {
    workload_.emplace(cluster_, plan_);
    cluster_.watch().watch_promises([this](const Promise& promise) {
      if (is_due(promise.where)) cluster_.check_durable(promise);
    });
    cluster_.supervise(Dice(plan_.seed + 2), [looking = looking_] { return *looking; });
    if (plan_.brokers >= 3) cluster_.expect_true_time();
    if (bucket_) bucket_->fault_percent = 3;
    std::optional<LocationFaults> locations;
    if (bucket_ && !plan_.drawn.empty())
      locations.emplace(cluster_, *bucket_).repeat(Dice(plan_.seed + 11));
    injector_.begin(plan_.strikes);
    schedule_look();
    // Whose wall clock jumps takes records early or late.
    const int64_t astray_ms = options_of(plan_).clocks_drift ? kMostAstrayMs : 0;
    const int64_t youngest_ms = plan_.config.own_lifetimes.values.retention_ms - astray_ms;
    if (youngest_ms > 0 && plan_.config.own_lifetimes.values.retention_bytes < 0) {
      cluster_.history().youngest_to_go_ms = youngest_ms;
      schedule_look_at_starts();
    }
    if (plan_.has_kafka_clients) {
      kafka_.emplace(cluster_, plan_.seed + 3, Workload::kTopic, plan_.partitions);
      kafka_consumers_.emplace(cluster_, plan_.seed + 5, Workload::kTopic, plan_.partitions);
    }
    workload_->run();
    if (kafka_) kafka_->stop_producing();
    injector_.end();
    if (tiers_) tiers_->finish();
    effects_ = count_effects(cluster_);
    *looking_ = false;
  }

  // Healing leaves a wrong clock as it is. Fewer than three brokers cannot outvote it, so they
  // cannot know that a scheduled job is due until it is set.
  void finish_jobs() {
    for (const auto& broker : cluster_.brokers()) {
      if (plan_.brokers >= 3 || !broker->is_up()) continue;
      const int64_t error_ms = broker->clock().wall_ms() - SimClock(cluster_.schedule()).wall_ms();
      broker->set_wall_offset(broker->clock().wall_offset_ms - error_ms);
    }
    jobs_->finish();
  }

  // Bugs are likely where a leadership or a process has just begun.
  bool is_due(const wire::TopicPartition& where) {
    uint64_t begun = cluster_.watch().leaderships();
    for (const auto& broker : cluster_.brokers()) begun += broker->starts();
    bool has_begun = std::exchange(begun_, begun) != begun;
    bool is_due = std::exchange(is_promise_due_, false) || has_begun;
    return is_due || cluster_.is_listener_ahead(where);
  }

  void schedule_look() {
    cluster_.schedule().after_us(dice_.between(0, kLookEveryUs), [this, looking = looking_] {
      if (!*looking) return;
      is_promise_due_ = true;
      cluster_.watch().sample_votes([this](const VoteSeen& seen) { cluster_.check_vote(seen); });
      cluster_.look_at_brokers();
      schedule_look();
    });
  }

  // To the end: a log may lose its beginning while it is healed.
  void schedule_look_at_starts() {
    cluster_.schedule().after_us(kStartsEveryUs, [this] {
      cluster_.look_at_starts();
      schedule_look_at_starts();
    });
  }

  Outcome outcome() {
    Outcome out;
    out.violations = cluster_.violations();
    for (const Sent& sent : cluster_.history().sent) {
      ++out.sent;
      if (sent.outcome == Sent::Outcome::kAcked) ++out.acked;
      if (sent.outcome == Sent::Outcome::kFailed) ++out.failed;
    }
    for (Fault fault : plan_.drawn) out.faults[fault] = 0;
    for (const auto& [fault, count] : injector_.counts()) out.faults[fault] = count;
    out.strikes = injector_.count();
    out.effects = effects_;
    out.promises_checked = cluster_.figures().promises_checked;
    out.votes_checked = cluster_.figures().votes_checked;
    out.replicas_compared = cluster_.figures().replicas_compared;
    out.entries_compared = cluster_.figures().entries_compared;
    out.deletions_checked = cluster_.figures().deletions_checked;
    out.followers_cut_off = cluster_.figures().followers_cut_off;
    out.undisturbed = cluster_.figures().undisturbed;
    out.full_disks_not_started_on = cluster_.figures().full_disks_not_started_on;
    out.catalogs_compared = cluster_.catalogs().compared();
    out.resources_checked = cluster_.figures().resources_checked;
    out.admissions_checked = cluster_.watch().registry().notes();
    out.repeats_checked = cluster_.watch().acknowledged().repeats();
    out.fetches_checked = cluster_.watch().acknowledged().fetches();
    out.marks_checked = cluster_.watch().told().count();
    out.votes_seen = cluster_.watch().votes();
    out.ends_seen = cluster_.history().ends.size();
    for (const auto& [where, trims] : cluster_.history().trims) out.trims_seen += trims.size();
    for (const auto& client : cluster_.clients()) out.records_read += client->records_read();
    for (const GroupCommit& commit : cluster_.group().commits) {
      out.commits_seen += commit.outcome == GroupCommit::Outcome::kTaken;
    }
    out.kafka_checked = kafka_ ? std::min(kafka_->checked(), kafka_consumers_->checked()) : 0;
    out.operations = operations_of(cluster_);
    out.virtual_ms = cluster_.schedule().now().us / 1000;
    out.fingerprint = cluster_.fingerprint();
    return out;
  }

  const Plan plan_;
  const SimulateOptions options_;
  Dice dice_;
  std::shared_ptr<SimBucket> bucket_ =
      plan_.config.archive.url.empty() ? nullptr : std::make_shared<SimBucket>();
  SimCluster cluster_;
  std::optional<BackupChecker> backups_;
  Injector injector_{cluster_, plan_.drawn};
  EffectCounts effects_;
  std::optional<Workload> workload_;
  std::optional<KafkaWorkload> kafka_;
  std::optional<KafkaConsumers> kafka_consumers_;
  std::optional<BankWorkload> bank_;
  std::optional<KeyWorkload> keys_;
  std::optional<QueueWorkload> queue_;
  std::optional<JobWorkload> jobs_;
  std::optional<ReminderWorkload> reminders_;
  std::optional<IdentityWorkload> identities_;
  std::optional<TierWorkload> tiers_;
  std::shared_ptr<bool> looking_ = std::make_shared<bool>(true);
  bool is_promise_due_ = false;  ///< the next one is looked at
  uint64_t begun_ = 0;           ///< leaderships and processes, when one was looked at
};

}  // namespace

Outcome simulate(const Plan& plan, SimulateOptions options) { return Life(plan, options).run(); }

}  // namespace strandlog::sim
