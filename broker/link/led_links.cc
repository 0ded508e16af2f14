#include "broker/link/led_links.h"

#include "broker/common/task_group.h"
#include "broker/link/copied_transactions.h"
#include "broker/link/link_status.h"
#include "broker/partition/retention.h"
#include "broker/view/topic_expiry.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kLinkScanMs = 200, kLinkMeasureMs = 1000, kAwaitLinkCatalogMs = 1000;
constexpr int64_t kLinkCleanupMs = 60'000;
constexpr size_t kBrokersReachedAtOnce = 16, kSettledAtOnce = 256;

uint64_t offsets_past_retention(const LinkContext& context, const Replica& leader) {
  const ExpiryRule rule = configured_retention(context.catalog.topic(leader.spec.topic)->settings,
                                               context.config.lifetimes);
  const auto start =
      decide_trim({rule.ms, rule.bytes}, *leader.stored, context.store.pieces(leader.spec.uid),
                  leader.commit, context.turn.wall_ms);
  return start ? wire::offsets_between(context.replicas.log_start(leader), {}, start->offset) : 0;
}

}  // namespace

void LedLinks::tick() {
  if (context_.turn.now >= next_cleanup_) {
    next_cleanup_ = context_.turn.now.plus_ms(kLinkCleanupMs);
    ends_.forget_old();
    std::erase_if(context_.batches_by_log, [this](const auto& one) {
      return context_.led(one.first, one.second.term) == nullptr;
    });
  }
  if (links_.empty() && context_.metrics.links.empty() && links_of(context_.catalog).empty())
    return;
  if (scanned_catalog_ != context_.catalog.applied() && context_.turn.now >= next_scan_) scan();
  if (context_.turn.now >= next_measurement_) measure();
}

void LedLinks::scan() {
  next_scan_ = context_.turn.now.plus_ms(kLinkScanMs);
  scanned_catalog_ = context_.catalog.applied();
  for (auto& [id, link] : links_)
    std::erase_if(link.copies, [](const auto& one) { return one.second->replica() == nullptr; });
  for (const auto& [uid, replica] : context_.replicas.all()) {
    const CatalogTopic* topic =
        replica.leads() ? context_.catalog.topic(replica.spec.topic) : nullptr;
    const LinkRow* row = topic ? copying_link_of(context_.catalog, *topic) : nullptr;
    if (row == nullptr) continue;
    if (!replica.group->committed_in_term()) {
      scanned_catalog_ = {};
      continue;
    }
    Link& link = links_.try_emplace(row->id, context_, *row).first->second;
    auto& copy = link.copies[{topic->id, replica.spec.partition}];
    if (copy) continue;
    copy = std::make_shared<PartitionCopy>(context_, link.row, replica);
    link.fetcher.on_new_copies();
  }
  std::erase_if(links_, [](const auto& one) { return one.second.copies.empty(); });
}

void LedLinks::measure() {
  next_measurement_ = context_.turn.now.plus_ms(kLinkMeasureMs);
  context_.metrics.links.clear();
  context_.fetchers = 0;
  for (auto& [id, link] : links_) {
    context_.fetchers += link.fetcher.streams();
    LinkCounts& counts = context_.metrics.links[link.row.name];
    for (const auto& [where, copy] : link.copies) {
      const Replica* leader = copy->replica();
      if (leader == nullptr) continue;
      copy->tick();
      wire::CopyReport one{.end = static_cast<int64_t>(leader->high_watermark.value)};
      copy->add_to(one);
      ++counts.partitions;
      counts.failing += one.problem.empty() ? 0 : 1;
      counts.lag += static_cast<uint64_t>(lag_of(one));
      counts.lag_ms = std::max(counts.lag_ms, one.lag_ms);
    }
  }
}

