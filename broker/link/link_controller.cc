#include "broker/link/link_controller.h"

#include "broker/common/event_kinds.h"
#include "broker/link/access_sync.h"
#include "broker/link/empty_topics.h"
#include "broker/link/link_plan.h"
#include "broker/link/reversal.h"
#include "broker/link/topic_release.h"
#include "broker/link/unread_holds.h"
#include "broker/state/earlier_copies.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kReleaseCheckMs = 250, kHoldCheckMs = 15'000;

std::optional<LinkRow> stored_link(const Catalog& catalog, const std::string& name) {
  const LinkRow* link = find_link(catalog, name);
  return link ? std::optional(*link) : std::nullopt;
}

Error link_has_ended(const LinkRow& link) {
  return {Code::kConflict,
          "link " + link.name +
              (link.state == LinkRow::State::kPromoted ? " was promoted" : " has failed over")};
}

}  // namespace

void LinkController::tick() {
  follow_rows();
  for (const auto& [name, sync] : syncs_) sync->tick();
  if (context_.turn.now >= next_hold_check_ && (!checking_holds_ || checking_holds_->is_done())) {
    next_hold_check_ = context_.turn.now.plus_ms(kHoldCheckMs);
    checking_holds_.emplace(release_read_holds(context_));
  }
  if (releasing_ && releasing_->is_done()) {
    if (!releasing_->take().ok()) released_catalog_ = {};
    releasing_.reset();
  }
  if (releasing_ || released_catalog_ == context_.catalog.applied() ||
      context_.turn.now < next_release_)
    return;
  released_catalog_ = context_.catalog.applied();
  next_release_ = context_.turn.now.plus_ms(kReleaseCheckMs);
  releasing_.emplace(release_linked_topics(context_));
}

void LinkController::follow_rows() {
  const Catalog& catalog = context_.catalog;
  if (std::exchange(followed_catalog_, catalog.applied()) == catalog.applied()) return;
  std::erase_if(syncs_, [&](const auto& one) {
    return stored_link(catalog, one.first) != one.second->link();
  });
  for (const auto& [name, link] : links_of(catalog)) {
    if (!syncs_.contains(name)) syncs_[name] = std::make_shared<LinkSync>(context_, link);
  }
}

std::shared_ptr<LinkSync> LinkController::sync_of(const LinkRow& link) {
  follow_rows();
  const auto found = syncs_.find(link.name);
  return found != syncs_.end() && found->second->link() == link ? found->second : nullptr;
}

Async<wire::AnswerBody> LinkController::serve(wire::LinkRequest request) {
  wire::LinkAnswer answer;
  if (request.action == wire::LinkRequest::Action::kDescribe && request.name.empty()) {
    std::list<Async<wire::LinkStatus>> tasks;
    for (const auto& [name, link] : links_of(context_.catalog)) tasks.push_back(describe(link));
    for (auto& task : tasks) {
      CO_ASSIGN(answer.links.emplace_back(), co_await task);
      answer.links.back().topics.clear();
    }
  } else {
    AWAIT_TRY(context_.confirm_catalog());
    AWAIT_ASSIGN(answer.links.emplace_back(), act(std::move(request)));
  }
  wire::AnswerBody body = std::move(answer);
  co_return body;
}

Async<wire::LinkStatus> LinkController::act(wire::LinkRequest request) {
  using enum wire::LinkRequest::Action;
  const auto action = request.action;
  const auto link = stored_link(context_.catalog, request.name);
  if (!link && action != kCreate && action != kReverse)
    co_return Error{Code::kNotFound, "there is no such link: see `strandlog link status`"};
  std::optional<Async<wire::LinkStatus>> acting;
  switch (action) {
    case kDescribe:
      acting.emplace(describe(*link));
      break;
    case kCreate:
    case kReverse:
      acting.emplace(create(request));
      break;
    case kVerify:
      acting.emplace(verify(*link, request.verification));
      break;
    case kPromote:
      acting.emplace(promote(*link, request));
      break;
    case kFailOver:
      acting.emplace(fail_over(*link, request.dry_run));
      break;
    case kDelete:
      acting.emplace(request.dry_run ? describe(*link) : remove(*link));
      break;
  }
  AWAIT_ASSIGN(wire::LinkStatus status, std::move(*acting));
  co_return status;
}

