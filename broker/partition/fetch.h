// Fetch: committed entries from an offset, long poll.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/metrics.h"
#include "broker/common/config.h"
#include "broker/common/counters.h"
#include "broker/common/responder.h"
#include "broker/common/turn.h"
#include "broker/log/fetch_sessions.h"
#include "broker/log/partition_log.h"
#include "broker/replication/replicas.h"
#include "broker/view/partition_locator.h"
#include "store/store.h"

namespace strandlog::broker {

class Fetch {
 public:
  /// Whether an entry of __groups has a record for readers of __consumer_offsets.
  using ShowsOffsets = std::function<bool(const EntryView&)>;

  Fetch(
      const BrokerConfig& config, const Turn& turn, store::Store& store, Replicas& replicas,
      const PartitionLocator& locator, PartitionLog& log, Metrics& metrics,
      ShowsOffsets shows_offsets = [](const EntryView&) { return true; })
      : config_(config),
        turn_(turn),
        store_(store),
        replicas_(replicas),
        locator_(locator),
        log_(log),
        metrics_(metrics),
        shows_offsets_(std::move(shows_offsets)),
        told_pending_(metrics.counters[counter_name("pending_fetches")]),
        held_bytes_(metrics.counters[counter_name("fetch_held_bytes")]) {}

  void handle(const ReplyTo& to, wire::FetchRequest request, uint32_t deadline_ms,
              FetchScope scope = {});
  FetchSessions& sessions() { return sessions_; }

  /// A replica's high watermark moved or its leadership changed.
  void advanced(Uid uid);
  /// Continues the fetches that have news, so that one response has all news of a turn.
  void run();
  void on_read(const store::ReadDone& event);
  void on_read_index(const raft::ReadReady& ready);
  void expire();
  Time next_deadline() const;

 private:
  struct Item {
    wire::FetchRequest::Item asked;
    std::optional<wire::WireError> error;
    Uid uid;
    bool is_caught_up = false;   ///< with its leader, which has had no news since
    bool confirming = false;     ///< a quorum is asked whether this replica still leads
    bool end_confirmed = false;  ///< it said so: what the log does not have, nobody committed
    uint64_t reading = 0;        ///< bytes a disk read under way may bring
    uint64_t limit = 0;          ///< of the last read, in bytes
    PartitionLog::Run found;
    uint64_t bytes = 0;                ///< of `found`
    std::optional<Offset> lost_until;  ///< nobody has what was asked for: this comes next
    std::optional<wire::BrokerAddress> follower;  ///< the consumer should fetch there
    /// It ends no wait, so that the other items are served as usual.
    std::optional<wire::WireError> remote_error;
    // `asked.from` moves past holes; see FetchRequest::passes_holes.
    std::vector<wire::Hole> passed;
    uint64_t passed_holes = 0;
    int64_t passed_timestamp_ms = 0;
    bool looks_again = false;
  };
  struct Waiter : WaitHook {
    uint64_t fetch = 0;
    size_t item = 0;
  };
  struct PendingFetch {
    uint64_t id = 0;
    ReplyTo to;
    wire::FetchRequest request;
    Time arrived;
    Time deadline;  ///< answered by then, with whatever is there
    Time latest;    ///< the same while a majority is asked about an end
    std::vector<Item> items;
    std::vector<Waiter> waiters;  ///< by item
    std::unique_ptr<FetchSessions::Session> session;
    bool is_ready = false;  ///< it is in `ready_`
    size_t open_reads = 0;
    size_t next_item = 0;  ///< the first that the running attempt has not looked at
    uint64_t taken = 0;    ///< found, or expected from the open reads
    bool has_read_disk = false;
  };
  struct ReadOwner {
    uint64_t fetch;
    size_t item;
  };

  bool release_one();
  PendingFetch take(uint64_t id);
  void attempt(uint64_t id);
  /// Decides what can be read for one item now. True when it has something to answer with.
  bool look(PendingFetch& pending, size_t index);
  /// The same, of what this broker has, whoever leads.
  bool look_at_copy(PendingFetch& pending, size_t index, Replica& replica);
  /// The same for a consumer in this follower's rack. Only the leader says that records are gone.
  bool look_at_follower(PendingFetch& pending, size_t index, Replica& replica);
  Offset end_of_copy(const Replica& replica) const;
  /// Nothing is behind what was found.
  bool is_end(const Replica& replica, const Item& item, const wire::FetchRequest& request) const;
  /// The offset up to which this request may read.
  Offset end_for(const wire::FetchRequest& request, const Replica& replica) const;
  PartitionLocator::Located locate(const wire::FetchRequest& request, const Item& item) const;
  bool start_read(PendingFetch& pending, size_t index, Replica& replica);
  /// False while the item waits for a download.
  bool keep(PendingFetch& pending, Item& item, PartitionLog::Outcome outcome);
  // fetch_holes.cc
  /// Moves the item on if the outcome is only a hole, or corruption that an operator has accepted.
  bool pass_hole(const wire::FetchRequest& request, Item& item,
                 const PartitionLog::Outcome& outcome);
  static bool ends_with_dropped_marker(const Replica& replica);

  void let_go(Item& item);
  static void share_frames(std::vector<Item>& items);
  bool is_worth_an_answer(const PendingFetch& pending) const;
  void confirm_end(PendingFetch& pending, size_t index, Replica& replica);
  void set_deadline(PendingFetch& pending);
  void finish(uint64_t id);
  void wait(PendingFetch& pending);
  void mark_ready(PendingFetch& pending);
  /// All but the records.
  wire::FetchAnswer::Item describe(const wire::FetchRequest& request, const Item& item,
                                   const Replica* replica) const;

  const BrokerConfig& config_;
  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  const PartitionLocator& locator_;
  PartitionLog& log_;
  Metrics& metrics_;
  ShowsOffsets shows_offsets_;
  uint64_t& told_pending_;  ///< as of the last turn
  uint64_t& held_bytes_;    ///< found for fetches not answered yet
  uint64_t& requests_total_ = metrics_.counters[counter_name("fetch_requests_total")];
  uint64_t& bytes_total_ = metrics_.counters[counter_name("fetch_bytes_total")];
  uint64_t& parked_partitions_ = metrics_.counters[counter_name("fetch_parked_partitions")];
  Histogram& duration_us_ = metrics_.histograms[kFetchHistogram];
  uint64_t next_id_ = 0;
  FetchSessions sessions_{config_, turn_, store_.boot_id()};
  WaitLists<Waiter> waiters_;
  std::map<uint64_t, PendingFetch> fetches_;
  std::vector<uint64_t> ready_;
  std::map<uint64_t, std::pair<ReadOwner, PartitionLog::DiskRead>> reads_;  ///< by store ticket
  std::map<uint64_t, ReadOwner> confirmations_;                             ///< by read-index token
  std::set<std::pair<Time, uint64_t>> deadlines_;  ///< of fetches without a read under way
};

}  // namespace strandlog::broker
