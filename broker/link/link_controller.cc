#include "broker/link/link_controller.h"

#include "broker/catalog/feature_level.h"
#include "broker/common/event_kinds.h"
#include "broker/link/access_sync.h"
#include "broker/link/empty_topics.h"
#include "broker/link/group_owners.h"
#include "broker/link/link_plan.h"
#include "broker/link/reversal.h"
#include "broker/link/topic_release.h"
#include "broker/link/unread_holds.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kReleaseCheckMs = 250, kHoldCheckMs = 15'000, kAwaitRoundMs = 4000;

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
    if (!releasing_->take().ok()) released_version_ = {};
    releasing_.reset();
  }
  if (releasing_ || context_.turn.now < next_release_ || !is_release_due()) return;
  next_release_ = context_.turn.now.plus_ms(kReleaseCheckMs);
  releasing_.emplace(release_linked_topics(context_));
}

// A release visits every topic, so the creation of an ordinary one must not start it.
bool LinkController::is_release_due() {
  const Catalog& catalog = context_.catalog;
  const auto& partitions = catalog.by_creation();
  const uint64_t first_new = std::exchange(released_creation_, catalog.next_creation());
  return std::exchange(released_version_, catalog.serving_version()) != catalog.serving_version() ||
         std::any_of(partitions.lower_bound(first_new), partitions.end(), [&](const auto& one) {
           const CatalogTopic* topic = catalog.topic(one.second.topic);
           return topic != nullptr && is_linked(*topic);
         });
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
    case kFailOverTopics:
      acting.emplace(fail_over_topics(*link, request));
      break;
    case kDelete:
      acting.emplace(request.dry_run ? describe(*link) : remove(*link));
      break;
  }
  AWAIT_ASSIGN(wire::LinkStatus status, std::move(*acting));
  co_return status;
}

Async<LinkRow> LinkController::change(const std::string& name, const std::string& id,
                                      wire::ChangeLink::Transition transition) {
  AWAIT_TRY(context_.change({name, id, std::move(transition)}));
  const auto link = stored_link(context_.catalog, name);
  if (!link) co_return Error{Code::kStale, "the link has changed meanwhile: retry"};
  context_.reporter.tell(
      events::kLinkChanged,
      {kv("link", name), kv("state", summarize_link(context_.catalog, *link, {}).state)});
  co_return *link;
}

// A reversal's claims come first, so that its first round finds them.
Async<LinkRow> LinkController::store_options(SyncRound& round, std::optional<LinkRow> existing,
                                             bool reverses) {
  LinkRow link = round.link;
  wire::ChangeLink::Transition next = transition::SetOptions{link};
  if (link.id.empty()) {
    if (reverses) AWAIT_TRY(store_reversed_claims(round));
    link.id = std::to_string(context_.random.next() >> 1);
    link.since_ms = context_.turn.wall_ms;
    next = transition::Begin{link, round.serves_cuts, reverses, existing_queues(round)};
  } else if (reverses) {
    AWAIT_ASSIGN(transition::Return returned, plan_returned_owners(round));
    AWAIT_TRY(round.change(std::move(returned)));
  }
  const std::string id = existing ? existing->id : "";
  AWAIT_ASSIGN(link, change(round.link.name, id, std::move(next)));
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
  AWAIT_ASSIGN(link, store_options(round, existing, reverses));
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
  if (request.dry_run || !promotion.transition) co_return promotion.status;
  AWAIT_ASSIGN(link, change(link.name, link.id, std::move(*promotion.transition)));
  if (!link.is_copying()) promotion.status.state = "promoting";
  co_return promotion.status;
}

Async<wire::LinkStatus> LinkController::fail_over(LinkRow link, bool dry_run) {
  if (link.state == LinkRow::State::kPromoted) co_return link_has_ended(link);
  if (link.is_copying()) {
    const std::shared_ptr<LinkSync> sync = sync_of(link);
    // A round that has committed transactions gets some time to copy their offsets too.
    LinkLock applying = sync->lock_progress();
    auto waiting = applying.acquire(context_, dry_run ? 0 : kAwaitRoundMs);
    (void)co_await waiting;
    auto asking = context_.ask_leaders({.partitions = linked_partitions(context_.catalog, link)});
    const CopyReports reports = co_await asking;
    const LinkRow ended =
        failed_over(context_.catalog, link, reports, context_.turn.wall_ms,
                    progress_of_link(context_.catalog, link.name).cut.has_value());
    if (dry_run) {
      link.missing = ended.missing;
      wire::LinkStatus preview = summarize_link(context_.catalog, link, reports);
      sync->add_to(preview);
      co_return preview;
    }
    AWAIT_ASSIGN(link, change(link.name, link.id, transition::End{ended}));
  }
  AWAIT_ASSIGN(wire::LinkStatus status, describe(link));
  co_return status;
}

Async<wire::LinkStatus> LinkController::fail_over_topics(LinkRow link, wire::LinkRequest request) {
  const Catalog& catalog = context_.catalog;
  if (!link.is_copying()) co_return link_has_ended(link);
  CO_TRY(require_feature_level(catalog, kLevelTypedLinks, "a failover of single topics"));
  if (request.promoted_topics.empty())
    co_return Error{Code::kInvalidArgument, "name at least one topic"};
  CO_ASSIGN(const std::set<std::string> names,
            match_copied_topics(catalog, link, request.promoted_topics));
  std::vector<wire::TopicPartition> partitions = linked_partitions(catalog, link);
  std::erase_if(partitions,
                [&](const auto& one) { return !names.contains(catalog.topic(one.topic)->name); });
  auto asking = context_.ask_leaders({.partitions = std::move(partitions)});
  const CopyReports reports = co_await asking;
  const LinkRow ended = failed_over(catalog, link, reports, context_.turn.wall_ms, false);
  if (!names.empty()) link.missing = ended.missing;
  if (!request.dry_run) {
    const PromotedTopic like{{}, ended.since_ms, {}, true, ended.unseen_ms, ended.max_lag};
    AWAIT_TRY(
        change(link.name, link.id, transition::Take{promoted_topics(catalog, reports, like)}));
  }
  co_return summarize_link(catalog, link, reports);
}

Async<wire::LinkStatus> LinkController::remove(LinkRow link) {
  AWAIT_TRY(context_.change({link.name, link.id, transition::Remove{}}));
  co_return summarize_link(context_.catalog, link, {});
}

}  // namespace strandlog::broker
