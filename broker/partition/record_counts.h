// RecordCounts: how many records a partition has from an offset on. All lag is counted here.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <utility>

#include "broker/common/responder.h"
#include "broker/log/partition_log.h"
#include "broker/partition/time_index.h"
#include "broker/view/partition_locator.h"

namespace strandlog::broker {

/// A count leaves out transaction markers, gaps and what compaction has
/// removed. It takes what it can from the TimeIndex, and reads the rest of a log with transactions
/// for up to 200 ms. After that, unread markers count as records, and the next request continues
/// the reading. Sixteen requests run at a time, with one read per turn each, and 1000 wait. Ages
/// are looked up during the first half of a request's time, and stay unknown after that.
class RecordCounts {
 public:
  RecordCounts(const Turn& turn, const Replicas& replicas, const PartitionLocator& locator,
               PartitionLog& log, TimeIndex& index)
      : turn_(turn), replicas_(replicas), locator_(locator), log_(log), index_(index) {}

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
  /// A log, the index of a compacted part or 0, and the first offset.
  using Scan = std::tuple<GroupId, Index, Offset>;
  struct Count {
    ReplyTo to;
    Time deadline, scans_until, awaits_archive_until, finds_ages_until;
    wire::CountRecordsRequest request;  ///< each `from` advances as it is counted
    wire::CountRecordsAnswer answer = {};
    size_t item = 0;
    std::optional<PartitionLog::DiskRead> reading = {};
    Scan scan = {};  ///< of that read
    bool awaits_gaps = false;
    std::optional<Offset> first = {};  ///< of the current item; it advances to its first record

    void add(const Range& range);
  };

  void step(Count& count);
  /// Counts the next range of the current item. False if it has begun a read, or has to wait.
  bool advance(Count& count, const Replica& replica);
  void take(Count& count, const PartitionLog::Outcome& outcome);
  /// Like advance(), for the age of the current item, once that is counted.
  bool find_age(Count& count, const Replica& replica);
  void take_age(Count& count, const PartitionLog::Outcome& outcome) const;
  void set_age(Count& count, int64_t appended_ms) const;
  Range count_entries(const Scan& scan, const PartitionLog::Run& run);
  Range count_part(const Scan& scan, const PartitionLog::Run& run) const;

  const Turn& turn_;
  const Replicas& replicas_;
  const PartitionLocator& locator_;
  PartitionLog& log_;
  TimeIndex& index_;
  std::list<Count> counts_;  ///< in the order of arrival
  /// Results of reads, so that an idle group costs no read per scrape.
  std::map<Scan, Range> scanned_;
};

}  // namespace strandlog::broker