Async<wire::AnswerBody> LedLinks::serve(wire::LinkStepRequest request) {
  AWAIT_TRY(
      context_.until([&] { return context_.catalog.applied().value >= request.catalog_index; },
                     context_.turn.now.plus_ms(kAwaitLinkCatalogMs)));
  using enum wire::LinkStepRequest::Step;
  if (request.step == kCut) AWAIT_TRY(context_.confirm_leaderships(request.partitions));
  TaskGroup<> settling(kSettledAtOnce);
  for (const wire::TopicPartition& where : request.partitions) {
    if (request.step == kSettle || request.step == kAbort)
      settling.add([&] { return settle_transactions(context_, where, request.step == kAbort); });
  }
  while (!settling.empty()) {
    auto next = settling.next();
    (void)co_await next;  // the report shows what is left
  }
  wire::LinkStepAnswer answer;
  for (const wire::TopicPartition& where : request.partitions)
    answer.reports.push_back(report(request, where));
  if (request.step == kReach || request.step == kCompareEnds)
    AWAIT_TRY(ask_source(request, answer.reports));
  co_return wire::AnswerBody(std::move(answer));
}

wire::CopyReport LedLinks::report(const wire::LinkStepRequest& request,
                                  const wire::TopicPartition& where) {
  const Replica* leader = context_.locator.leading(where).replica;
  if (!leader || leader->stored->fault || !leader->group->committed_in_term())
    return {.where = where, .problem = "its leader here is changing"};
  wire::CopyReport report{where, static_cast<int64_t>(leader->high_watermark.value),
                          leader->high_watermark == leader->stored->next_offset,
                          leader->stored->bytes};
  if (request.step != wire::LinkStepRequest::Step::kCompareEnds)
    add_transactions(context_, *leader, report);
  if (request.step == wire::LinkStepRequest::Step::kCut) {
    const store::TransactionTable& transactions = leader->stored->producers.transactions();
    report.has_transactions = !transactions.empty();
    for (const auto& [producer, one] : transactions.open())
      report.open.push_back({producer, one.first_offset});
    if (report.is_pending) report.problem = "its link is committing transactions";
    return report;
  }
  report.expiring = offsets_past_retention(context_, *leader);
  for (auto& [id, link] : links_) {
    const auto found = link.copies.find(where);
    if (found == link.copies.end() || found->second->replica() == nullptr) continue;
    PartitionCopy& copy = *found->second;
    copy.add_to(report);
    if (request.step != wire::LinkStepRequest::Step::kVerify) continue;
    link.verifier.want(copy, request.verification);
    const PartitionCopy::Verification& state = copy.verification;
    if (state.has_passed) report.verified_end = static_cast<int64_t>(state.position.value);
    report.verified_records = state.records + state.unsettled_records;
    report.difference = state.difference;
    report.shifted_timestamps = state.shifted_timestamps;
    if (report.problem.empty() && !state.error.empty())
      report.problem = "it cannot be verified now: " + state.error;
  }
  return report;
}

Async<> LedLinks::ask_source(const wire::LinkStepRequest& request,
                             std::vector<wire::CopyReport>& reports) {
  SourceClient client(context_, request.source, request.cluster);
  std::set<std::string> topics;
  for (const wire::CopyReport& one : reports) {
    if (const CatalogTopic* topic = context_.catalog.topic(one.where.topic))
      topics.insert(topic->name);
  }
  AWAIT_ASSIGN(const SharedView view, client.describe(std::move(topics)));
  if (request.step == wire::LinkStepRequest::Step::kCompareEnds) {
    AWAIT_TRY(ends_.run(client, view, reports));
    co_return {};
  }
  TaskGroup<kafka::ApiVersionsResponse> calls(kBrokersReachedAtOnce);
  for (const std::string& address : view->brokers)
    calls.add([&] { return client.call(address, kafka::ApiVersionsRequest{}, 0, 0); });
  while (!calls.empty()) AWAIT_TRY(calls.next());
  co_return {};
}

}  // namespace strandlog::broker
