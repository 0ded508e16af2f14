// RecordCounts: how many records a partition has from an offset on. All lag is counted here.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "broker/common/responder.h"
#include "broker/partition/time_index.h"
#include "broker/view/partition_locator.h"

namespace strandlog::broker {

/// A count leaves out transaction markers, the gaps of forced recoveries and what compaction has
/// removed. It takes what it can from the TimeIndex, and reads the rest of a log with transactions
/// for up to 200 ms. After that, unread markers count as records, and the next request continues
/// the reading. Sixteen requests run at a time, with one read per turn each, and 1000 wait.
class RecordCounts {
 public:
  RecordCounts(const Turn& turn, store::Store& store, const Replicas& replicas,
               const PartitionLocator& locator, TimeIndex& index)
      : turn_(turn), store_(store), replicas_(replicas), locator_(locator), index_(index) {}

  void handle(const ReplyTo& to, const wire::CountRecordsRequest& request, uint32_t deadline_ms);
  void on_read(const store::ReadDone& event);
  void run();
  /// run() can make progress without the disk.
  bool is_ready() const;

 private:
  struct Range {
    Offset end;
    uint64_t records = 0;
  };
  struct Count {
    ReplyTo to;
    Time deadline, scans_until;
    wire::CountRecordsRequest request;  ///< each `from` advances as it is counted
    wire::CountRecordsAnswer answer = {};
    size_t item = 0;
    std::optional<Offset> reading_at = {};
    GroupId group = {};  ///< of that read

    void add(const Range& range);
  };

  void step(uint64_t ticket, Count& count);
  /// Counts what needs no read. Returns the read that comes next, or nothing at the end.
  std::optional<store::ReadRequest> advance(Count& count, const Replica& replica, size_t& ranges);
  void take(Count& count, const store::ReadResult& result);

  const Turn& turn_;
  store::Store& store_;
  const Replicas& replicas_;
  const PartitionLocator& locator_;
  TimeIndex& index_;
  uint64_t last_ticket_ = kCountTickets;
  std::map<uint64_t, Count> counts_;  ///< by ticket, which is the order of arrival
  /// Results of reads, by first offset, so that an idle group costs no read per scrape.
  std::map<std::pair<GroupId, Offset>, Range> scanned_;
};

}  // namespace strandlog::broker