Async<LinkRow> LinkController::store(std::optional<LinkRow> expected, LinkRow link,
                                     std::vector<wire::ChangeConfigs> progress) {
  LinkLock lock(is_storing_);
  AWAIT_TRY(lock.acquire(context_));
  // An earlier change may have timed out, and still be on its way.
  AWAIT_TRY(context_.call(plan_link_barrier(link.name)));
  if (stored_link(context_.catalog, link.name) != expected)
    co_return Error{Code::kStale, "the link has changed meanwhile: retry"};
  CHECK(may_replace_link(expected, link));
  if (link.id.empty()) {
    const std::vector<wire::ChangeConfigs> resets = plan_link_reset(context_.catalog, link.name);
    for (const wire::ChangeConfigs& change : resets) AWAIT_TRY(context_.call(change));
    link.id = std::to_string(context_.random.next() >> 1);
    link.since_ms = context_.turn.wall_ms;
  }
  for (wire::ChangeConfigs& change : progress) AWAIT_TRY(context_.change_row(std::move(change)));
  AWAIT_TRY(context_.call(link.change()));
  context_.reporter.tell(
      events::kLinkChanged,
      {kv("link", link.name), kv("state", summarize_link(context_.catalog, link, {}).state)});
  co_return link;
}

Async<wire::LinkStatus> LinkController::describe(LinkRow link, uint64_t verification) {
  using enum wire::LinkStepRequest::Step;
  const std::shared_ptr<LinkSync> sync = sync_of(link);
  const bool had_topics = sync && sync->has_topics();
  auto asking = context_.ask_leaders({verification == 0 ? kReport : kVerify, 0,
                                      linked_partitions(context_.catalog, link), verification});
  const CopyReports reports = co_await asking;
  wire::LinkStatus status = summarize_link(context_.catalog, link, reports);
  if (sync) sync->add_to(status);
  if (link.is_copying() && !had_topics) status.total.lag = -1;
  status.verification.id = verification;
  status.verification.is_complete =
      verification != 0 && had_topics && status.verification.partitions == status.total.partitions;
  co_return status;
}

// The source's errors become problems of the plan. The client would retry them as this cluster's.
Async<wire::LinkStatus> LinkController::create(wire::LinkRequest request) {
  const bool reverses = request.action == wire::LinkRequest::Action::kReverse;
  const auto existing = stored_link(context_.catalog, request.name);
  CO_ASSIGN(LinkRow link, requested_link(context_, request));
  if (link == existing &&
      (!link.is_copying() || (!reverses && !request.dry_run && request.adopted.empty()))) {
    AWAIT_ASSIGN(wire::LinkStatus status, describe(link));
    co_return status;
  }
  SourceClient client(context_, link.source, link.cluster);
  auto describing = client.describe(std::nullopt);
  const auto view = co_await describing;
  if (!view.ok()) {
    wire::LinkStatus failed{link.name, link.source, "planned"};
    add_link_line(failed.problems, name_of(context_.config.id) + ": " + view.error().text);
    co_return failed;
  }
  link.cluster = (*view)->cluster;
  SyncRound round{context_, client, link, true, true, *view};
  AWAIT_ASSIGN(wire::LinkStatus plan, plan_link(round, request));
  if (request.dry_run || !plan.problems.empty()) co_return plan;
  std::vector<wire::ChangeConfigs> claims;
  if (reverses && link.id.empty()) {
    AWAIT_ASSIGN(claims, read_reversed_claims(round));
  }
  if (reverses) {
    AWAIT_ASSIGN(auto returned, plan_returned_owners(round));
    std::ranges::move(returned, std::back_inserter(claims));
  }
  AWAIT_ASSIGN(link, store(existing, link, std::move(claims)));
  for (const std::string& name : round.adopted) {
    if (round.empty.contains(name)) continue;
    CopyState copy = new_copy(link, round.view->topics.at(name));
    copy.is_unverified = round.unverified.contains(name);
    AWAIT_TRY(context_.call(wire::AlterTopicRequest{name, copy.configs(), {}}));
  }
  AWAIT_TRY(adopt_empty_topics(round, link));
  plan.state = "copying";
  co_return plan;
}

