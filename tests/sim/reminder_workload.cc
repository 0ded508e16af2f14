#include "tests/sim/reminder_workload.h"

#include <algorithm>
#include <set>

namespace strandlog::sim {
namespace {

constexpr uint32_t kFirstReminderClient = 3200;
constexpr int64_t kReminderRecoveryMs = 300'000;
constexpr int64_t kDistantReminderMs = 99'999'999'999'999;

}  // namespace

ReminderWorkload::ReminderWorkload(SimCluster& cluster, uint64_t seed, uint32_t replication,
                                   int64_t pause_ms,
                                   std::map<std::string, std::string> topic_configs)
    : cluster_(cluster), dice_(seed), pause_ms_(pause_ms) {
  topic_configs.insert({{"retention.ms", "-1"}, {"retention.bytes", "-1"}});
  if (const auto created = cluster_.admin().create_topic({kName, 1, replication, topic_configs});
      !created.ok())
    cluster_.violated("creating the reminders' topic failed: " + created.error().text);
  const auto created = cluster_.admin().create_queue({kName,
                                                      {kName},
                                                      {{wire::kQueueKeyOrder, "true"},
                                                       {wire::kQueueLockMs, "2000"},
                                                       {wire::kQueueDeliveryLimit, "1000"},
                                                       {wire::kQueueRetryDelays, "100"},
                                                       {wire::kQueueReset, "earliest"}}});
  if (!created.ok())
    cluster_.violated("creating the reminders' queue failed: " + created.error().text);
  processes_.emplace_back(cluster_, dice_.fork(), kFirstReminderClient)
      .start(std::bind_front(&ReminderWorkload::produce, this));
  processes_.emplace_back(cluster_, dice_.fork(), kFirstReminderClient + 1)
      .start(std::bind_front(&ReminderWorkload::work, this));
}

ReminderWorkload::~ReminderWorkload() {
  is_stopping_ = is_over_ = true;
  processes_.clear();
}

void ReminderWorkload::produce(ClientProcess& process) {
  client::ProducerConfig config;
  config.max_block = config.delivery_timeout = client::milliseconds(8000);
  auto producer = process.client.producer(config).value();
  std::set<std::string> distant_keys;
  for (; !is_stopping_; process.runtime->pause(dice_.between(1, 2 * pause_ms_))) {
    for (int64_t left = dice_.between(1, 8); left > 0; --left) {
      const size_t number = fates_.size();
      Fate& fate =
          fates_.emplace_back(Fate{std::to_string(number / 5 + dice_.below(10)), dice_.percent(3)});
      if (fate.is_distant) distant_keys.insert(fate.key);
      fate.may_wait_forever = distant_keys.contains(fate.key);
      client::Record record{kName, {}, fate.key, std::to_string(number), {}, {}};
      if (fate.is_distant || dice_.percent(50)) {
        const int64_t due_ms = fate.is_distant
                                   ? kDistantReminderMs
                                   : process.runtime->wall_ms() + dice_.between(-1000, 20'000);
        record.headers.push_back({client::kNotBeforeHeader, std::to_string(due_ms)});
      }
      const auto note_offset = [&fate](const auto& stored) {
        if (stored.ok()) fate.offset = stored->offset;
      };
      if (!producer.send(std::move(record), note_offset).ok()) break;
    }
    (void)producer.flush(client::milliseconds(10'000)).ok();
  }
}

void ReminderWorkload::check(const client::Job& job, Time asked) {
  Fate& fate = fates_.at(std::stoul(job.value.value_or("")));
  const std::string name = "reminder " + std::to_string(job.offset);
  if (fate.is_distant) cluster_.violated("I57: " + name + " is delivered before its time");
  if (fate.confirmed && *fate.confirmed <= asked)
    cluster_.violated("I57: " + name + " has returned after its confirmed end");
  if (std::ranges::any_of(fates_, [&](const Fate& other) {
        return other.offset.value_or(job.offset) < job.offset && !other.was_delivered &&
               other.key == fate.key;
      }))
    cluster_.violated("I57: " + name + " has overtaken a job of its key");
}

void ReminderWorkload::work(ClientProcess& process) {
  for (; !is_over_; process.runtime->pause(200)) {
    auto queue = process.client.queue_consumer(kName);
    while (queue.ok() && !is_over_) {
      const Time asked = cluster_.schedule().now();
      const auto jobs = queue->poll(8, client::milliseconds(1000));
      if (!jobs.ok()) break;
      std::map<int64_t, Fate*> accepted;
      for (const client::Job& job : *jobs) {
        check(job, asked);
        queue->accept(job);
        accepted[job.offset] = &fates_.at(std::stoul(job.value.value_or("")));
      }
      for (const auto& [offset, fate] : accepted) fate->was_delivered = true;
      for (const auto& failed : queue->commit()) accepted.erase(failed.offset);
      for (const auto& [offset, fate] : accepted) fate->confirmed = cluster_.schedule().now();
      accepted_ += accepted.size();
    }
  }
}

void ReminderWorkload::finish() {
  is_stopping_ = true;
  const auto is_missing = [](const Fate& fate) {
    return fate.offset && !fate.may_wait_forever && !fate.was_delivered;
  };
  const bool has_run_all = cluster_.wait_for(kReminderRecoveryMs, [&] {
    return processes_.front().has_ended && std::ranges::none_of(fates_, is_missing);
  });
  if (!has_run_all) {
    const auto missing = std::ranges::find_if(fates_, is_missing);
    cluster_.violated("I57: " + (missing == fates_.end()
                                     ? "the producer does not end"
                                     : "reminder " + std::to_string(missing->offset.value_or(0)) +
                                           " does not run"));
  }
  is_over_ = true;
  processes_.clear();
}

}  // namespace strandlog::sim
