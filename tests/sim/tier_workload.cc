#include "tests/sim/tier_workload.h"

#include "broker/common/topic_settings.h"
#include "store/archive/verifier.h"

namespace strandlog::sim {
namespace {
constexpr int64_t kTierCheckUs = 5'000'000, kNoteSizesUs = 20'000;
}  // namespace

TierWorkload::TierWorkload(SimCluster& cluster, SimBucket& bucket, uint64_t seed)
    : cluster_(cluster), bucket_(bucket), dice_(seed), operator_(cluster, dice_.fork(), 9000) {
  cluster.run_ms(1000);
  for (const auto& [id, topic] : cluster.broker(1).shard().catalog().topics()) {
    if (!broker::is_internal_topic(topic.name) && !broker::is_compacted(topic.settings))
      topics_.push_back(topic.name);
  }
  for (const std::string& topic : topics_) {
    if (const auto altered = cluster.admin().alter_topic(draw_change(topic, false)); !altered.ok())
      cluster.violated("tiering " + topic + " failed: " + altered.error().text);
  }
  operator_.start([this](ClientProcess&) { operate(); });
  repeat(kTierCheckUs, &TierWorkload::check);
  if (cluster.broker(1).config().own_lifetimes.values.retention_bytes >= 0)
    repeat(kNoteSizesUs, &TierWorkload::note_sizes);
}

client::TopicChange TierWorkload::draw_change(const std::string& topic, bool pauses) {
  return {
      topic,
      {{"remote.storage.enable", "true"},
       {"remote.log.copy.disable", pauses ? "true" : "false"},
       {"local.retention.ms", pauses ? "-2" : dice_.pick<std::string>({"0", "500", "2000"})},
       {"local.retention.bytes", pauses ? "-2" : dice_.pick<std::string>({"-2", "0", "10000"})}}};
}

void TierWorkload::operate() {
  while (!is_finished_ && cluster_.violations().empty()) {
    operator_.runtime->pause(dice_.between(2000, 15'000));
    bucket_.is_down = !is_finished_ && !bucket_.is_down && dice_.percent(25);
    const std::string& topic = topics_[dice_.below(topics_.size())];
    if (!is_finished_)
      (void)operator_.client.admin().alter_topic(draw_change(topic, dice_.percent(20))).ok();
  }
}

void TierWorkload::finish() {
  is_finished_ = true;
  bucket_.is_down = false;
  bucket_.fault_percent = 0;
}

void TierWorkload::repeat(int64_t every_us, void (TierWorkload::*look)()) {
  cluster_.schedule().after_us(every_us, [=, this, lifetime = std::weak_ptr(lifetime_)] {
    if (lifetime.expired() || !cluster_.violations().empty()) return;
    (this->*look)();
    repeat(every_us, look);
  });
}

void TierWorkload::note_sizes() {
  for (const auto& broker : cluster_.brokers()) {
    if (!broker->is_up()) continue;
    for (const auto& [uid, log] : broker->store().replicas()) {
      if (std::cmp_less(std::max(log.bytes, log.start.remote_bytes()),
                        broker->config().own_lifetimes.values.retention_bytes))
        continue;
      Offset& start = explained_starts_[log.spec.group];
      start = std::max(start, log.start.first_readable());
    }
  }
}

// A stale replica may name objects that have expired since.
void TierWorkload::check() {
  store::ArchiveVerifier verifier(bucket_);
  for (const auto& broker : cluster_.brokers()) {
    if (!broker->is_up()) continue;
    for (const auto& [uid, log] : broker->store().replicas()) {
      store::LogStart& latest = latest_[log.spec.group];
      if (log.life != store::Life::kLive || log.fault || latest.is_after(log.start)) continue;
      latest = log.start;
      if (!latest.remote) continue;
      if (latest.first_readable() < latest.offset) evicted_.insert(log.spec.topic_name);
      if (latest.remote->end().offset < latest.offset)
        cluster_.violated("I46: the remote log lacks records that were evicted from " +
                          log.spec.topic_name);
      const auto problems = verifier.verify(*latest.remote, {}, {}).value();
      if (!problems.empty()) return cluster_.violated("I46: " + problems.front());
    }
  }
}

}  // namespace strandlog::sim
