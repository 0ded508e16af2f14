// PartitionCopy: continues one log with its source's records, for one term as its leader.
#pragma once

#include <deque>

#include "broker/link/copied_entries.h"
#include "broker/link/source_client.h"

namespace strandlog::broker {

/// It appends only while the log's last offset is known to match the source, on this connection and
/// in this leader epoch of the source. Otherwise its next fetch begins at that last offset.
class PartitionCopy {
 public:
  struct Verification {
    uint64_t id = 0;
    Time wanted_until = {};  ///< nobody waits for it after that
    Offset position = {};
    bool has_begun = false;   ///< a running pass notices by this that it must start over
    bool has_passed = false;  ///< it has reached the end once
    uint64_t records = 0;
    uint64_t unsettled_records = 0;  ///< they show that a long pass makes progress
    std::string difference = {};
    std::string error = {};  ///< of the last attempt
    uint64_t shifted_timestamps = 0;
  };

  PartitionCopy(LinkContext& context, const LinkRow& link, const Replica& leader);

  const wire::TopicPartition& where() const { return where_; }
  const SourcePartition& name() const { return name_; }
  /// Null once this broker has lost the leadership, or the link has ended.
  Replica* replica() const;

  // ---- for LinkFetcher
  /// Takes the partition's leader from the source's metadata.
  void locate(const Result<SharedView>& view);
  const SourceView::Leader& source_leader() const { return source_leader_; }
  /// prepare() must read the last offset here before the next fetch.
  bool needs_preparing() const;
  Async<> prepare();
  /// Nothing if it must not be fetched now.
  std::optional<SourceClient::Wanted> next_fetch();
  /// `had_room`: neither a quota nor other partitions can have kept records out of the response.
  Async<> take(SourceClient::Wanted asked, kafka::FetchResponse::Partition fetched,
               uint64_t connection, bool had_room);
  /// The source has refused the offset, and its log begins at `start`.
  Async<> take_start(Offset asked, Offset start);
  /// Records the problem, and delays the next fetch.
  void fail(const Error& why);

  // ---- for reports
  /// Notes what is committed, and raises the partition's conditions.
  void tick();
  void add_to(wire::CopyReport& report) const;

  Verification verification;
  /// Until a verification has passed.
  bool needs_verification = false;

 private:
  struct Check {
    uint64_t connection = 0;
    int32_t epoch = -1;
    Offset end;
    bool operator==(const Check&) const = default;
  };

  /// Stable offsets at the end of the source's log, for which it returns no batch. Redpanda's
  /// compaction leaves them in place of a last tombstone.
  struct EmptyTail {
    Offset from, end;
    Time since;
    int fetches = 0;
  };

  /// Ends of the source that the copy has not committed yet.
  class SeenEnds {
   public:
    void add(Offset end, Time now);
    /// Removes those up to `committed`, and returns when the last of them was seen.
    std::optional<Time> reach(Offset committed);

   private:
    std::deque<std::pair<Offset, Time>> ends_;
  };

  bool is_checked(const Replica& leader) const;
  Result<void> check_end(const FetchedBatch& first);
  Error note_truncation();
  Error diverge(const std::string& cause);
  Result<void> check_room(const Replica& leader) const;
  Async<> append(Offset at, CopiedEntries copied);
  void note_holes(const std::vector<FetchedBatch>& batches, Offset from);
  void note_source_end(const kafka::FetchResponse::Partition& fetched);
  void note_committed(const Replica& leader);
  void note_tail(Offset from, const kafka::FetchResponse::Partition& fetched, bool had_room);
  /// So many fetches have shown it that no slow read can be the cause.
  bool has_empty_tail() const;
  bool is_stopped() const;
  std::string problem() const;

  LinkContext& context_;
  const LinkRow& link_;
  const wire::TopicPartition where_;
  const SourcePartition name_;
  const Uid uid_;
  const Term term_;

  SourceView::Leader source_leader_;
  std::optional<Check> checked_;
  std::optional<std::pair<Offset, OffsetContent>> last_;  ///< a log end, and what precedes it
  std::optional<Error> error_;
  std::optional<EmptyTail> empty_tail_;
  bool has_diverged_ = false;
  bool was_truncated_ = false;  ///< for long, so only an equal last record clears the source
  Time failing_since_, retry_at_, progressed_at_;

  int64_t source_end_ = -1;
  uint64_t unstable_ = 0;  ///< offsets below that end which an open transaction holds back
  SeenEnds seen_ends_, seen_stable_ends_;
  Time caught_up_at_;        ///< it had all that could be copied; at first the election
  int64_t complete_ms_ = 0;  ///< it had all that the source had; at first what the log proves
};

using PartitionCopies = std::map<wire::TopicPartition, std::shared_ptr<PartitionCopy>>;

}  // namespace strandlog::broker
