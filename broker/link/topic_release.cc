#include "broker/link/topic_release.h"

#include "base/mutant.h"
#include "broker/catalog/backup_rows.h"
#include "broker/common/task_group.h"
#include "broker/link/unread_holds.h"
#include "broker/state/topic_state.h"

namespace strandlog::broker {
namespace {

using Step = wire::LinkStepRequest::Step;

constexpr size_t kReleasesAtOnce = 32;
constexpr int64_t kMaxExpiryDelayMs = 86'400'000;

// A leader reports only once it knows that the link has ended, so these ends are final.
Async<std::vector<wire::CopyReport>> final_reports(LinkContext& context, TopicId id, Step step) {
  wire::LinkStepRequest request{step};
  if (context.catalog.topic(id) == nullptr) co_return Error{Code::kStale, "the topic was deleted"};
  for (uint32_t i = 0; i < context.catalog.topic(id)->partitions.size(); ++i)
    request.partitions.push_back({id, i});
  auto asking = context.ask_leaders(std::move(request));
  auto reports = co_await asking;
  for (const wire::CopyReport& one : reports) {
    if (!one.is_settled || (step != Step::kReport && one.is_pending) ||
        (step == Step::kAbort && one.unsettled > 0))
      co_return Error{Code::kBusy,
                      name_of(context.catalog, one.where) + " has no leader, or no majority"};
  }
  co_return reports;
}

// A reversal must learn of an abort, so that is stored first.
Async<std::vector<wire::CopyReport>> end_transactions(LinkContext& context, TopicId id,
                                                      std::string aborted) {
  std::vector<wire::CopyReport> reports;
  for (const Step step : {Step::kReport, Step::kSettle, Step::kAbort}) {
    if (step == Step::kAbort)
      AWAIT_TRY(context.call(plan_copied_digest(context.catalog, id, aborted)));
    AWAIT_ASSIGN(reports, final_reports(context, id, step));
    if (std::ranges::max(reports, {}, &wire::CopyReport::unsettled).unsettled == 0) break;
  }
  co_return reports;
}

// The source's segments end elsewhere, so it may have kept expired records for a reader
// without a group.
Async<> delay_expiry(LinkContext& context, TopicId id) {
  const CatalogTopic* topic = context.catalog.topic(id);
  const int64_t retention_ms =
      topic ? retention_of(topic->settings, kRetentionMs).value_or(-1) : -1;
  if (retention_ms < 0) co_return {};
  RestoredTopic restored = RestoredTopic::of(context.catalog, id);
  restored.expiry_paused_until_ms =
      context.turn.append_ms() + std::min(retention_ms, kMaxExpiryDelayMs);
  AWAIT_TRY(context.call(restored.change(context.catalog, id)));
  co_return {};
}

Async<> prepare_jump(LinkContext& context, TopicId id, LinkRow link, std::vector<Offset> ends) {
  RestoredTopic restored = RestoredTopic::of(context.catalog, id);
  store::TopicPoint known;
  known.min_offset = std::max(restored.min_offset, std::ranges::max(ends).plus(link.max_lag));
  restored.min_offset = min_offset_after(known, link.unseen_ms);
  const std::vector<wire::ChangeConfigs> changes = plan_restored_ends(id, ends);
  for (const wire::ChangeConfigs& change : changes) AWAIT_TRY(context.call(change));
  AWAIT_TRY(context.call(restored.change(context.catalog, id)));
  co_return {};
}

// A reversal needs it once compaction or retention has removed the last copied record.
Async<> record_copied_ends(LinkContext& context, TopicId id, std::vector<Offset> ends) {
  const CatalogTopic* topic = context.catalog.topic(id);
  if (topic == nullptr) co_return {};
  const CopyState copy = CopyState::of(*topic);
  std::string digest;
  if (!copy.source_topic_id.empty() && !copy.may_differ())
    digest = digest_of_ends(copy.source_topic_id, ends);
  if (digest != copied_digest(context.catalog, id))
    AWAIT_TRY(context.call(plan_copied_digest(context.catalog, id, std::move(digest))));
  co_return {};
}

Async<> release_topic(LinkContext& context, TopicId id, LinkRow link) {
  if (context.catalog.topic(id) == nullptr) co_return {};
  const LinkProgress& progress = progress_of_link(context.catalog, link.name);
  const auto promoted = progress.topics.find(context.catalog.topic(id)->name);
  bool is_complete = link.state == LinkRow::State::kPromoted &&
                     std::ranges::count(progress.ends, id, &wire::PromotedEnds::topic) > 0;
  if (promoted != progress.topics.end() && promoted->second.id == id) {
    is_complete = !promoted->second.has_failed_over;
    link.unseen_ms = promoted->second.unseen_ms;
    link.max_lag = promoted->second.max_lag;
  }
  const std::string aborted = kAbortedByFailover + link.id;
  AWAIT_ASSIGN(const auto reports, end_transactions(context, id, aborted));
  std::vector<Offset> ends;
  ends.reserve(reports.size());
  for (const wire::CopyReport& one : reports) ends.push_back({static_cast<uint64_t>(one.end)});
  if (std::ranges::max(reports, {}, &wire::CopyReport::expiring).expiring > 0)
    AWAIT_TRY(delay_expiry(context, id));
  AWAIT_TRY(hold_unread(context, id, ends));
  if (copied_digest(context.catalog, id) != aborted)
    AWAIT_TRY(record_copied_ends(context, id, ends));
  if (!is_complete && !is_mutant(Mutant::kFailoverReusesOffsets))
    AWAIT_TRY(prepare_jump(context, id, link, std::move(ends)));
  const CatalogTopic* topic = context.catalog.topic(id);
  if (topic == nullptr) co_return {};
  AWAIT_TRY(context.call(plan_released_topic(*topic)));
  co_return {};
}

}  // namespace

// A topic has no link if it was undeleted after the link's deletion.
Async<> release_linked_topics(LinkContext& context) {
  CO_TRY(check_link_rows(context.catalog));
  TaskGroup<> releases(kReleasesAtOnce);
  std::map<std::string, LinkRow> ended;
  for (const auto& one : context.catalog.topics()) {
    if (!is_linked(one.second) || copying_link_of(context.catalog, one.second)) continue;
    const LinkRow* link = link_of(context.catalog, one.second);
    const LinkRow& row = link ? ended.try_emplace(link->id, *link).first->second : ended[""];
    releases.add([&context, id = one.first, &row] { return release_topic(context, id, row); });
  }
  Result<void> result;
  while (!releases.empty()) {
    auto releasing = releases.next();
    if (const auto released = co_await releasing; !released.ok()) result = released;
  }
  co_return result;
}

}  // namespace strandlog::broker
