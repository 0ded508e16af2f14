// FetchSessions: keeps a reader's partitions without news registered between its requests.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "broker/common/config.h"
#include "broker/common/fetch_scope.h"
#include "broker/common/turn.h"
#include "broker/common/wait_lists.h"
#include "wire/messages.h"

namespace strandlog::broker {

/// A response *parks* the partitions that have nothing for the reader, and later requests leave
/// them out. News *wakes* a partition: the waiting request, or else the next one, serves it as if
/// it had named it. From then on the reader names it again.
///
/// Each response gives the session a new ID, which works once. A lost or repeated message therefore
/// ends the session, and cannot make the two sides disagree about what is parked.
class FetchSessions {
 public:
  using Partition = wire::FetchRequest::Item;
  /// A session ends if no request continues it for this long.
  static constexpr int64_t kIdleMs = 10'000;

  /// It belongs to a request, or between requests to FetchSessions, which must outlive it.
  class Session {
   public:
    Session(size_t& total, FetchScope scope) : total_(total), scope_(std::move(scope)) {}
    Session(const Session&) = delete;
    Session& operator=(const Session&) = delete;
    ~Session() { total_ -= size(); }

    /// Removes the partition that was woken first.
    std::optional<Partition> take_woken();
    size_t size() const { return parked_.size() + woken_.size(); }
    /// The ID with which the current request has found it; 0 if it is new.
    uint64_t continues() const { return continues_; }

   private:
    friend class FetchSessions;
    struct Entry : WaitHook {
      Partition partition;
      Session* session = nullptr;
      std::list<Entry>::iterator place;
    };

    size_t& total_;
    FetchScope scope_;
    std::string view_;
    std::list<Entry> parked_, woken_;
    uint64_t continues_ = 0;
    uint64_t request_ = 0;  ///< 0 between requests
    Time checked_at_, idle_since_;
  };

  struct Use {
    uint64_t session = 0;
    uint64_t request = 0;  ///< for wake()
    /// The request's settings that decide what is news. A change wakes all partitions.
    std::string view = {};
    /// Wakes all partitions at this interval, where not every change is an event.
    std::optional<int64_t> recheck_ms = {};
  };

  FetchSessions(const BrokerConfig& config, const Turn& turn, BootId boot)
      : config_(config), turn_(turn), last_id_(boot.value / 2) {}

  bool has(uint64_t session, const FetchScope& scope) const;
  /// The session that the request names, or else a new one.
  std::unique_ptr<Session> begin(Use use, FetchScope scope);
  /// False if the sessions have reached their limit; the reader then keeps naming the partition.
  bool park(Session& session, Uid replica, const Partition& partition);
  /// Returns the ID for the response, or 0 if the session has no partitions.
  uint64_t end(std::unique_ptr<Session> session);
  /// `notify` gets each waiting request that has the replica parked. It must not call this object.
  void wake(Uid replica, const std::function<void(uint64_t request)>& notify);
  void close(uint64_t session) { idle_.erase(session); }
  void expire();
  size_t partitions() const { return partitions_; }

 private:
  const BrokerConfig& config_;
  const Turn& turn_;
  uint64_t last_id_;  ///< begins at random, so that IDs from before a restart find nothing
  size_t partitions_ = 0;
  WaitLists<Session::Entry> parked_;
  std::map<uint64_t, std::unique_ptr<Session>> idle_;  ///< the oldest first
};

}  // namespace strandlog::broker
