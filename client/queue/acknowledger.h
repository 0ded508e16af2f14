// Acknowledger: sends a queue member's acknowledgements, and follows leaders until each has a
// result.
#pragma once

#include "client/rpc/core_part.h"
#include "client/rpc/router.h"
#include "strandlog/queue.h"

namespace strandlog::client {

using AckKind = wire::Acknowledgement::Kind;
struct JobAck {
  AckKind kind = AckKind::kAccept;
  std::optional<uint64_t> delay_ms = {};  ///< of a release
};
using Acknowledgements = std::map<TopicPartition, std::map<int64_t, JobAck>>;
using AckFailures = std::vector<FailedAcknowledgement>;

/// A partition has one request in flight, so a slow leader delays no other's acknowledgements.
class Acknowledger : public CorePart {
 public:
  using Done = std::function<void(AckFailures)>;

  /// `blank` names the queue and the member.
  Acknowledger(RequestTable& requests, Router& router, wire::QueueFetchRequest blank)
      : requests_(requests), router_(router), blank_(std::move(blank)) {}
  ~Acknowledger() override { cancel_requests(); }

  /// The member has got jobs of this partition from `address`.
  void learn(const TopicPartition& where, const wire::TopicPartition& id,
             const std::string& address);
  /// turn() calls `done` when these and all earlier ones have a result. Without `done`, failures
  /// count for the next commit, if that is waiting by then. Returns the commit's number.
  uint64_t commit(const Acknowledgements& all, Time deadline, Done done);
  bool has_ended(uint64_t commit) const { return open_.empty() || open_.begin()->first > commit; }
  /// Fails what has no result yet. Returns the requests that release the member's other jobs.
  std::map<std::string, wire::QueueFetchRequest> close();

  void turn(Time now) override;
  Time next_deadline() const override;

 private:
  struct Entry {
    JobAck ack;
    uint64_t first_commit = 0, last_commit = 0;  ///< they differ if it has replaced another
    Time deadline;
    bool may_count = false;

    /// The end of a job gets its whole time, however long a renewal has been failing.
    void replace_by(const Entry& later) {
      if (ack.kind == AckKind::kRenew && later.ack.kind != ack.kind) deadline = later.deadline;
      ack = later.ack;
      last_commit = later.last_commit;
    }
  };
  using Entries = std::map<int64_t, Entry>;
  struct Partition {
    wire::TopicPartition id;
    std::string address;
    Entries pending, sent;
    std::optional<Error> failure;  ///< of the last attempt
    Time retry_at;
  };
  struct Waiter {
    Done done;
    AckFailures failed = {};
  };

  bool is_sendable(Time now, const TopicPartition& where, Partition& partition);
  void send(Time now, const std::string& address, std::vector<TopicPartition> partitions);
  void take_result(const TopicPartition& where, const Error& error,
                   const std::vector<wire::Acknowledgement>* unheld);
  void forget(const Entry& entry);
  void fail(const TopicPartition& where, const Entries::value_type& one, Error error);
  void call_waiters();
  void cancel_requests();

  RequestTable& requests_;
  Router& router_;
  const wire::QueueFetchRequest blank_;
  std::map<TopicPartition, Partition> partitions_;
  std::set<TopicPartition> unsent_;               ///< those with pending entries
  std::map<TopicPartition, uint64_t> in_flight_;  ///< requests, by their first partitions
  std::map<uint64_t, size_t> open_;               ///< entries, by first_commit
  std::map<uint64_t, Waiter> waiters_;
  uint64_t last_commit_ = 0;
};

}  // namespace strandlog::client
