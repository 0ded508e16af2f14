#include "broker/link/reversal.h"

#include "base/mutant.h"
#include "base/quantity_text.h"
#include "broker/link/fetched_batch.h"
#include "broker/link/link_rules.h"
#include "broker/link/link_status.h"
#include "broker/link/topic_sync.h"

namespace strandlog::broker {
namespace {

constexpr int32_t kLastRecordWaitMs = 1000;

/// The topics that still end where the source's link has stopped copying them.
std::set<TopicId> fully_copied_topics(const SyncRound& round, const SourceConfigs& configs) {
  std::map<TopicId, std::vector<Offset>> ends;
  for (const wire::CopyReport& one : round.reports) {
    std::vector<Offset>& of_topic = ends[one.where.topic];
    of_topic.resize(std::max<size_t>(of_topic.size(), one.where.partition + 1));
    of_topic[one.where.partition] = {static_cast<uint64_t>(one.end)};
  }
  std::set<TopicId> copied;
  for (const auto& [name, described] : configs) {
    const CatalogTopic* own = round.context.catalog.topic_named(name);
    if (own != nullptr && (config_at_source(described, kLinkCopied) ==
                               digest_of_ends(own->id.text(), ends[own->id]) ||
                           is_mutant(Mutant::kReversalIgnoresEnds)))
      copied.insert(own->id);
  }
  return copied;
}

void add_reversal_problems(SyncRound& round, const std::set<TopicId>& copied) {
  constexpr const char* kAdvice =
      "; save what you need with `strandlog consume`, and delete the topic here to copy it again";
  const Catalog& catalog = round.context.catalog;
  const std::vector<ReversalVerdict> verdicts = judge_reversal(round.reports, copied);
  for (size_t i = 0; i < verdicts.size(); ++i) {
    const wire::CopyReport& one = round.reports[i];
    const CatalogTopic* topic = catalog.topic(one.where.topic);
    switch (verdicts[i]) {
      case ReversalVerdict::kContinues:
      case ReversalVerdict::kUndecided:
        break;
      case ReversalVerdict::kNeedsVerification:
        if (topic != nullptr && round.unverified.insert(topic->name).second)
          round.note("the last record of topic " + topic->name +
                     " is gone on one side: run `strandlog link verify " + round.link.name +
                     "` after the reversal");
        break;
      case ReversalVerdict::kUnsettled:
        round.fail(name_of(catalog, one.where) + ": " + one.problem);
        break;
      case ReversalVerdict::kDiverged:
      case ReversalVerdict::kMayHaveMore:
        round.fail(name_of(catalog, one.where) + ": " + one.problem + kAdvice);
        break;
    }
  }
}

}  // namespace

Async<bool> compare_log_ends(LinkContext& context, SourceClient& client, SharedView view,
                             wire::TopicPartition where) {
  const Replica* leader = context.locator.leading(where).replica;
  if (!leader || !leader->group->committed_in_term())
    co_return Error{Code::kNoLeader, "its leader here is changing"};
  const Offset end = leader->stored->next_offset;
  if (leader->stable().end != end)
    co_return Error{Code::kBusy, "it is being written here, or has an open transaction"};
  const bool is_empty = context.replicas.log_start(*leader) >= end;
  SourceClient::Wanted wanted{source_partition(context.catalog, where), {}, {}};
  CO_ASSIGN(wanted.leader, view->leader_of(wanted.partition));
  const Error longer{Code::kConflict, "it has records that the source lacks"};
  auto listing = client.list_offsets(view, std::vector(1, wanted.partition), SourceClient::kLatest);
  const auto ends = co_await listing;
  if (ends.error) co_return *ends.error;
  if (const Offset theirs = ends.found.at(wanted.partition); theirs < end)
    co_return Error{longer.code, longer.text + ", from offset " + std::to_string(theirs.value)};
  if (is_empty) co_return true;
  wanted.from = end.previous();
  AWAIT_ASSIGN(const OffsetContent ours, context.own_content(where, wanted.from));
  AWAIT_ASSIGN(const auto fetched, client.fetch(std::vector(1, wanted), 1, kLastRecordWaitMs));
  OffsetContent theirs;
  if (const auto& one = fetched.partitions.front();
      one.error != kafka::ErrorCode::kOffsetOutOfRange) {
    CO_TRY(check_source(one.error));
    CO_ASSIGN(const auto batches, fetched_batches(one, wanted.from));
    if (batches.empty()) co_return Error{Code::kBusy, "the source has returned no record"};
    CO_ASSIGN(theirs, OffsetContent::at(wanted.from, batches.front()));
    if (theirs.kind == OffsetContent::Kind::kSkipped && !context.compacts(where.topic))
      co_return Error{longer.code, longer.text + ", from offset " +
                                       std::to_string(batches.front().begin().value)};
  }
  const OffsetContent::Match match = ours.match(theirs, context.compacts(where.topic));
  if (match == OffsetContent::Match::kDifferent) co_return longer;
  co_return match == OffsetContent::Match::kEqual;
}

Async<> find_adoptable(SyncRound& round) {
  const Catalog& catalog = round.context.catalog;
  wire::LinkStepRequest request{.step = wire::LinkStepRequest::Step::kCompareEnds,
                                .source = round.link.source,
                                .cluster = round.view->cluster};
  for (const auto& [name, topic] : round.view->topics) {
    const CatalogTopic* own = catalog.topic_named(name);
    if (own == nullptr || is_linked(*own) || is_internal_topic(name) ||
        !link_selects(round.link, name, topic))
      continue;
    round.adopted.insert(name);
    for (uint32_t i = 0; i < own->partitions.size(); ++i)
      request.partitions.push_back({own->id, i});
  }
  const std::vector<std::string> keys{kLinkId, kLinkCopied};
  AWAIT_ASSIGN(
      const auto configs,
      describe_source_topics(round.client, {round.adopted.begin(), round.adopted.end()}, keys));
  for (const auto& [name, topic] : configs) {
    CO_TRY(check_source(topic.error));
    if (!config_at_source(topic, kLinkId).empty())
      co_return Error{Code::kConflict,
                      "topic " + name + " is still a read-only copy there: promote its link first"};
  }
  auto asking = round.context.ask_leaders(std::move(request));
  round.reports = co_await asking;
  add_reversal_problems(round, fully_copied_topics(round, configs));
  if (!round.adopted.empty())
    round.note("this makes " + counted(round.adopted.size(), "existing topic") +
               " read-only, and replaces the groups' offsets in them");
  co_return {};
}

}  // namespace strandlog::broker
