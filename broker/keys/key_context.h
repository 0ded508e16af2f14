// KeyContext: what the coroutines of indexes and lookups share, and how they wait.
#pragma once

#include <atomic>
#include <set>

#include "broker/common/async.h"
#include "broker/common/job_pool.h"
#include "broker/common/slots.h"
#include "broker/keys/key_runs.h"
#include "broker/log/partition_log.h"

namespace strandlog::broker {

/// After each wait, a coroutine must look its replica up again.
class KeyContext : public ShardContext {
 public:
  /// They may wait for the disk, so producers and lookups each yield after so many.
  static constexpr uint64_t kPageReadsPerTurn = 1024;

  /// Without a `pool`, jobs run on the event loop.
  KeyContext(const ShardContext& context, PartitionLog& partition_log, JobPool* pool);
  KeyContext(const KeyContext&) = delete;
  KeyContext& operator=(const KeyContext&) = delete;
  ~KeyContext() { state_reader->close(); }

  /// A Run, Lost or an Error. It waits for the disk or the archive.
  Task<PartitionLog::Outcome> read(Uid uid, PartitionLog::Query query, Time deadline);
  /// True once a majority has confirmed that the replica has led since this call.
  Task<bool> confirm(Replica& leader, Time deadline);
  Task<bool> pause(int64_t ms);
  /// Runs `job` on another thread if its `cost`, as in scan_cost(), is worth the hand-off. The job
  /// must own all that it uses.
  template <class T>
  Task<T> compute(size_t cost, std::function<T()> job) {
    if (pool_ == nullptr || cost < config.min_job_cost) co_return job();
    const auto result = std::make_shared<std::optional<T>>();
    Scheduler::Pending<bool> done(scheduler, Time{INT64_MAX});
    submit([result, job = std::move(job)] { result->emplace(job()); }, done.resolver());
    co_await done;
    co_return std::move(result->value());
  }

  /// False while the catalog may be older than one that this broker has had before.
  bool is_catalog_current() const {
    return broker_state.is_registered && turn.now >= broker_state.replays_catalog_until;
  }

  void on_read(const store::ReadDone& event);
  void on_read_index(const raft::ReadReady& ready);
  void on_download(Uid uid);
  void resume();
  Time next_deadline() const { return scheduler.next_deadline(); }

  PartitionLog& log;
  const std::shared_ptr<SharedStateReader> state_reader;
  Scheduler scheduler;
  Slots scans, merges;
  std::set<Uid> changed;  ///< the replicas whose indexes have work to do
  // Of all indexes:
  size_t tail_bytes = 0;
  uint64_t reserved_bytes = 0;
  uint64_t room_bytes = 0;  ///< the most that they can reserve
  uint64_t last_machine = 0;
  uint64_t page_reads = 0;  ///< on the event loop; an upper estimate
  bool is_unflushed = false;

 private:
  template <class Map>
  class Registered;
  struct Job {
    std::shared_ptr<std::atomic<bool>> is_done;
    std::function<void(bool)> resolve;
  };
  void submit(std::function<void()> job, std::function<void(bool)> resolve);

  JobPool* pool_;
  std::vector<Job> jobs_;
  std::map<uint64_t, std::function<void(store::ReadDone)>> reads_;  ///< by ticket
  std::map<uint64_t, std::function<void(bool)>> confirmations_;
  std::map<std::pair<Uid, uint64_t>, std::function<void(bool)>> downloads_;
};

}  // namespace strandlog::broker
