// QueueFetches: the requests that acknowledge and acquire records.
#pragma once

#include "broker/log/fetch_sessions.h"
#include "broker/queue/queue_members.h"
#include "broker/queue/queue_partition.h"

namespace strandlog::broker {

/// A request applies its acknowledgements at once. It then waits for records, takes them once, and
/// responds when the barriers of all partitions that it has touched have passed.
class QueueFetches {
 public:
  QueueFetches(QueueContext& context, QueuePartitions& partitions)
      : context_(context), partitions_(partitions) {}

  void handle(const ReplyTo& to, wire::QueueFetchRequest request, uint32_t deadline_ms,
              std::function<bool()> may_take, FetchScope scope);
  const FetchSessions& sessions() const { return sessions_; }
  /// The partition has advanced, or this broker no longer leads it.
  void on_changed(Uid uid);
  void expire();
  void forget_silent_members() { members_.expire(context_.turn.now); }
  Time next_deadline() const {
    return deadlines_.empty() ? Time{INT64_MAX} : deadlines_.begin()->first;
  }

 private:
  struct Item {
    wire::QueueFetchAnswer::Item result;
    bool fetches = false;
    bool is_reading = false;
    Uid uid = {};
    uint64_t opening = 0;
    QueueLog::Barrier barrier = 0;  ///< 0: it waits for none
    QueueReader::Taken taken = {};
    bool has_suspect = false;  ///< when the request arrived
    int priority = -1;         ///< the highest that has jobs, if the queue has priorities
  };
  struct Pending {
    ReplyTo to;
    std::function<bool()> may_take;
    wire::QueueFetchRequest request;  ///< without its items
    DeliveryWindow::Member member = 0;
    QueueMembers::Key key;
    QueueReader::Budget budget;
    std::vector<Item> items;
    std::unique_ptr<FetchSessions::Session> session;
    Time wait_ends, expires, deadline;
    bool is_waiting = true;         ///< for records
    std::optional<Time> fill_ends;  ///< until then, it waits for reads that would give it more
    uint32_t lock_ms = 0;
    bool is_late = false;  ///< a lock had expired before its acknowledgement
    bool is_isolated = false;
    bool awaits_idle = false;
  };

  Result<void> check(const wire::QueueFetchRequest& request) const;
  void acknowledge(Pending& pending, const wire::QueueFetchRequest::Item& asked, Item& item);
  size_t choose_first(const Pending& pending);
  void add(uint64_t id, Pending& pending, const wire::QueueFetchRequest::Item& asked);
  void add_woken(uint64_t id, Pending& pending);
  /// The member neither holds a job in the partition, nor could get one before it changes.
  bool may_park(const Pending& pending, const Item& item);
  bool is_full(size_t factor) const;
  void end_waits_of(const Pending& leaving);
  /// True if the request has something to tell, and so waits for no further records.
  bool look(Pending& pending, Item& item);
  bool take(Pending& pending, Item& item, const QueuePartitions::Led& led);
  bool offer_suspect(Pending& pending, Item& item, QueueReader& reader);
  QueueReader* reader_of(const Pending& pending, Uid uid);
  bool holds_suspect(const Pending& pending);
  bool is_idle(const Pending& pending);
  void fail(const Pending& pending, Item& item, const Error& error);
  /// Responds, or sets the next deadline.
  void settle(uint64_t id);
  void respond(uint64_t id);

  QueueContext& context_;
  QueuePartitions& partitions_;
  QueueMembers members_;
  FetchSessions sessions_{context_.config, context_.turn, context_.store.boot_id()};
  uint64_t last_id_ = 0;
  size_t waiting_items_ = 0;
  uint64_t held_bytes_ = 0;
  std::map<uint64_t, Pending> pending_;
  std::map<Uid, std::map<uint64_t, size_t>> waiting_;  ///< each request's item
  std::set<std::pair<Time, uint64_t>> deadlines_;
};

}  // namespace strandlog::broker
