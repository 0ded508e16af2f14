#include "tests/sim/queue_workload.h"

#include <algorithm>

namespace strandlog::sim {
namespace {

constexpr const char* kQueue = "work";
constexpr const char* kTrimmedJobs = "jobs";
constexpr const char* kCompactedJobs = "jobs-compacted";
constexpr const char* kExpiringJobs = "jobs-expiring";
constexpr const char* kDeadJobs = "jobs-dead";
constexpr int32_t kJobDeliveries = 4;
constexpr uint32_t kFirstQueueClient = 3000;
constexpr int64_t kQueueRecoveryMs = 180'000;

}  // namespace

QueueWorkload::QueueWorkload(SimCluster& cluster, uint64_t seed, uint32_t replication,
                             int64_t pause_ms)
    : cluster_(cluster), dice_(seed), pause_ms_(pause_ms), has_kafka_rules_(seed % 2 == 1) {
  const std::map<std::string, std::string> kept = {{"retention.ms", "-1"},
                                                   {"retention.bytes", "-1"}};
  for (const client::TopicSpec& topic : std::vector<client::TopicSpec>{
           {kTrimmedJobs, 2, replication, kept},
           {kCompactedJobs,
            1,
            replication,
            {{"cleanup.policy", "compact"},
             {"segment.ms", "2000"},
             {"min.cleanable.dirty.ratio", "0.3"}}},
           {kExpiringJobs, 1, replication, {{"retention.ms", "3000"}, {"segment.ms", "1000"}}},
           {kDeadJobs, 1, replication, kept}}) {
    if (const auto created = cluster_.admin().create_topic(topic); !created.ok())
      cluster_.violated("creating " + topic.name + " failed: " + created.error().text);
  }
  const auto created = cluster_.admin().create_queue(
      {kQueue,
       {kTrimmedJobs, kCompactedJobs, kExpiringJobs},
       {{wire::kQueueReset, dice_.percent(50) ? "earliest" : "latest"},
        {wire::kQueueIsolation, "read_committed"},
        {wire::kQueueKeyOrder, "true"},
        {wire::kQueueLockMs, "2000"},
        {wire::kQueueCountsFailures, has_kafka_rules_ ? "false" : "true"},
        {wire::kQueueAcceptsLate, has_kafka_rules_ ? "false" : "true"},
        {wire::kQueueHoldsRetention, "false"},
        {wire::kQueueDeliveryLimit, std::to_string(kJobDeliveries)},
        {wire::kQueueRetryDelays, "0,300,1500"},
        {wire::kDeadLetterTopic, kDeadJobs},
        {wire::kDeadLetterCopies, "true"}}});
  if (!created.ok()) cluster_.violated("creating the queue failed: " + created.error().text);
  start(&QueueWorkload::produce);
  start(&QueueWorkload::trim);
  start(&QueueWorkload::read_letters);
  for (int i = 0; i < 3; ++i) start(&QueueWorkload::work);
}

QueueWorkload::~QueueWorkload() {
  is_stopping_ = is_over_ = true;
  processes_.clear();
}

ClientProcess& QueueWorkload::start(void (QueueWorkload::*program)(ClientProcess&)) {
  processes_
      .emplace_back(cluster_, dice_.fork(),
                    kFirstQueueClient + static_cast<uint32_t>(processes_.size()))
      .start(std::bind_front(program, this));
  return processes_.back();
}

// It ends after a successful start, so no transaction stays open.
void QueueWorkload::produce(ClientProcess& process) {
  client::ProducerConfig config{.transactional_id = "jobs"};
  config.max_block = config.delivery_timeout = config.transaction_timeout =
      client::milliseconds(8000);
  while (!is_over_) {
    config.compression = dice_.percent(50) ? client::Compression::kLz4 : client::Compression::kNone;
    auto producer = process.client.producer(config).value();
    const bool is_ready = producer.init_transactions().ok();
    if (is_ready && is_stopping_) return;
    do {
      process.runtime->pause(dice_.between(1, 2 * pause_ms_));
    } while (is_ready && !is_stopping_ && transact(producer));
  }
}

bool QueueWorkload::transact(client::Producer& producer) {
  if (!producer.begin_transaction().ok()) return false;
  const bool aborts = dice_.percent(15);
  std::vector<Fate*> kept;
  for (int64_t left = dice_.between(1, 16); left > 0; --left) {
    const std::string number = std::to_string(fates_.size());
    const std::string topic =
        dice_.pick<std::string>({kTrimmedJobs, kTrimmedJobs, kCompactedJobs, kExpiringJobs});
    const bool has_own_key = topic == kCompactedJobs && dice_.percent(50);
    fates_.push_back({aborts, dice_.percent(8)});
    if (topic == kTrimmedJobs || has_own_key) kept.push_back(&fates_.back());
    const std::string key = has_own_key ? number : "k" + std::to_string(dice_.below(12));
    if (!producer.send({topic, {}, key, number, {}, {}}).ok()) return false;
  }
  if (aborts)
    return producer.flush(client::milliseconds(2000)).ok() && producer.abort_transaction().ok();
  if (!producer.commit_transaction().ok()) return false;
  for (Fate* fate : kept) fate->must_end = true;
  return true;
}

void QueueWorkload::trim(ClientProcess& process) {
  for (; !is_over_; process.runtime->pause(5000)) {
    auto queue = process.client.admin().describe_queue(kQueue);
    const client::TopicPartition where{kTrimmedJobs, static_cast<int32_t>(dice_.below(2))};
    if (queue.ok())
      (void)process.client.admin().trim({{where, queue->partitions[where].start}}).ok();
  }
}

void QueueWorkload::work(ClientProcess& process) {
  for (; !is_over_; process.runtime->pause(200)) {
    auto queue = process.client.queue_consumer(kQueue);
    while (queue.ok() && !is_over_) {
      const Time asked = cluster_.schedule().now();
      const auto jobs = queue->poll(1 + dice_.below(8), client::milliseconds(1000));
      if (!jobs.ok()) break;
      for (const client::Job& job : *jobs) check(job, asked);
      if (!jobs->empty() && dice_.percent(1)) break;
      process.runtime->pause(dice_.percent(1) ? 2500 : dice_.between(0, 100));
      if (dice_.percent(5)) {
        for (const client::Job& job : *jobs) queue->renew(job);
        (void)queue->commit();
      }
      handle(*queue, *jobs);
    }
  }
}

void QueueWorkload::handle(client::QueueConsumer& queue, const std::vector<client::Job>& jobs) {
  std::map<std::pair<client::TopicPartition, int64_t>, Fate*> ended, released;
  for (const client::Job& job : jobs) {
    Fate& fate = fate_of(job);
    if (dice_.percent(2)) continue;  // its lock expires
    if (dice_.percent(fate.is_poison ? 85 : 10)) {
      job.offset % 2 == 0 ? queue.release(job)
                          : queue.release_after(job, client::milliseconds(700));
      released[{job.where, job.offset}] = &fate;
      continue;
    }
    fate.was_accepted = !fate.is_poison;
    fate.is_poison ? queue.reject(job) : queue.accept(job);
    ended[{job.where, job.offset}] = &fate;
  }
  for (const auto& failed : queue.commit()) {
    ended.erase({failed.where, failed.offset});
    released.erase({failed.where, failed.offset});
  }
  for (const auto& [place, fate] : released) ++fate->releases;
  for (const auto& [place, fate] : ended) fate->confirmed = cluster_.schedule().now();
  confirmed_ += ended.size();
}

void QueueWorkload::check(const client::Job& job, Time asked) {
  const Fate& fate = fate_of(job);
  const Time now = cluster_.schedule().now();
  const std::string name = "job " + job.where.topic + "/" + std::to_string(job.where.partition) +
                           "@" + std::to_string(job.offset);
  if (fate.confirmed && *fate.confirmed <= asked)
    cluster_.violated("I41: " + name + " has returned after its confirmed end");
  if (fate.is_aborted) cluster_.violated("I42: " + name + " was aborted, and is delivered");
  if (fate.releases >= kJobDeliveries || (has_kafka_rules_ && job.deliveries > kJobDeliveries))
    cluster_.violated("I42: " + name + " exceeds the limit");
  std::map<int64_t, Time>& of_key = received_[{job.where, *job.key}];
  if (std::any_of(of_key.upper_bound(job.offset), of_key.end(),
                  [&](const auto& later) { return later.second <= asked; }))
    cluster_.violated("I43: " + name + " comes after a later job of its key");
  of_key.try_emplace(job.offset, now);
}

void QueueWorkload::read_letters(ClientProcess& process) {
  auto consumer = process.client.consumer({}).value();
  while (!is_over_ && !consumer.assign({{{kDeadJobs, 0}, client::Position::at(0)}}).ok())
    process.runtime->pause(200);
  while (!is_over_) {
    const auto polled = consumer.poll(500, client::milliseconds(5000));
    if (!polled.ok()) return;
    for (const client::ConsumedRecord& letter : polled->records) {
      if (!letter.value) continue;  // compaction has removed its record
      Fate& fate = fate_of(letter);
      fate.has_letter = true;
      ++dead_letters_;
    }
  }
}

void QueueWorkload::finish() {
  is_stopping_ = true;
  const Time deadline = cluster_.schedule().now().plus_ms(kQueueRecoveryMs);
  std::string left = "its producer has not ended";
  for (; !left.empty() && cluster_.schedule().now() < deadline; cluster_.run_ms(1000)) {
    if (!processes_.front().has_ended) continue;
    const auto queue = cluster_.admin().describe_queue(kQueue);
    left = queue.ok() ? std::to_string(queue->total.unfinished()) + " jobs, " +
                            std::to_string(queue->total.dying) + " dying"
                      : queue.error().text;
    if (queue.ok() && queue->total.unfinished() == 0) left.clear();
  }
  if (!left.empty()) cluster_.violated("I24: the queue is not empty after healing: " + left);
  const auto is_lost = [](const Fate& fate) {
    return fate.must_end && !fate.was_accepted && !fate.has_letter;
  };
  if (left.empty() &&
      !cluster_.wait_for(30'000, [&] { return std::ranges::none_of(fates_, is_lost); })) {
    cluster_.violated("I42: job " +
                      std::to_string(std::ranges::find_if(fates_, is_lost) - fates_.begin()) +
                      " is neither accepted nor dead");
  }
  is_over_ = true;
  processes_.clear();
}

}  // namespace strandlog::sim
