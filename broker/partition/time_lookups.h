// TimeLookups: finds offsets by the records' own timestamps, exact to the record.
#pragma once

#include <list>
#include <optional>

#include "broker/common/config.h"
#include "broker/common/responder.h"
#include "broker/common/turn.h"
#include "broker/log/partition_log.h"
#include "broker/partition/time_index.h"
#include "broker/replication/replicas.h"
#include "broker/view/partition_locator.h"
#include "store/store.h"

namespace strandlog::broker {

/// A lookup walks the log from its start, because timestamps need not rise. It skips what the
/// TimeIndex rules out and reads the rest. Each request reads at most 1 MiB per turn, 16 requests
/// run at a time, and 1000 wait. A request that times out leaves its progress in the index.
class TimeLookups {
 public:
  TimeLookups(const BrokerConfig& config, const Turn& turn, const Replicas& replicas,
              const PartitionLocator& locator, PartitionLog& log, TimeIndex& index)
      : config_(config),
        turn_(turn),
        replicas_(replicas),
        locator_(locator),
        log_(log),
        index_(index) {}

  void handle(const ReplyTo& to, const wire::OffsetsForTimesRequest& request, uint32_t deadline_ms);
  void on_read(const store::ReadDone& event);
  void on_download(Uid uid);
  /// Advances the running requests by one read each, and expires requests.
  void run();
  /// run() can make progress without the disk.
  bool is_ready() const;

 private:
  struct Lookup {
    ReplyTo to;
    Time deadline;
    wire::OffsetsForTimesRequest request;
    wire::OffsetsForTimesAnswer answer;  ///< the next item is the one in progress
    Offset position = {};
    std::optional<int64_t> highest = {};  ///< so far, while looking for wire::kMaxTimestamp
    std::optional<PartitionLog::DiskRead> reading = {};
    Uid awaits_download = {};  ///< meanwhile it does not count as running

    bool is_done() const { return answer.items.size() == request.items.size(); }
    wire::OffsetsForTimesRequest::Item& item() { return request.items[answer.items.size()]; }
    /// False if the item can pass a range with this highest timestamp.
    bool must_read(int64_t max_timestamp_ms, bool has_deleted_records);
    void fail(const Error& error) { finish_item(wire::WireError{error.code, error.text, {}, {}}); }
    void finish_item(std::optional<wire::WireError> error, Offset offset = {},
                     std::optional<int64_t> timestamp_ms = {});
  };

  /// The leader of the current item; null after finishing the item with an error.
  const Replica* leader_for(Lookup& lookup) const;
  void step(Lookup& lookup);
  void skip_indexed(Lookup& lookup, const Replica& replica) const;
  void search(Lookup& lookup, const Replica& replica, PartitionLog::Outcome outcome);
  /// False if it has finished the item.
  bool search_batch(Lookup& lookup, const EntryView& entry) const;

  const BrokerConfig& config_;
  const Turn& turn_;
  const Replicas& replicas_;
  const PartitionLocator& locator_;
  PartitionLog& log_;
  TimeIndex& index_;
  std::list<Lookup> lookups_;  ///< in the order of arrival
};

}  // namespace strandlog::broker
