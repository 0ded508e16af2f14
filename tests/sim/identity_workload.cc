#include "tests/sim/identity_workload.h"

#include <algorithm>

#include "strandlog/keys.h"

namespace strandlog::sim {
namespace {

constexpr const char* kAlerts = "alerts";  // the queue and its topic
constexpr uint32_t kFirstAlertClient = 3500;
constexpr uint64_t kAlertKeys = 24;
constexpr int64_t kAlertRecoveryMs = 300'000;

}  // namespace

IdentityWorkload::IdentityWorkload(SimCluster& cluster, uint64_t seed, uint32_t replication,
                                   int64_t pause_ms)
    : cluster_(cluster), dice_(seed), pause_ms_(pause_ms) {
  client::AdminCore admin = cluster_.admin();
  const auto topic = admin.create_topic(
      {kAlerts, 2, replication, {{"retention.ms", "-1"}, {"retention.bytes", "-1"}}});
  const auto queue =
      admin.create_queue({kAlerts,
                          {kAlerts},
                          {{wire::kQueueReplacesByKey, "true"},
                           {wire::kQueuePriorities, seed % 3 != 0 ? "true" : "false"},
                           {wire::kQueueKeyOrder, seed % 2 == 0 ? "true" : "false"},
                           {wire::kQueueDeliveryLimit, "1000"},
                           {wire::kQueueLockMs, "2000"},
                           {wire::kQueueRetryDelays, "100,1500"}}});
  if (!topic.ok() || !queue.ok())
    cluster_.violated("creating the queue failed: " +
                      (topic.ok() ? queue.error() : topic.error()).text);
  for (const auto program : {&IdentityWorkload::produce, &IdentityWorkload::operate,
                             &IdentityWorkload::work, &IdentityWorkload::work}) {
    processes_
        .emplace_back(cluster_, dice_.fork(),
                      kFirstAlertClient + static_cast<uint32_t>(processes_.size()))
        .start(std::bind_front(program, this));
  }
}

IdentityWorkload::~IdentityWorkload() {
  is_stopping_ = is_over_ = true;
  processes_.clear();
}

std::vector<size_t> IdentityWorkload::send_some(ClientProcess& process,
                                                client::Producer& producer) {
  std::vector<size_t> numbers;
  for (int64_t left = dice_.between(1, dice_.percent(10) ? 40 : 4); left > 0; --left) {
    const size_t number = numbers.emplace_back(fates_.size());
    Fate& fate =
        fates_.emplace_back(Fate{std::to_string(dice_.below(kAlertKeys)), dice_.percent(15)});
    client::Record record{kAlerts, {}, fate.key};
    if (dice_.percent(80)) record.value = std::to_string(number);
    record.headers.push_back(
        {client::kPriorityHeader, std::to_string(dice_.below(wire::kPriorities))});
    const int64_t due_ms =
        fate.is_distant ? 99'999'999'999'999 : process.runtime->wall_ms() + dice_.between(1, 3000);
    if (fate.is_distant || dice_.percent(30))
      record.headers.push_back({client::kNotBeforeHeader, std::to_string(due_ms)});
    const auto sent = producer.send(std::move(record), [this, number](const auto& result) {
      if (result.ok()) fates_[number].position = {{kAlerts, result->partition}, result->offset};
    });
    if (!sent.ok()) break;
  }
  (void)producer.flush(client::milliseconds(10'000)).ok();
  return numbers;
}

void IdentityWorkload::note_stored(const std::vector<size_t>& numbers) {
  for (const size_t number : numbers) {
    const Fate& fate = fates_[number];
    if (fate.position) stored_[fate.key][fate.position->offset] = cluster_.schedule().now();
  }
}

// It ends after a successful start, so no transaction stays open.
void IdentityWorkload::produce(ClientProcess& process) {
  client::ProducerConfig config;
  config.max_block = config.delivery_timeout = config.transaction_timeout =
      client::milliseconds(8000);
  auto plain = process.client.producer(config).value();
  config.transactional_id = kAlerts;
  for (;; process.runtime->pause(200)) {
    auto producer = process.client.producer(config).value();
    bool is_usable = producer.init_transactions().ok();
    if ((is_usable && is_stopping_) || is_over_) return;
    while (is_usable && !is_stopping_) {
      process.runtime->pause(dice_.between(1, 2 * pause_ms_));
      if (dice_.percent(70)) {
        note_stored(send_some(process, plain));
        continue;
      }
      if (!producer.begin_transaction().ok()) break;
      const std::vector<size_t> numbers = send_some(process, producer);
      process.runtime->pause(dice_.between(1, 1000));
      const bool aborts = dice_.percent(40);
      for (const size_t number : numbers) fates_[number].is_aborted = aborts;
      is_usable = (aborts ? producer.abort_transaction() : producer.commit_transaction()).ok();
      if (is_usable && !aborts) note_stored(numbers);
    }
  }
}

void IdentityWorkload::operate(ClientProcess& process) {
  for (; !is_stopping_; process.runtime->pause(dice_.between(1, 2 * pause_ms_))) {
    if (fates_.empty()) continue;
    Fate& fate = fates_[fates_.size() - 1 - dice_.below(std::min<size_t>(fates_.size(), 20))];
    if (!fate.position) continue;
    if (dice_.percent(50)) {
      fate.may_be_cancelled = true;
      if (process.client.admin().cancel_job(kAlerts, *fate.position).ok() && !fate.cancelled)
        fate.cancelled = cluster_.schedule().now();
    } else {
      fate.may_be_made_due = true;
      fate.is_made_due |= process.client.admin().make_job_due(kAlerts, *fate.position).ok();
    }
  }
}

void IdentityWorkload::check(const client::Job& job, Time asked) {
  const std::string name =
      "I75: job " + std::to_string(job.where.partition) + "@" + std::to_string(job.offset);
  if (!job.value) return cluster_.violated(name + " is a tombstone");
  const Fate& fate = fates_.at(std::stoul(*job.value));
  if (fate.is_aborted) cluster_.violated(name + " is aborted");
  if (fate.is_distant && !fate.may_be_made_due)
    cluster_.violated(name + " has come before its time");
  if (fate.cancelled && *fate.cancelled < asked)
    cluster_.violated(name + " has come after its cancellation");
  const std::map<int64_t, Time>& stored = stored_[fate.key];
  if (std::any_of(stored.upper_bound(job.offset), stored.end(),
                  [asked](const auto& later) { return later.second < asked; }))
    cluster_.violated(name + " has come after its replacement");
}

// A consumer can keep the jobs of a late response for its next poll, so each polls only once.
void IdentityWorkload::work(ClientProcess& process) {
  for (; !is_over_; process.runtime->pause(dice_.between(1, dice_.percent(5) ? 5000 : 300))) {
    const Time asked = cluster_.schedule().now();
    auto queue = process.client.queue_consumer(kAlerts);
    if (!queue.ok()) continue;
    const auto jobs = queue->poll(1 + dice_.below(4), client::milliseconds(1000));
    if (!jobs.ok() || jobs->empty()) continue;
    for (const client::Job& job : *jobs) check(job, asked);
    process.runtime->pause(dice_.between(1, 400));
    for (const client::Job& job : *jobs) {
      if (dice_.percent(20)) {
        queue->release(job);
      } else if (dice_.percent(15)) {
        queue->postpone(job, client::milliseconds(dice_.between(0, 2000)));
      } else if (job.value) {
        fates_.at(std::stoul(*job.value)).was_accepted = true;
        ++accepted_;
        queue->accept(job);
      }
    }
    (void)queue->commit().empty();
  }
}

std::string IdentityWorkload::find_unfinished(client::Client& client) {
  uint64_t fewest = 0, most = 0;
  auto keys = client.key_reader().value();
  for (uint64_t key = 0; key < kAlertKeys; ++key) {
    const auto last = keys.get(kAlerts, std::to_string(key));
    if (!last.ok()) return last.error().text;
    if (!*last) continue;
    const Fate& fate = fates_.at(std::stoul((*last)->value.value()));
    if (fate.cancelled || fate.was_accepted) continue;
    const bool is_due = !fate.is_distant || fate.is_made_due;
    if (is_due && !fate.may_be_cancelled) return "the last job of key " + fate.key + " has not run";
    most += is_due ? 0 : 1;
    fewest += is_due || fate.may_be_cancelled || fate.may_be_made_due ? 0 : 1;
  }
  const auto queue = client.admin().describe_queue(kAlerts);
  if (!queue.ok()) return queue.error().text;
  const uint64_t left = queue->total.unfinished();
  if (fewest <= left && left <= most) return "";
  return std::to_string(left) + " jobs are left, and not " + std::to_string(fewest) + " to " +
         std::to_string(most);
}

void IdentityWorkload::finish() {
  is_stopping_ = true;
  cluster_.wait_for(kAlertRecoveryMs, [this] {
    return processes_.front().has_ended && std::next(processes_.begin())->has_ended;
  });
  std::string wrong = "the brokers do not respond";
  ClientProcess& judge = processes_.emplace_back(cluster_, dice_.fork(), kFirstAlertClient + 9);
  judge.start([&](ClientProcess& process) {
    while (!is_over_ && !(wrong = find_unfinished(process.client)).empty())
      process.runtime->pause(1000);
  });
  cluster_.wait_for(kAlertRecoveryMs, [&] { return judge.has_ended; });
  if (!wrong.empty()) cluster_.violated("I75: after healing, " + wrong);
  is_over_ = true;
  processes_.clear();
}

}  // namespace strandlog::sim
