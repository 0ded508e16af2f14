// HeldJobs: the jobs that a queue member has locked. Pure.
#pragma once

#include <deque>

#include "client/queue/acknowledger.h"

namespace strandlog::client {

/// A fetch can end after the poll() that began it. Its jobs then wait here for the next poll().
/// They are renewed meanwhile, so that a worker that polls seldom does not use up their deliveries.
class HeldJobs {
 public:
  /// The records of a batch that cannot be read stay locked until they time out.
  /// The locks began no earlier than `asked`.
  void add(Time asked, ByteView batch, const std::vector<wire::AcquiredRange>& acquired,
           const Job& blank);
  bool has_waiting() const { return !waiting_.empty(); }
  bool holds_any(Time now);
  /// Adds the renewals that give the jobs their whole lock timeout.
  std::vector<Job> take(Time now, size_t count, Acknowledgements& renewals);
  /// A job that the worker finishes may have been delivered again, and waits no longer then.
  void acknowledge(Time now, const Acknowledgements& all);

  Time next_renewal() const;
  /// Those that are due for waiting jobs. It gives them up after five minutes.
  Acknowledgements renew(Time now);
  void drop(const AckFailures& failed);
  int64_t lock_ms() const { return lock_ms_; }

 private:
  void drop_unheld();

  std::deque<Job> waiting_;  ///< of one fetch
  Time fetched_at_, locked_at_;
  int64_t lock_ms_ = 0;
  std::map<TopicPartition, std::map<int64_t, Time>> lock_ends_;  ///< also of the worker's jobs
};

}  // namespace strandlog::client
