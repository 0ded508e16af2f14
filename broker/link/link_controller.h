// LinkController: serves the requests about links, for one term as the controller.
#pragma once

#include "broker/link/link_sync.h"

namespace strandlog::broker {

class LinkController {
 public:
  explicit LinkController(LinkContext& context) : context_(context) {}

  void tick();
  Async<wire::AnswerBody> serve(wire::LinkRequest request);

 private:
  Async<wire::LinkStatus> act(wire::LinkRequest request);
  /// With a `verification`, the leaders begin or continue it.
  Async<wire::LinkStatus> describe(LinkRow link, uint64_t verification = 0);
  Async<wire::LinkStatus> create(wire::LinkRequest request);
  Async<wire::LinkStatus> verify(LinkRow link, uint64_t verification);
  Async<wire::LinkStatus> promote(LinkRow link, wire::LinkRequest request);
  Async<wire::LinkStatus> fail_over(LinkRow link, bool dry_run);
  Async<wire::LinkStatus> fail_over_topics(LinkRow link, wire::LinkRequest request);
  Async<wire::LinkStatus> remove(LinkRow link);

  /// Makes the transition, and reports the link's new state.
  Async<LinkRow> change(const std::string& name, const std::string& id,
                        wire::ChangeLink::Transition transition);
  Async<LinkRow> store_options(SyncRound& round, std::optional<LinkRow> existing, bool reverses);
  bool is_release_due();
  /// Gives each row its LinkSync. A request may keep one whose row has changed.
  void follow_rows();
  /// Null if the row has changed.
  std::shared_ptr<LinkSync> sync_of(const LinkRow& link);

  LinkContext& context_;
  uint64_t last_verification_ = 0;
  std::map<std::string, std::shared_ptr<LinkSync>> syncs_;
  Index followed_catalog_;
  /// Catalog::serving_version() and next_creation() when topics were last examined for a release.
  Index released_version_;
  uint64_t released_creation_ = 0;
  Time next_release_, next_hold_check_;
  std::optional<Async<>> releasing_, checking_holds_;
};

}  // namespace strandlog::broker
