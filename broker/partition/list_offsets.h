// ListOffsets: where partitions begin and end, as a majority confirms it, and what came at a time.
#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/common/config.h"
#include "broker/common/responder.h"
#include "broker/common/turn.h"
#include "broker/log/partition_log.h"
#include "broker/replication/replicas.h"
#include "broker/view/partition_locator.h"
#include "store/store.h"

namespace strandlog::broker {

class ListOffsets {
 public:
  ListOffsets(const BrokerConfig& config, const Turn& turn, store::Store& store, Replicas& replicas,
              const PartitionLocator& locator, PartitionLog& log)
      : config_(config),
        turn_(turn),
        store_(store),
        replicas_(replicas),
        locator_(locator),
        log_(log) {}

  /// Answers once a majority has confirmed every end and the disk told what was asked of it, or
  /// when `deadline_ms` is over.
  void handle(const ReplyTo& to, const wire::ListOffsetsRequest& request, uint32_t deadline_ms);
  void on_read_index(const raft::ReadReady& ready);
  void on_read(const store::ReadDone& event);
  void on_download(Uid uid);
  void expire();
  Time next_deadline() const;

 private:
  using Item = wire::ListOffsetsAnswer::Item;
  struct Pending {
    ReplyTo to;
    Time deadline;
    std::vector<int64_t> times;  ///< as asked, in the order of the answer's items
    wire::ListOffsetsAnswer answer;
    std::set<size_t> open;
    std::multimap<Uid, size_t> downloading;  ///< some of those items, by replica
  };
  struct Owner {
    uint64_t id;
    size_t item;
    bool is_before_gap = false;  ///< a store read of the last entry before lost ones
  };
  std::optional<Owner> take_owner(uint64_t token);
  /// Who leads it here; null with the item's error.
  const Replica* leading(Item& item) const;
  // Each is false while a disk read follows.
  bool begin(Item& item, int64_t appended_ms, const Owner& owner);
  bool read(Item& item, const Replica& replica, const store::ReadFrom& from, const Owner& owner);
  bool pass_lost(Item& item, const store::ReadDone& event, Owner owner);
  void take(Item& item, const store::ReadResult& result, const Owner& owner) const;
  void close(const Owner& owner);
  void finish(uint64_t id);

  const BrokerConfig& config_;
  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  const PartitionLocator& locator_;
  PartitionLog& log_;
  uint64_t next_id_ = 0;
  std::set<uint64_t> open_reads_;  ///< the tickets of store reads
  std::map<uint64_t, Pending> pending_;
  std::map<uint64_t, Owner> owners_;               ///< by token of a read-index or store read
  std::set<std::pair<Time, uint64_t>> deadlines_;  ///< with whose they are
};

}  // namespace strandlog::broker
