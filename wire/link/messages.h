// Requests about links, and their responses. From feature level 17.
#pragma once

#include "wire/link/state.h"

namespace strandlog::wire {

/// For the controller. Each action can be repeated.
struct LinkRequest {
  enum class Action : uint8_t {
    kDescribe = 0,
    kCreate = 1,
    kReverse = 2,
    kVerify = 3,
    kPromote = 4,
    kFailOver = 5,
    kDelete = 6,
    kFailOverTopics = 7  ///< from feature level 24: those that `promoted_topics` match
  };
  Action action = Action::kDescribe;
  std::string name = {};  ///< empty with kDescribe: all links, without their topics
  bool dry_run = false;
  std::string source = {};               ///< empty: the link's name
  std::vector<std::string> topics = {};  ///< glob patterns; none: all
  std::vector<std::string> excluded = {};
  bool copies_acls = false;
  uint32_t replication = 0;     ///< 0: the cluster's default
  uint64_t verification = 0;    ///< 0: kVerify begins one, and kPromote needs none
  uint32_t quiet_ms = 0;        ///< for which the source must not have changed
  bool ignores_groups = false;  ///< with members at the source, or other offsets here
  // From feature level 21:
  bool copies_quotas = false;
  bool copies_users = false;
  bool copies_certificates = false;  ///< the users' logins by client certificate
  bool accepts_empty_tails = false;
  std::vector<std::string> adopted = {};  ///< glob patterns of empty topics that become copies
  /// Glob patterns. With any of them, kPromote covers only what they match.
  std::vector<std::string> promoted_topics = {}, promoted_groups = {};
  bool operator==(const LinkRequest&) const = default;
};

struct LinkedTopic {
  std::string name = {};
  uint32_t partitions = 0;
  int64_t lag = -1;  ///< offsets; -1: unknown
  uint64_t lag_ms = 0;
  uint64_t bytes = 0;            ///< of one replica; in a plan, at the source
  bool is_size_partial = false;  ///< in a plan: the source has not told all of it
  bool operator==(const LinkedTopic&) const = default;
};

struct LinkVerification {
  uint64_t id = 0;
  bool is_complete = false;
  uint64_t partitions = 0;  ///< that are compared
  uint64_t records = 0;
  std::vector<std::string> differences = {};
  bool operator==(const LinkVerification&) const = default;
};

struct LinkStatus {
  std::string name = {};
  std::string source = {};
  std::string state = {};
  LinkedTopic total = {};
  std::vector<LinkedTopic> topics = {};
  uint64_t groups = 0;
  std::vector<std::string> notes = {};  ///< what is not carried over
  std::vector<std::string> problems = {};
  std::vector<std::string> waits = {};  ///< why it cannot be promoted yet
  LinkVerification verification = {};
  int64_t progress_age_ms = -1;  ///< since the source had the copied offsets and jobs; -1: unknown
  bool operator==(const LinkStatus&) const = default;
};

struct LinkAnswer {
  std::vector<LinkStatus> links = {};
  bool operator==(const LinkAnswer&) const = default;
};

/// From the controller to the leader of the partitions.
struct LinkStepRequest {
  enum class Step : uint8_t {
    kReport = 0,
    kVerify = 1,
    kReach = 2,
    kCompareEnds = 3,
    // From feature level 24:
    kCut = 4,     ///< at a source: a confirmed report, with the `open` transactions
    kSettle = 5,  ///< commits the copied transactions that the catalog allows
    kAbort = 6,   ///< after a failover: aborts the others
  };
  Step step = Step::kReport;
  uint64_t catalog_index = 0;  ///< the leader's catalog must have come this far
  std::vector<TopicPartition> partitions = {};
  uint64_t verification = 0;
  std::string source = {};   ///< for kReach and kCompareEnds
  std::string cluster = {};  ///< the ID that the source must have
  bool operator==(const LinkStepRequest&) const = default;
};

struct CopyReport {
  TopicPartition where = {};
  int64_t end = -1;         ///< the high watermark; -1: it has no leader
  bool is_settled = false;  ///< nothing uncommitted follows
  uint64_t bytes = 0;
  uint64_t expiring = 0;    ///< offsets that local retention would delete
  int64_t source_end = -1;  ///< as last seen; -1: never
  uint64_t lag_ms = 0;
  int64_t complete_ms = -1;  ///< it has all that the source had at this time
  bool is_checked = false;   ///< its end matches the source
  bool has_diverged = false;
  bool needs_verification = false;
  std::string problem = {};
  int64_t verified_end = -1;  ///< -1: the first pass has not ended
  uint64_t verified_records = 0;
  std::string difference = {};
  uint64_t unstable = 0;            ///< offsets at the source that an open transaction holds back
  uint64_t shifted_timestamps = 0;  ///< verified records that differ only in their timestamps
  bool is_pending = false;          ///< kCompareEnds has run out of time, and can be repeated
  bool is_stopped = false;          ///< it copies nothing until an operator acts
  uint64_t unsettled = 0;           ///< offsets here that an open transaction holds back
  // For kCut:
  bool has_transactions = false;  ///< open or ended ones
  std::vector<OpenTransaction> open = {};
  bool operator==(const CopyReport&) const = default;
};

struct LinkStepAnswer {
  std::vector<CopyReport> reports = {};
  bool operator==(const LinkStepAnswer&) const = default;
};

}  // namespace strandlog::wire
