// LinkSync: the controller's work for one link, while the link's row stays the same.
#pragma once

#include "broker/link/access_sync.h"
#include "broker/link/group_sync.h"
#include "broker/link/link_rules.h"
#include "broker/link/link_status.h"
#include "broker/link/topic_sync.h"
#include "broker/link/whole_queues.h"

namespace strandlog::broker {

/// Every five seconds, it follows the source of a link that copies. For a week after a promotion,
/// it watches the source for late writes.
class LinkSync {
 public:
  struct Readiness {
    wire::LinkStatus status;
    std::vector<PromotionBlocker> blockers;  ///< `status` has them as its `waits`
    std::map<TopicId, uint64_t> ends;  ///< see LinkProgress
  };

  LinkSync(LinkContext& context, LinkRow link)
      : context_(context), link_(std::move(link)), client_(context, link_.source, link_.cluster) {}

  const LinkRow& link() const { return link_; }
  /// Starts a round if one is due, and raises the link's conditions.
  void tick();
  /// Adds what the last round has found.
  void add_to(wire::LinkStatus& status) const;
  /// A round has given the link all of its topics.
  bool has_topics() const { return has_topics_; }
  /// Copies the last offsets and configs, and finds out whether a promotion could lose anything.
  Async<Readiness> prepare_promotion(wire::LinkRequest request);

 private:
  Async<> run_routine();
  Async<> run(SyncRound& round, uint64_t verification);
  Async<> follow(SyncRound& round, uint64_t verification);
  void note_changes(const SyncRound& round);
  Async<> keep_findings(SyncRound& round);
  PromotionFacts promotion_facts(const SyncRound& round, const wire::LinkRequest& request) const;
  void explain(const PromotionBlocker& blocker, const PromotionFacts& facts, const SyncRound& round,
               wire::LinkStatus& status) const;
  Async<> watch_late_writes();

  LinkContext& context_;
  const LinkRow link_;
  SourceClient client_;
  TopicSync topics_;
  AccessSync access_;
  GroupSync groups_;
  WholeQueues queues_;
  bool is_locked_ = false, has_topics_ = false;
  Time next_round_;

  // ---- of the last round
  LinkFindings findings_ = progress_of_link(context_.catalog, link_.name).findings;
  std::vector<std::string> problems_;
  std::optional<Time> failing_since_;
  std::map<SourcePartition, Offset> source_ends_;
  std::map<std::string, uint64_t> positions_;
  Time changed_at_ = context_.turn.now;
  std::string change_ = "the source has not been watched for long enough";

  std::optional<Async<>> routine_;
};

}  // namespace strandlog::broker
