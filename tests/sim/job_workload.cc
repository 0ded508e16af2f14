#include "tests/sim/job_workload.h"

#include <algorithm>

namespace strandlog::sim {
namespace {

constexpr uint32_t kFirstJobClient = 3100;
constexpr int64_t kJobLockMs = 2000;
constexpr int64_t kJobRecoveryMs = 300'000;
constexpr int64_t kDistantJobMs = 99'999'999'999'999;
// Each keeps a worker from other jobs for several lock timeouts.
constexpr size_t kMaxCrashingJobs = 3;

}  // namespace

JobWorkload::JobWorkload(SimCluster& cluster, uint64_t seed, uint32_t replication, int64_t pause_ms)
    : cluster_(cluster), dice_(seed), pause_ms_(pause_ms) {
  for (const client::TopicSpec& topic : std::vector<client::TopicSpec>{
           {kKeptTopic, 2, replication, {{"retention.ms", "-1"}, {"retention.bytes", "-1"}}},
           {kExpiringTopic,
            1,
            replication,
            {{"retention.ms", "2000"}, {"retention.bytes", "-1"}, {"segment.ms", "1000"}}}}) {
    if (const auto created = cluster_.admin().create_topic(topic); !created.ok())
      cluster_.violated("creating " + topic.name + " failed: " + created.error().text);
  }
  const auto created = cluster_.admin().create_queue(
      {kQueue,
       {kKeptTopic, kExpiringTopic},
       {{wire::kQueueLockMs, std::to_string(kJobLockMs)}, {wire::kQueueRetryDelays, "100,500"}}});
  if (!created.ok()) cluster_.violated("creating the queue failed: " + created.error().text);
  for (const auto program : {&JobWorkload::produce, &JobWorkload::work, &JobWorkload::work}) {
    processes_
        .emplace_back(cluster_, dice_.fork(),
                      kFirstJobClient + static_cast<uint32_t>(processes_.size()))
        .start(std::bind_front(program, this));
  }
}

JobWorkload::~JobWorkload() {
  is_stopping_ = is_over_ = true;
  processes_.clear();
}

void JobWorkload::produce(ClientProcess& process) {
  client::ProducerConfig config;
  config.max_block = config.delivery_timeout = client::milliseconds(8000);
  auto producer = process.client.producer(config).value();
  for (size_t crashing = 0; !is_stopping_;
       process.runtime->pause(dice_.between(1, 2 * pause_ms_))) {
    for (int64_t left = dice_.between(1, 6); left > 0; --left) {
      const size_t number = fates_.size();
      Fate& fate = fates_.emplace_back();
      client::Record record{kKeptTopic, {}, {}, std::to_string(number), {}, {}};
      int64_t due_ms = 0;
      if (dice_.percent(10)) {
        fate.kind = Fate::Kind::kDistant;
        due_ms = kDistantJobMs;
      } else if (dice_.percent(5) && crashing++ < kMaxCrashingJobs) {
        fate.kind = Fate::Kind::kCrashes;
      } else {
        if (dice_.percent(50)) record.topic = kExpiringTopic;
        if (dice_.percent(30)) due_ms = process.runtime->wall_ms() + dice_.between(1, 20'000);
      }
      if (due_ms > 0) record.headers.push_back({client::kNotBeforeHeader, std::to_string(due_ms)});
      const auto sent = producer.send(std::move(record), [this, number](const auto& result) {
        fates_[number].is_stored = result.ok();
      });
      if (!sent.ok()) break;
    }
    (void)producer.flush(client::milliseconds(10'000)).ok();
  }
}

void JobWorkload::work(ClientProcess& process) {
  for (; !is_over_; process.runtime->pause(200)) {
    auto queue = process.client.queue_consumer(kQueue);
    while (queue.ok() && !is_over_) {
      const Time asked = cluster_.schedule().now();
      const auto jobs = queue->poll(1 + dice_.below(8), client::milliseconds(1000));
      if (!jobs.ok()) break;
      // A deploy lets the worker finish its first job.
      const bool is_deployed = !jobs->empty() && dice_.percent(10);
      if (!handle(*queue, std::span(*jobs).first(is_deployed ? 1 : jobs->size()), asked)) {
        // The brokers notice some crashes at once, and others only when the locks expire.
        if (dice_.percent(50)) process.runtime->pause(kJobLockMs + 200);
        break;
      }
      if (is_deployed) break;
    }
  }
}

bool JobWorkload::handle(client::QueueConsumer& queue, std::span<const client::Job> jobs,
                         Time asked) {
  std::map<std::pair<client::TopicPartition, int64_t>, Fate*> accepted;
  bool crashes = false;
  for (const client::Job& job : jobs) {
    const size_t number = delivered_[{job.where, job.offset}] = std::stoul(*job.value);
    Fate& fate = fates_.at(number);
    if (fate.kind == Fate::Kind::kDistant)
      cluster_.violated("I50: job " + *job.value + " is delivered before its time");
    if (fate.confirmed && *fate.confirmed <= asked && !may_repeat_)
      cluster_.violated("I41: job " + *job.value + " has returned after its confirmed end");
    crashes |= fate.kind == Fate::Kind::kCrashes && !is_fixed_;
    accepted[{job.where, job.offset}] = &fate;
  }
  if (crashes) return false;
  for (const client::Job& job : jobs) queue.accept(job);
  for (const auto& [place, fate] : accepted) fate->was_accepted = true;
  for (const auto& failed : queue.commit()) accepted.erase({failed.where, failed.offset});
  for (const auto& [place, fate] : accepted) fate->confirmed = cluster_.schedule().now();
  return true;
}

void JobWorkload::stop_producing() {
  is_stopping_ = true;
  cluster_.wait_for(kJobRecoveryMs, [this] { return processes_.front().has_ended; });
}

bool JobWorkload::await_idle() {
  const Time deadline = cluster_.schedule().now().plus_ms(kJobRecoveryMs);
  std::string left;
  for (; cluster_.schedule().now() < deadline; cluster_.run_ms(1000)) {
    const auto jobs = cluster_.admin().list_jobs(kQueue, {.limit = 1000});
    left = jobs.ok() ? "" : jobs.error().text;
    for (size_t i = 0; jobs.ok() && i < jobs->size(); ++i) {
      const client::JobDescription& job = (*jobs)[i];
      if (job.state != client::JobState::kDead && job.due_ms != kDistantJobMs)
        left = job.where.topic + "@" + std::to_string(job.begin) + " is unfinished";
    }
    if (left.empty()) return true;
  }
  cluster_.violated("I50: due jobs do not run after healing: " + left);
  return false;
}

void JobWorkload::check_dead() {
  const auto dead = cluster_.admin().list_jobs(kQueue, {.state = client::JobState::kDead});
  if (!dead.ok()) return cluster_.violated("I50: cannot list the dead jobs: " + dead.error().text);
  std::set<size_t> listed;
  for (const client::JobDescription& range : *dead) {
    for (int64_t offset = range.begin; offset < range.end; ++offset) {
      const auto found = delivered_.find({range.where, offset});
      if (found == delivered_.end() || fates_[found->second].kind != Fate::Kind::kCrashes)
        return cluster_.violated("I50: " + range.where.topic + "@" + std::to_string(offset) +
                                 " has died without a failure of its own");
      listed.insert(found->second);
    }
  }
  for (size_t number = 0; number < fates_.size(); ++number) {
    const Fate& fate = fates_[number];
    if (fate.is_stored && fate.kind != Fate::Kind::kDistant && !fate.was_accepted &&
        !listed.contains(number))
      return cluster_.violated("I50: job " + std::to_string(number) +
                               " is neither accepted nor dead");
  }
}

void JobWorkload::finish() {
  stop_producing();
  if (await_idle()) {
    check_dead();
    is_fixed_ = true;
    const auto redrive = cluster_.admin().redrive_queue(kQueue, {});
    redriven_ = redrive.ok() ? redrive->revived : 0;
    const auto is_missing = [](const Fate& fate) {
      return fate.is_stored && fate.kind == Fate::Kind::kCrashes && !fate.was_accepted;
    };
    if (await_idle() && std::ranges::any_of(fates_, is_missing))
      cluster_.violated("I50: a redrive has not returned a dead job");
    const auto distant = std::ranges::count_if(fates_, [](const Fate& fate) {
      return fate.is_stored && fate.kind == Fate::Kind::kDistant;
    });
    const auto queue = cluster_.admin().describe_queue(kQueue);
    if (queue.ok() && std::cmp_less(queue->total.delayed, distant))
      cluster_.violated("I50: a job for the future is gone");
  }
  is_over_ = true;
  processes_.clear();
}

}  // namespace strandlog::sim
