#include "broker/tiering/tiering.h"

#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr uint64_t kMaxTierSteps = 4;
constexpr int64_t kTierSweepMs = 1000, kTierEventMs = 60'000;
// An election or a new claim fails a step, and is no cause for an alarm.
constexpr int kQuietTierFailures = 2;
// A step may have downloaded a gigabyte before it fails.
constexpr int64_t kFirstTierRetryMs = 250;
constexpr int kMaxTierRetryDoublings = 8;
// During an outage it fails at once, and a full disk may wait for it.
constexpr int kMaxOutageDoublings = 3;
}  // namespace

Replica* Tiering::find(const Leadership& leadership) const {
  Replica* replica = context_.led(leadership.first, leadership.second);
  const CatalogTopic* topic = replica ? context_.catalog.topic(replica->spec.topic) : nullptr;
  return topic && (replica->has_remote() || is_tiered(topic->settings)) &&
                 !is_being_restored(*topic)
             ? replica
             : nullptr;
}

void Tiering::tick() {
  sweep_.start(context_.turn.now, std::min(kTierSweepMs, context_.config.retention_check_ms),
               context_.catalog.shared_version());
  const auto visit = [this](const Replica& replica) {
    if (!replica.leads()) return false;
    const Leadership leadership{replica.spec.uid, replica.group->term()};
    if (!find(leadership)) return false;
    Log& log = logs_[leadership];
    if (context_.turn.now >= log.retry_at && !std::exchange(log.is_due, true))
      due_.push_back(leadership);
    return true;
  };
  if (!sweep_.step(context_.turn.now, visit) || logs_.empty()) return;
  std::erase_if(logs_, [this](const auto& one) { return !one.second.is_due && !find(one.first); });
  context_.metrics.counters[counter_name("tiered_failing_partitions")] =
      static_cast<uint64_t>(std::ranges::count_if(
          logs_, [](const auto& one) { return one.second.failures > kQuietTierFailures; }));
}

void Tiering::run() {
  for (auto next = running_.begin(); next != running_.end();) {
    auto& [leadership, running] = *next;
    const bool is_wanted = find(leadership) != nullptr;
    const bool has_ended = !is_wanted || running.task.is_done();
    if (has_ended) finish(leadership, is_wanted ? running.task.take() : Result<void>());
    next = has_ended ? running_.erase(next) : std::next(next);
  }
  if (due_.empty()) return;
  const ArchiveConfig& config = context_.config.archive;
  const uint64_t limit = std::clamp<uint64_t>(
      config.memory_bytes / config.object_bytes / TierStep::kDownloadsAtOnce, 1, kMaxTierSteps);
  for (size_t left = Sweep<Uid>::kStepEntries; left > 0 && !due_.empty() && running_.size() < limit;
       --left, due_.pop_front())
    start(due_.front());
}

void Tiering::start(const Leadership& leadership) {
  Replica* replica = find(leadership);
  if (!replica || !replica->group->committed_in_term() || !replica->stored->trims.empty())
    return finish(leadership, Error{Code::kBusy, {}});
  Log& log = logs_.at(leadership);
  const Time now = context_.turn.now;
  const bool may_expire = log.next_expiry != Time{} && now >= log.next_expiry;
  if (now >= log.next_expiry) log.next_expiry = now.plus_ms(context_.config.retention_check_ms);
  auto step = std::make_unique<TierStep>(context_, uploader_, *replica, log.indexed_to, may_expire);
  if (!step->prepare())
    return finish(leadership, may_expire ? Result<void>() : Error{Code::kBusy, {}});
  Async<> task = step->run();
  running_.emplace(leadership, Running{std::move(step), std::move(task)});
}

void Tiering::finish(const Leadership& leadership, const Result<void>& result) {
  Log& log = logs_.at(leadership);
  log.is_due = false;
  if (result.ok()) log.failures = 0;
  if (result.ok() || result.error().code == Code::kBusy) return;
  const bool is_outage = result.error().code == Code::kUnreachable ||
                         result.error().code == Code::kIo || !context_.identity.vouch().ok();
  const int doublings =
      std::min(log.failures, is_outage ? kMaxOutageDoublings : kMaxTierRetryDoublings);
  log.retry_at = context_.turn.now.plus_ms(kFirstTierRetryMs << doublings);
  if (++log.failures <= kQuietTierFailures || context_.turn.now < next_event_) return;
  next_event_ = context_.turn.now.plus_ms(kTierEventMs);
  context_.reporter.tell_of(leadership.first, events::kTieringFailed,
                            {kv("why", result.error().text)});
}

}  // namespace strandlog::broker
