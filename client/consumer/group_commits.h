// GroupCommits: offsets on their way to a group's coordinator, one commit at a time and in order.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/rpc/request_table.h"

namespace strandlog::client {

/// Whoever answers so is not the one to ask: another may be.
bool is_no_coordinator(strandlog::Code code);
/// What a commit ends with whose member is none any more.
Error no_member_now(Written written);

/// Each commit ends exactly once, unless this object ends first. Its owner knows the coordinator
/// and the member; the client's thread.
class GroupCommits {
 public:
  using Committed = std::function<void(Result<void>)>;
  class Owner {
   public:
    virtual ~Owner() = default;
    /// An attempt failed, and is worth another one: after a pause, and perhaps elsewhere.
    virtual void on_commit_failed() = 0;
    /// One is out of partitions(); whoever waits for it hears of it next.
    virtual void on_commit_ended() = 0;
  };

  GroupCommits(RequestTable& requests, Owner& owner) : requests_(requests), owner_(owner) {}
  ~GroupCommits() { requests_.cancel(request_); }
  GroupCommits(const GroupCommits&) = delete;
  GroupCommits& operator=(const GroupCommits&) = delete;

  /// Of those that wait and name the same partitions, one after the other, the last is sent, and
  /// answers for all.
  void add(std::vector<wire::CommittedOffset> offsets, uint64_t generation, Time deadline,
           Committed done);
  bool empty() const { return commits_.empty(); }
  /// There is one to send(), and none under way.
  bool is_due() const { return !commits_.empty() && request_ == 0; }
  /// To whom one is under way; none without.
  std::optional<std::string> asked() const {
    return request_ != 0 ? std::optional(asked_) : std::nullopt;
  }
  std::set<wire::TopicPartition> partitions() const;  ///< of all that have not ended

  /// Only when is_due(). `member`: empty of a consumer that is none.
  void send(Time now, const std::string& address, Term term, const std::string& group,
            const std::string& member);
  /// Waits no longer for the answer to the one under way, which is due again.
  void give_up_attempt();
  /// Ends all of them with kFenced.
  void fence();
  /// Ends those that are due and whose time is up with kTimeout.
  void turn(Time now);
  Time next_deadline() const { return is_due() ? commits_.front().deadline : kNoDeadline; }

 private:
  struct Commit {
    std::vector<wire::CommittedOffset> offsets;
    std::vector<Committed> done;
    Time deadline;
    uint64_t generation = 0;
    uint64_t number = 0;
    bool may_count = false;  ///< an attempt of it was not answered with a clear no
    void end(const Result<void>& outcome) const {
      for (const Committed& one : done) one(outcome);
    }
  };
  void on_reply(Reply reply);
  void end_first(const Result<void>& outcome);

  RequestTable& requests_;
  Owner& owner_;
  Time now_;
  std::deque<Commit> commits_;
  uint64_t request_ = 0;  ///< of the first, while it is under way …
  std::string asked_;     ///< … to this coordinator
  uint64_t last_number_ = 0;
};

}  // namespace strandlog::client
