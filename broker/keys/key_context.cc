#include "broker/keys/key_context.h"

namespace strandlog::broker {

/// Keeps a resolver in its map for as long as a coroutine waits.
template <class Map>
class KeyContext::Registered {
 public:
  Registered(Map& map, typename Map::key_type key, typename Map::mapped_type resolver)
      : map_(map), place_(map.emplace(key, std::move(resolver)).first) {}
  Registered(const Registered&) = delete;
  Registered& operator=(const Registered&) = delete;
  ~Registered() { map_.erase(place_); }

 private:
  Map& map_;
  typename Map::iterator place_;
};

KeyContext::KeyContext(const ShardContext& context, PartitionLog& partition_log, JobPool* pool)
    : ShardContext(context),
      log(partition_log),
      state_reader(std::make_shared<SharedStateReader>(state_store)),
      scans(scheduler, 1 + std::max(config.worker_threads, 1U)),
      merges(scheduler, std::max(config.worker_threads, 2U)),
      pool_(pool) {}

Task<PartitionLog::Outcome> KeyContext::read(Uid uid, PartitionLog::Query query, Time deadline) {
  const Error late{Code::kBusy, "the records are still being read: retry"};
  for (;;) {
    const Replica* replica = replicas.find(uid);
    if (replica == nullptr || replica->group == nullptr)
      co_return Error{Code::kBusy, "the replica is out of service"};
    PartitionLog::Outcome outcome = log.read(*replica, query);
    if (const auto* begun = std::get_if<PartitionLog::DiskRead>(&outcome)) {
      Scheduler::Pending<store::ReadDone> done(scheduler, deadline);
      const Registered<decltype(reads_)> waiting(reads_, begun->ticket, done.resolver());
      const std::optional<store::ReadDone> event = co_await done;
      if (!event) co_return late;
      // Only a leader takes entries for lost, unless every replica has reported them as corrupt.
      PartitionLog::DiskRead finished = *begun;
      replica = replicas.find(uid);
      finished.query.is_of_copy = replica != nullptr && !replica->leads() && event->damaged &&
                                  replica->lost.contains(event->damaged->first);
      co_return log.finish(finished, *event);
    }
    const auto* download = std::get_if<PartitionLog::Download>(&outcome);
    if (download == nullptr) co_return outcome;
    if (download->failure) co_return *download->failure;
    Scheduler::Pending<bool> done(scheduler, deadline);
    const Registered<decltype(downloads_)> waiting(downloads_, {uid, replicas.new_ticket()},
                                                   done.resolver());
    const std::optional<bool> has_arrived = co_await done;
    if (!has_arrived) co_return late;
  }
}

Task<bool> KeyContext::confirm(Replica& leader, Time deadline) {
  const uint64_t token = replicas.new_ticket();
  Scheduler::Pending<bool> done(scheduler, deadline);
  const Registered<decltype(confirmations_)> waiting(confirmations_, token, done.resolver());
  replicas.read_confirmer().confirm(leader, token);
  const std::optional<bool> is_confirmed = co_await done;
  co_return is_confirmed.value_or(false);
}

Task<bool> KeyContext::pause(int64_t ms) {
  Scheduler::Pending<bool> never(scheduler, turn.now.plus_ms(ms));
  co_await never;
  co_return true;
}

void KeyContext::submit(std::function<void()> job, std::function<void(bool)> resolve) {
  jobs_.push_back({std::make_shared<std::atomic<bool>>(false), std::move(resolve)});
  pool_->submit([job = std::move(job), is_done = jobs_.back().is_done] {
    job();
    *is_done = true;
  });
}

void KeyContext::on_read(const store::ReadDone& event) {
  if (const auto found = reads_.find(event.ticket); found != reads_.end()) found->second(event);
}

void KeyContext::on_read_index(const raft::ReadReady& ready) {
  if (const auto found = confirmations_.find(ready.token); found != confirmations_.end())
    found->second(ready.index.has_value());
}

void KeyContext::on_download(Uid uid) {
  for (auto next = downloads_.lower_bound({uid, 0});
       next != downloads_.end() && next->first.first == uid; ++next)
    next->second(true);
}

void KeyContext::resume() {
  std::erase_if(jobs_, [](const Job& job) {
    if (!*job.is_done) return false;
    job.resolve(true);
    return true;
  });
  scheduler.run(turn.now);
}

}  // namespace strandlog::broker
