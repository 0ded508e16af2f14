#include "broker/tiering/remote_scrub.h"

#include "broker/backup/remote_objects.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kRemoteScrubMs = 1000, kRecheckMs = 10'000, kUnreadableRetryMs = 3000;
constexpr size_t kMaxKnownCorrupt = 100;
}  // namespace

int64_t RemoteScrub::share_ms(const Replica& replica, uint64_t bytes) const {
  const uint64_t total = std::max(replica.stored->start.remote_bytes(), bytes);
  return context_.config.scrub_interval_ms / static_cast<int64_t>(total / bytes);
}

void RemoteScrub::run() {
  if (checking_ && (checking_->is_done() || !context_.led(current_, logs_.at(current_).term)))
    checking_.reset();
}

void RemoteScrub::tick() {
  const Time now = context_.turn.now;
  const auto failures = checking_ ? std::map<Uid, uint64_t>() : partitions_.take_remote_failures();
  for (const auto& [uid, at] : failures) {
    const auto log = logs_.find(uid);
    if (log == logs_.end() || log->second.corrupt.contains(at)) continue;
    log->second.at = at;
    log->second.due = std::min(log->second.due, now);
  }
  if (context_.config.scrub_interval_ms == 0 && logs_.empty()) return;
  sweep_.start(now, kRemoteScrubMs, context_.catalog.shared_version());
  sweep_.step(now, [&](const Replica& replica) {
    const Uid uid = replica.spec.uid;
    if (!replica.has_remote() || !replica.leads()) return false;
    if (!replica.stored->start.has_remote() || logs_.contains(uid)) return true;
    const store::RemoteLog& remote = *replica.stored->start.remote;
    logs_[uid] = {replica.group->term(),
                  remote.first.begin.bytes + context_.random.next() % (remote.bytes() + 1), now};
    return true;
  });
  if (checking_ || logs_.empty() || now < next_check_) return;
  next_check_ = now.plus_ms(kRemoteScrubMs);
  std::erase_if(logs_, [this](const auto& one) {
    const Replica* replica = context_.led(one.first, one.second.term);
    return !replica || !replica->stored->start.has_remote() ||
           context_.config.scrub_interval_ms == 0;
  });
  context_.metrics.counters[counter_name("tiered_corrupt_partitions")] = static_cast<uint64_t>(
      std::ranges::count_if(logs_, [](const auto& one) { return !one.second.corrupt.empty(); }));
  const auto due_of = [](const auto& one) {
    return one.second.corrupt.empty() ? one.second.due
                                      : std::min(one.second.due, one.second.recheck_at);
  };
  const auto next = std::ranges::min_element(logs_, {}, due_of);
  if (next == logs_.end() || now < due_of(*next)) return;
  current_ = next->first;
  checking_.emplace(check(*context_.replicas.find(current_), next->second));
}

Async<> RemoteScrub::check(const Replica& replica, Log& log) {
  const store::SharedRemote remote = replica.stored->start.remote;
  const Time now = context_.turn.now;
  // In a wrong location, every object would seem to be missing.
  if (!context_.row().url.empty()) CO_TRY(context_.identity.vouch());
  if (log.at >= remote->end().bytes) log.at = 0;
  const bool rechecks = !log.corrupt.empty() && now >= log.recheck_at;
  const uint64_t at = rechecks ? *log.corrupt.begin() : std::max(log.at, remote->first.begin.bytes);
  (rechecks ? log.recheck_at : log.due) = now.plus_ms(kRecheckMs);
  std::optional<store::RemoteNode> node;  // the object, or the page that cannot be read
  auto finding = find_objects(context_, *remote, [&](const store::RemoteNode& one) {
    if (one.end.bytes > at &&
        (!node || (one.level < node->level && one.begin.offset < node->end.offset)))
      node = one;
    return one.end.bytes > at;
  });
  const auto found = co_await finding;
  Result<void> result = found.ok() ? Result<void>() : found.error();
  if (node && found.ok()) {
    auto verifying = verify_object(context_, replica,
                                   store::download_node(*remote, *node, context_.other_roots()));
    result = co_await verifying;
  }
  if (!result.ok() && !is_missing_or_corrupt(result.error())) {
    context_.reporter.conditions().raise(condition_kind("remote-reads-failing"),
                                         "cannot read from the archive: " + result.error().text);
    log.due = std::min(log.due, now.plus_ms(kUnreadableRetryMs));
    co_return result;
  }
  if (result.ok()) {
    if (log.corrupt.erase(at) > 0) log.recheck_at = now;
  } else if (!rechecks && log.corrupt.size() < kMaxKnownCorrupt &&
             log.corrupt.insert(node->begin.bytes).second) {
    context_.reporter.tell_of(replica.spec.uid, events::kRemoteObjectCorrupt,
                              {kv("from", node->begin.offset), kv("to", node->end.offset),
                               kv("why", result.error().text)});
  }
  if (rechecks || !node) co_return result;
  log.at = node->end.bytes;
  log.due =
      now.plus_ms(share_ms(replica, std::max<uint64_t>(node->end.bytes - node->begin.bytes, 1)));
  co_return result;
}

}  // namespace strandlog::broker
