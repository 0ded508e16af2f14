// LinkSync: the controller's work for one link, while the link's row stays the same.
#pragma once

#include "broker/link/access_sync.h"
#include "broker/link/link_status.h"
#include "broker/link/progress_sync.h"
#include "broker/link/promotion.h"
#include "broker/link/topic_sync.h"

namespace strandlog::broker {

/// Every five seconds, it follows the source of a link that copies. For a week after a promotion,
/// it watches the source for late writes.
class LinkSync {
 public:
  LinkSync(LinkContext& context, LinkRow link)
      : context_(context), link_(std::move(link)), client_(context, link_.source, link_.cluster) {}

  const LinkRow& link() const { return link_; }
  /// Starts a round if one is due, and raises the link's conditions.
  void tick();
  /// Adds what the last round has found.
  void add_to(wire::LinkStatus& status) const;
  /// A round has given the link all of its topics.
  bool has_topics() const { return has_topics_; }
  /// No round begins while the caller holds it.
  LinkLock lock() { return LinkLock(is_locked_); }
  LinkLock lock_progress() { return progress_.lock(); }
  /// Copies the last offsets and configs, and finds out whether a promotion could lose anything.
  /// The caller must hold the lock() until it has stored the result.
  Async<Promotion> prepare_promotion(wire::LinkRequest request);
  /// For a promoted link: adds how the source now differs from this cluster. If the source has
  /// responded, the status's verification is complete.
  Async<> compare_with_source(wire::LinkStatus& status, bool ignores_groups);

 private:
  Async<> run_routine();
  Async<> run(SyncRound& round, uint64_t verification);
  Async<> follow(SyncRound& round, uint64_t verification);
  Async<> keep_findings(SyncRound& round);
  Async<> watch_late_writes(SyncRound& round);

  LinkContext& context_;
  const LinkRow link_;
  SourceClient client_;
  TopicSync topics_;
  AccessSync access_;
  ProgressSync progress_;
  bool is_locked_ = false, has_topics_ = false;
  Time next_round_;

  // ---- of the last round
  LinkFindings findings_ = progress_of_link(context_.catalog, link_.name).findings;
  std::vector<std::string> problems_;
  std::optional<Time> failing_since_;
  std::vector<std::string> late_writes_;
  std::set<std::string> followed_groups_;
  SourceChanges changes_;

  std::optional<Async<>> routine_;
};

}  // namespace strandlog::broker
