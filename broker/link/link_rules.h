// When a link may be promoted or reversed. Pure.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "broker/catalog/link_tables.h"
#include "wire/link/messages.h"

namespace strandlog::broker {

/// What the controller has found in a thorough round.
struct PromotionFacts {
  struct Partition {
    wire::CopyReport report;
    std::optional<Offset> source_end;  ///< read after the report
    bool is_unverified = false;        ///< as stored for its topic
  };
  std::vector<Partition> partitions = {};
  size_t partitions_at_source = 0, linked_partitions = 0;  ///< after the round
  bool has_failed_step = false;
  bool is_source_quiet = true;
  bool has_doubtful_groups = false;  ///< and the operator has not chosen to ignore them
  bool wants_verification = false;
  std::vector<BrokerId> over_budget = {};
};

struct PromotionBlocker {
  enum class Reason {
    kFailedStep,
    kSourceChanging,
    kDoubtfulGroups,
    kOverBudget,  ///< `subject` is an index into over_budget
    // For these, it is an index into partitions:
    kCopyProblem,
    kUnverified,
    kBehind,
    kVerifying,
    kPartitionsChanged,  ///< only if nothing else blocks
  };
  Reason reason;
  size_t subject = 0;
  bool operator==(const PromotionBlocker&) const = default;
};

/// None: a promotion loses no record and no offset.
std::vector<PromotionBlocker> promotion_blockers(const PromotionFacts& facts);

/// What a link has seen of a group or queue on this cluster.
struct GroupUse {
  bool is_used_here = false;    ///< a consumer here has changed it, or keeps the link from doing so
  bool matches_source = false;  ///< although it is used here
  /// Of the source's position that was last copied whole. A new controller does not know it.
  std::optional<GroupDigest> copied_digest = {};
};

enum class GroupOwner {
  kSource,
  kThisCluster,  ///< it has advanced only here
  kBoth,         ///< the use here may be a stray consumer's, so only a promotion by name decides
};

/// `moved_digest` is the source's position when the group was first found to have moved.
GroupOwner judge_group(const GroupUse& use, const std::optional<GroupDigest>& moved_digest,
                       const GroupDigest& digest);

enum class ReversalVerdict {
  kContinues,          ///< its last record is the source's
  kNeedsVerification,  ///< that record is gone, but the source had copied all of the topic
  kUndecided,          ///< it depends on a partition with kUnsettled
  // These keep the link from being reversed:
  kUnsettled,  ///< its end is unknown
  kDiverged,
  kMayHaveMore,  ///< its last record is gone, and the topic may have grown since it was copied
};

/// One for each report of the step kCompareEnds. `fully_copied` are the topics that still end where
/// the source's link has stopped copying them.
std::vector<ReversalVerdict> judge_reversal(const std::vector<wire::CopyReport>& reports,
                                            const std::set<TopicId>& fully_copied);

}  // namespace strandlog::broker
