// PartitionLog: locates, reads and counts a partition's offsets, wherever they lie.
#pragma once

#include <variant>

#include "broker/log/gap_index.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

class RemoteReader;

/// One object serves all replicas of an event loop. No call waits. docs/design/architecture.md has
/// a diagram of the ranges.
class PartitionLog {
 public:
  enum class Location : uint8_t {
    kDeleted,  ///< below the log start
    kSkipped,  ///< below it too, but only a restore's jump lies between them
    kCompacted,
    kRemote,  ///< only the archive has it
    kLocal,   ///< also at or above the end
  };

  struct Query {
    Offset from;
    Index last;              ///< of the local log
    uint64_t max_bytes = 1;  ///< the first entry may be larger
    bool lists_aborted = false;
    bool reads_ahead = false;
    bool is_of_copy = false;  ///< what this replica cannot read is lost, whatever the others have
    bool is_exact = false;  ///< it reads little more than it returns, from the disk or the archive
  };

  // ---- the outcomes of a read, besides an Error
  /// Entries from one location. They cover the offsets up to `end`. Empty: read again.
  struct Run {
    Location location = Location::kLocal;
    std::vector<Bytes> entries = {};
    Offset end = {};
    bool is_cut = false;  ///< more could be read at once
    std::vector<wire::TransactionRange> aborted = {};
  };
  /// Nobody has the records up to `end`.
  struct Lost {
    Offset end;
    std::string why;
  };
  /// Pass it to finish(), with the store's event for its ticket.
  struct DiskRead {
    uint64_t ticket = 0;
    Uid uid;
    Query query;
    store::SharedPrefix prefix = {};  ///< if it reads that; a pass may replace it meanwhile
  };
  /// Read again when RemoteCache::run() names the replica.
  struct Download {
    std::optional<Error> failure;  ///< of the last attempt
  };
  using Outcome = std::variant<Run, Lost, DiskRead, Download, Error>;

  /// What is known of a compacted part or a remote node without reading it.
  struct Summary {
    Offset begin;
    int64_t max_timestamp_ms = -1;
    int64_t appended_ms = 0;
  };
  /// Where to read for the last records of a log.
  struct Tail {
    Offset from;
    uint64_t records = 0;
  };

  /// `remote` may be null if no log is tiered.
  PartitionLog(const BrokerConfig& config, const Turn& turn, store::Store& store,
               Replicas& replicas, const Catalog& catalog, const PeerHealth& health,
               RemoteReader* remote = nullptr)
      : config_(config),
        turn_(turn),
        store_(store),
        replicas_(replicas),
        catalog_(catalog),
        health_(health),
        remote_(remote) {}

  Location locate(const Replica& replica, Offset offset) const;
  /// The offsets between `from` and the log start, without a restore's jump. Nothing if they may
  /// include another gap, whose bounds were deleted with it.
  std::optional<uint64_t> count_deleted(const Replica& replica, Offset from) const;
  /// kExpired if the offset is deleted.
  Outcome read(const Replica& replica, const Query& query);
  /// A Run, Lost, or kFaulty.
  Outcome finish(const DiskRead& begun, const store::ReadDone& event) const;

  // ---- searches below the local start. `from` must not be below the log start.
  /// Passes what `wants` rejects, at most up to the local start. kBusy is like a Download.
  Result<Offset> seek(const Replica& replica, Offset from,
                      const std::function<bool(const Summary&)>& wants);
  /// The same for what was appended before `ms`.
  Result<Offset> seek_appended(const Replica& replica, Offset from, int64_t ms);
  /// Passes the compacted parts that have no record.
  static Offset seek_records(const Replica& replica, Offset from);

  // ---- gaps and counts: partition_log_counts.cc
  // They give nothing while gaps are being searched. Counts must not depend on the archive, so they
  // wait for it only until `deadline`, and then go without the remote gaps that are still unknown.
  /// It has the gaps from `from` on, except in the compacted prefix. Valid until the next call.
  const GapIndex* gaps(const Replica& replica, Offset from, Time deadline);
  /// The records in [from, to), without reading them. It may include transaction markers, and the
  /// other records of a compacted part that lies only partly in the range.
  std::optional<uint64_t> count(const Replica& replica, Offset from, Offset to, Time deadline);
  /// The last `records` before `end`, or fewer at the log start. A marker and a lost range each
  /// count as one. In the compacted prefix, it gives whole parts, and counts all their records.
  std::optional<Tail> find_before(const Replica& replica, Offset end, uint64_t records,
                                  Time deadline);
  /// Whether local offsets outside the gaps can lack a record, so that only a read counts exactly.
  bool may_have_holes(const Replica& replica) const;
  /// The records of an entry that it has read, from an offset on.
  uint64_t count_in(const EntryView& entry, Offset from) const;
  /// The compacted part that `from` divides, if only a read can tell how many records follow in it.
  static const store::CompactedPrefix::Part* divided_part(const Replica& replica, Offset from);

  // ---- corruption
  /// The leader's follower on that broker has corrupt entries.
  bool is_corrupt_on(const Replica& leader, BrokerId broker) const;
  /// The topic's accepted.corruption has the lost records that end before this offset.
  bool is_loss_accepted(const Replica& replica, Offset end) const;
  /// The offset after the entries of a failed read, if no replica and no archive has them.
  std::optional<Offset> end_of_loss(const Replica& replica, const store::ReadDone& event) const;
  /// The archive cannot replace the corrupt entries that begin at `first`. It holds for this term.
  void set_unrepairable(const Replica& leader, Index first);
  bool is_unrepairable(const Replica& leader, Index first) const;
  /// As RemoteCache::take_failures().
  std::map<Uid, uint64_t> take_remote_failures();

  void on_read(const store::ReadDone& event);
  void on_download(Uid uid);
  /// Forgets the replicas that no longer lead.
  void tick();

 private:
  struct GapSearch {
    GapIndex index;
    std::optional<DiskRead> reading;
    std::optional<Offset> downloading;
  };

  Outcome read_remote(const Replica& replica, const Query& query);
  Run run_of(const Replica& replica, const DiskRead& begun, const store::ReadResult& result) const;
  void take_probe(const Replica& replica, GapIndex& index, Offset at, const Outcome& outcome) const;

  const BrokerConfig& config_;
  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  RemoteReader* remote_;
  std::map<Uid, GapSearch> searches_;
  std::map<uint64_t, Uid> probe_reads_;  ///< by ticket
  std::set<std::tuple<Uid, Term, Index>> unrepairable_;
  Time next_cleanup_;
};

}  // namespace strandlog::broker
