// QueueConsumer: takes jobs from a queue, which any number of workers can share.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "strandlog/consumer.h"

namespace strandlog::client {

/// A record with this header is not delivered before its value: decimal milliseconds since 1970,
/// or ISO 8601 with a zone. With any other value, or a number other than 0 that means a time before
/// 2001, its job is dead at once.
constexpr const char* kNotBeforeHeader = "strandlog-not-before";
/// In a queue with share.priority.enable: from "0" to "3", which is the most urgent. A job without
/// it has 1. With any other value, the job is dead.
constexpr const char* kPriorityHeader = "strandlog-priority";

struct Job : ConsumedRecord {
  int32_t deliveries = 1;  ///< including this one
  /// Unless it is acknowledged or renewed within this time, the job goes to another worker.
  milliseconds lock_timeout{0};
};

/// kConflict: the worker no longer holds the job. If `written` is kMaybe, the acknowledgement may
/// count nonetheless.
struct FailedAcknowledgement {
  TopicPartition where;
  int64_t offset = 0;
  Error error;
};

/// For one thread at a time. It locks only the jobs that poll() has asked for.
class STRANDLOG_API QueueConsumer {
 public:
  QueueConsumer(QueueConsumer&&) noexcept;
  QueueConsumer& operator=(QueueConsumer&&) noexcept;
  /// Closes within the request timeout, or within a second after Client::interrupt().
  ~QueueConsumer();

  /// Returns as soon as it has a job, or none after `wait`. The first call, and one for which a
  /// leader has announced jobs, may take 250 ms whatever the wait. In a callback or after fd() they
  /// do not: with a `wait` of 0, one call asks and a later one returns the jobs. Late jobs are kept
  /// locked for the next poll(), for up to five minutes. It first sends the pending
  /// acknowledgements, without reporting failures. A job that may have crashed workers runs alone:
  /// to get one, or while it holds one, the consumer gets no others until it has acknowledged all
  /// that it holds. Errors do not pass by themselves: kNotFound, kDenied, kInterrupted.
  Result<std::vector<Job>> poll(size_t max_jobs = 1, milliseconds wait = milliseconds{500});

  // The next commit() or poll() sends these. Of several for one job, the last counts.
  void accept(const Job& job);
  /// The job returns after its retry delay, unless this was its last allowed failure.
  void release(const Job& job);
  /// As release(), but the job returns after `delay`, which is limited to 365 days.
  void release_after(const Job& job, milliseconds delay);
  /// As release_after(), but it does not count as a failure.
  void postpone(const Job& job, milliseconds delay);
  /// The job is dead at once.
  void reject(const Job& job);
  /// Restarts its lock timeout.
  void renew(const Job& job);

  /// Returns the acknowledgements that failed. All others are durable: an accepted job is never
  /// delivered again. It follows a new leader, and waits up to the client's request timeout, or
  /// half the lock timeout if that is less.
  [[nodiscard]] std::vector<FailedAcknowledgement> commit();
  /// As commit(), without waiting. `done` runs once, like a producer's callback.
  void commit_async(const std::function<void(std::vector<FailedAcknowledgement>)>& done = {});
  /// Commits, releases the other jobs and leaves the queue, also after Client::interrupt(). It also
  /// returns the failures of an interrupted commit(). Later calls fail with kClosed.
  [[nodiscard]] std::vector<FailedAcknowledgement> close(milliseconds timeout = milliseconds{5000});
  /// For event loops: readable while poll() with a wait of 0 would make progress. It belongs to the
  /// consumer; -1 when the process has no descriptor left.
  int fd();

 private:
  friend class Client;
  class Impl;
  explicit QueueConsumer(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace strandlog::client
