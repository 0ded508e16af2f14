// ReplayPlanner: resolves the ranges of a replay, and refuses one that would do harm.
#pragma once

#include "base/time_window.h"
#include "client/replay/bound_finder.h"
#include "client/replay/saved_position.h"

namespace strandlog::client {

/// It only reads from the cluster.
class ReplayPlanner {
 public:
  ReplayPlanner(const ReadContext& context, const ReplaySpec& spec, milliseconds request_timeout)
      : context_(context), spec_(spec), finder_(context, request_timeout) {}

  Result<void> make();
  /// Plans the starts anew if another run has moved the position since make(). The ends stay.
  Result<void> follow_position();

  const ReplayPlan& plan() const { return plan_; }
  TimeWindow window() const;
  const TopicSummary& source() const { return source_; }
  const std::optional<TopicSummary>& target() const { return target_; }
  const PositionOwner& owner() const { return owner_; }
  /// The saved offsets of the chosen partitions.
  Offsets saved_offsets() const;
  /// Whether the partition's position is saved with this owner.
  bool is_owned(const TopicPartition& where) const;

 private:
  Result<void> find_topics();
  Result<void> await_end_time() const;
  Result<void> find_ends();
  Result<void> find_starts();
  Result<void> check_owner();
  Result<void> check_target() const;
  Result<void> check_not_compacted() const;
  Result<void> check_saved(const Offsets& saved) const;
  Result<void> check_order(const Offsets& starts, size_t fresh) const;
  Result<void> pass_deleted(BoundFinder::Starts& starts) const;
  void add_range(ReplayRange range);

  const ReadContext& context_;
  const ReplaySpec& spec_;
  BoundFinder finder_;
  TopicSummary source_;
  std::optional<TopicSummary> target_;
  std::vector<TopicPartition> partitions_;
  std::optional<GroupDescription> position_;
  PositionOwner owner_;
  bool resumes_target_ = false;  ///< the name has written to a topic of that name before
  bool has_awaited_ = false;     ///< open transactions, so the run need not wait again
  Offsets ends_;
  std::vector<ReplayGap> held_;  ///< where an open transaction hides the end
  ReplayPlan plan_;
};

Result<int64_t> compacted_end_of(const TopicDescription& topic, const TopicPartition& where);
ReplayGap unreadable_gap(const TopicPartition& where, int64_t from, int64_t to, const Error& why);
ReplayGap transaction_gap(const TopicPartition& where, int64_t from, int64_t to);

}  // namespace strandlog::client