Async<wire::LinkStatus> LinkController::verify(LinkRow link, uint64_t verification) {
  if (!link.is_copying()) co_return link_has_ended(link);
  if (verification == 0)
    verification = std::max(last_verification_ + 1, static_cast<uint64_t>(context_.turn.wall_ms));
  last_verification_ = std::max(last_verification_, verification);
  AWAIT_ASSIGN(wire::LinkStatus status, describe(link, verification));
  if (!status.verification.is_complete || !status.verification.differences.empty())
    co_return status;
  for (const wire::LinkedTopic& one : status.topics) {
    const CatalogTopic* topic = context_.catalog.topic_named(one.name);
    if (topic && CopyState::of(*topic).is_unverified)
      AWAIT_TRY(context_.call(plan_verified_topic(*topic)));
  }
  co_return status;
}

Async<wire::LinkStatus> LinkController::promote(LinkRow link, wire::LinkRequest request) {
  if (link.state == LinkRow::State::kFailedOver) co_return link_has_ended(link);
  const std::shared_ptr<LinkSync> sync = sync_of(link);
  if (!link.is_copying()) {
    AWAIT_ASSIGN(wire::LinkStatus status, describe(link));
    if (request.dry_run && status.topics.empty())
      AWAIT_TRY(sync->compare_with_source(status, request.ignores_groups));
    co_return status;
  }
  LinkLock rounds = sync->lock();
  AWAIT_TRY(rounds.acquire(context_));
  AWAIT_ASSIGN(Promotion promotion, sync->prepare_promotion(request));
  if (request.dry_run || !promotion.is_ready) co_return promotion.status;
  LinkRow next = link;
  if (promotion.is_whole) {
    next.state = LinkRow::State::kPromoted;
    next.since_ms = context_.turn.wall_ms;
    promotion.status.state = "promoting";
  }
  AWAIT_TRY(store(link, next, std::move(promotion.changes)));
  co_return promotion.status;
}

Async<wire::LinkStatus> LinkController::fail_over(LinkRow link, bool dry_run) {
  if (link.state == LinkRow::State::kPromoted) co_return link_has_ended(link);
  if (link.is_copying()) {
    const std::shared_ptr<LinkSync> sync = sync_of(link);
    auto asking = context_.ask_leaders({.partitions = linked_partitions(context_.catalog, link)});
    const CopyReports reports = co_await asking;
    const LinkRow ended = failed_over(context_.catalog, link, reports, context_.turn.wall_ms);
    if (dry_run) {
      link.missing = ended.missing;
      wire::LinkStatus preview = summarize_link(context_.catalog, link, reports);
      if (sync) sync->add_to(preview);
      co_return preview;
    }
    AWAIT_ASSIGN(link, store(link, ended));
  }
  AWAIT_ASSIGN(wire::LinkStatus status, describe(link));
  co_return status;
}

Async<wire::LinkStatus> LinkController::remove(LinkRow link) {
  LinkLock lock(is_storing_);
  AWAIT_TRY(lock.acquire(context_));
  if (stored_link(context_.catalog, link.name) != link)
    co_return Error{Code::kStale, "the link has changed meanwhile: retry"};
  if (!linked_partitions(context_.catalog, link).empty())
    co_return Error{Code::kConflict, "link " + link.name +
                                         " has read-only topics: end it with `strandlog link "
                                         "promote` or `strandlog link failover` first"};
  const Catalog& catalog = context_.catalog;
  std::vector<wire::ChangeConfigs> changes =
      plan_earlier_copies(catalog, catalog.access(), catalog.configs().tables(), {link.name});
  std::ranges::move(plan_link_removal(catalog, link.name), std::back_inserter(changes));
  for (const wire::ChangeConfigs& change : changes) AWAIT_TRY(context_.call(change));
  co_return summarize_link(context_.catalog, link, {});
}

}  // namespace strandlog::broker
