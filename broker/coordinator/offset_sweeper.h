// OffsetSweeper: removes the committed offsets of deleted topics.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/coordinator/coordinator_logs.h"

namespace strandlog::broker {

/// After the catalog or a leadership has changed, it passes over the groups that this broker
/// coordinates, a few thousand offsets per tick.
///
/// A topic that this broker's catalog lacks may be new instead of purged. So after a pass, the
/// sweeper asks the controller for its confirmed index. A topic that is still missing once that
/// index is applied is purged, and the next pass removes its offsets.
class OffsetSweeper {
 public:
  OffsetSweeper(const ShardContext& context, CoordinatorLogs& logs)
      : context_(context), logs_(logs) {}

  void tick();

 private:
  enum class Phase : uint8_t { kIdle, kSweeping, kAsking };

  void begin_pass_if_due();
  void sweep();
  /// Returns how many offsets it has read.
  Result<size_t> sweep_group(const CoordinatorLogs::Led& log, const std::string& group);
  void end_pass();
  Async<> confirm_missing();

  const ShardContext context_;
  CoordinatorLogs& logs_;
  Phase phase_ = Phase::kIdle;
  Time next_pass_;
  Time next_routine_pass_;
  Index swept_catalog_;
  std::map<Uid, Term> swept_terms_;
  std::vector<Uid> logs_left_;
  std::string last_group_;                ///< of logs_left_.back()
  std::map<TopicId, std::string> names_;  ///< kept until a topic's offsets are gone
  std::set<TopicId> deleted_;             ///< could be undeleted when this pass began
  std::set<TopicId> announced_;  ///< the same for the last pass, so they have their tombstones
  std::set<TopicId> missing_;    ///< found by this pass
  std::set<TopicId> suspects_;   ///< found before the controller had `confirmed_index_`
  Index confirmed_index_;
  std::optional<Async<>> confirming_;
};

}  // namespace strandlog::broker
