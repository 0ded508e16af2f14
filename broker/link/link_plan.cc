#include "broker/link/link_plan.h"

#include "base/quantity_text.h"
#include "broker/link/access_sync.h"
#include "broker/link/empty_topics.h"
#include "broker/link/link_status.h"
#include "broker/link/progress_sync.h"
#include "broker/link/reversal.h"
#include "broker/link/topic_sync.h"
#include "broker/space/room.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxLinkName = 64, kMaxPatternBytes = 16u << 10;
constexpr uint32_t kReachSourceMs = 20'000;

Result<void> check_link_name(const std::string& name) {
  if (name.size() <= kMaxLinkName && !name.starts_with('.') && check_topic_name(name).ok())
    return {};
  return Error{Code::kInvalidArgument,
               "the name of a link or source has 1 to 64 letters, digits, '.', '_' or '-'; a "
               "source is a file NAME.properties in the brokers' link.sources.dir"};
}

Result<void> check_patterns(const std::vector<std::string>& patterns) {
  const auto is_plain = [](unsigned char byte) {
    return std::isalnum(byte) != 0 ||
           std::string_view("._-*?[]!").contains(static_cast<char>(byte));
  };
  size_t bytes = 0;
  for (const std::string& pattern : patterns) {
    bytes += pattern.size() + 1;
    if (pattern.empty() || pattern.size() > kMaxTopicName || bytes > kMaxPatternBytes + 1 ||
        !std::ranges::all_of(pattern, is_plain))
      return Error{
          Code::kInvalidArgument,
          "topics are names or glob patterns such as orders-*, of at most 16 KiB together"};
  }
  return {};
}

/// A new link with the name and the options of one that has ended.
LinkRow successor_of(LinkRow link) {
  link.state = LinkRow::State::kCopying;
  link.id = link.cluster = "";
  link.missing.clear();
  link.since_ms = link.unseen_ms = 0;
  link.max_lag = 0;
  return link;
}

Async<> reach_from_all_brokers(SyncRound& round) {
  const wire::LinkStepRequest request{.step = wire::LinkStepRequest::Step::kReach,
                                      .source = round.link.source,
                                      .cluster = round.view->cluster};
  std::map<BrokerId, Async<InternalClient::Response>> calls;
  for (const auto& [id, broker] : round.context.catalog.brokers()) {
    if (round.context.health.is_reachable(id))
      calls.emplace(id, round.context.exchange({id, request, Principal::broker(), kReachSourceMs}));
  }
  for (auto& one : calls) {
    const auto reached = co_await one.second;
    round.check(name_of(one.first), reached);
  }
  co_return {};
}

/// It finds a missing right to read, and an old format in the first batch from each broker.
Async<> try_fetches(SyncRound& round, std::map<SourcePartition, Offset> starts) {
  std::map<std::string, std::vector<SourceClient::Wanted>> by_leader;
  for (const auto& [partition, start] : starts) {
    CO_ASSIGN(const auto leader, round.view->leader_of(partition));
    by_leader[leader.address].push_back({partition, leader, start});
  }
  std::map<std::string, Async<SourceClient::Fetched>> fetches;
  for (const auto& one : by_leader)
    fetches.emplace(one.first, round.client.fetch(one.second, 1, 0));
  for (const auto& one : by_leader) {
    AWAIT_ASSIGN(const auto fetched, std::move(fetches.at(one.first)));
    for (size_t i = 0; i < one.second.size(); ++i) {
      const std::string what = "topic " + one.second[i].partition.topic;
      if (fetched.partitions[i].error == kafka::ErrorCode::kTopicAuthorizationFailed)
        round.check(what, check_source(fetched.partitions[i].error));
      round.check(what, fetched_batches(fetched.partitions[i], {}));
    }
  }
  co_return {};
}

/// It lacks those that the source does not show.
Task<std::map<SourcePartition, int64_t>> sizes_at_source(SyncRound& round) {
  std::map<SourcePartition, int64_t> sizes;
  std::list<Async<kafka::DescribeLogDirsResponse>> calls;
  for (const std::string& address : round.view->brokers)
    calls.push_back(round.client.call(address, kafka::DescribeLogDirsRequest{}));
  for (auto& calling : calls) {
    const auto described = co_await calling;
    for (size_t i = 0; described.ok() && i < described->directories.size(); ++i) {
      for (const auto& topic : described->directories[i].topics) {
        for (const auto& one : topic.partitions) {
          int64_t& size = sizes[{topic.name, one.index}];
          size = std::max(size, one.size);
        }
      }
    }
  }
  co_return sizes;
}

void note_lack_of_room(SyncRound& round, const wire::LinkStatus& plan) {
  const LinkContext& context = round.context;
  const uint64_t copies = round.link.replication > 0
                              ? round.link.replication
                              : std::min<size_t>(3, context.catalog.brokers().size());
  uint64_t needed = 0, room = 0;
  for (const wire::LinkedTopic& topic : plan.topics)
    needed += context.catalog.topic_named(topic.name) && !round.empty.contains(topic.name)
                  ? 0
                  : topic.bytes * copies;
  for (const auto& [id, broker] : context.catalog.brokers()) {
    const wire::SpaceReport* space = context.health.space(id);
    if (space == nullptr) return;
    room += capacity_of(*space) - std::min(capacity_of(*space), space->used);
  }
  if (needed > room)
    round.note("the copy needs about " + human_bytes(needed) + ", and the brokers have " +
               human_bytes(room) + ": it will pause until you add space or tier its topics");
}

Async<> pass_copied_offsets(SyncRound& round, std::map<SourcePartition, Offset>& starts) {
  const Catalog& catalog = round.context.catalog;
  auto asking = round.context.ask_leaders({.partitions = linked_partitions(catalog, round.link)});
  CopyReports reports = co_await asking;
  reports.insert(reports.end(), round.reports.begin(), round.reports.end());
  for (const wire::CopyReport& one : reports) {
    if (one.end < 0 || catalog.topic(one.where.topic) == nullptr) continue;
    Offset& start = starts[source_partition(catalog, one.where)];
    start = std::max(start, Offset{static_cast<uint64_t>(one.end)});
  }
  co_return {};
}

Async<> measure_source(SyncRound& round, wire::LinkStatus& plan) {
  const std::vector<SourcePartition> partitions = partitions_at_source(*round.view, round.topics);
  auto listing_starts = round.client.list_offsets(round.view, partitions, SourceClient::kEarliest);
  auto listing_ends = round.client.list_offsets(round.view, partitions, SourceClient::kLatest);
  auto sizing = sizes_at_source(round);
  auto starts = co_await listing_starts;
  auto ends = co_await listing_ends;
  auto sizes = co_await sizing;
  AWAIT_TRY(try_fetches(round, starts.found));
  AWAIT_TRY(pass_copied_offsets(round, starts.found));
  for (const SourcePartition& one : partitions) {
    if (one.index == 0) plan.topics.push_back({.name = one.topic, .lag = 0});
    if (!sizes.contains(one) || round.tiered.contains(one.topic))
      plan.topics.back().is_size_partial = plan.total.is_size_partial = true;
    const wire::CopyReport report{
        .end = static_cast<int64_t>(starts.found[one].value),
        .bytes = static_cast<uint64_t>(sizes[one]),
        .source_end = ends.found.contains(one) ? static_cast<int64_t>(ends.found[one].value) : -1};
    add_report(report, plan.topics.back());
    add_report(report, plan.total);
  }
  if (plan.total.is_size_partial)
    round.note(
        "the source does not tell the whole size of some topics, such as tiered ones: check that "
        "the copy fits, because it pauses when the disks are full");
  note_lack_of_room(round, plan);
  co_return {};
}

void note_unmatched_patterns(SyncRound& round) {
  for (const std::string& pattern : round.link.topics) {
    const LinkRow only{.topics = {pattern}};
    if (!round.view->topics.contains(pattern) &&
        std::ranges::none_of(round.view->topics, [&](const auto& one) {
          return link_selects(only, one.first, one.second);
        }))
      round.note("no topic that the source's user may see matches " + pattern);
  }
}

}  // namespace

Result<LinkRow> requested_link(const LinkContext& context, const wire::LinkRequest& request) {
  TRY(check_link_name(request.name));
  if (!request.source.empty()) TRY(check_link_name(request.source));
  const Catalog& catalog = context.catalog;
  const LinkRow* existing = find_link(catalog, request.name);
  if (existing == nullptr && links_of(catalog).size() >= LinkTables::kMaxLinks)
    return Error{Code::kConflict, "a cluster can have at most 20 links: delete one"};
  if (request.replication > catalog.brokers().size())
    return Error{Code::kInvalidArgument, "the cluster has fewer brokers than that many replicas"};
  LinkRow link =
      existing ? *existing : LinkRow{.name = request.name, .id = {}, .source = request.name};
  if (!request.source.empty()) link.source = request.source;
  for (const auto* patterns : {&request.topics, &request.excluded, &request.adopted})
    TRY(check_patterns(*patterns));
  if (!request.topics.empty()) link.topics = request.topics;
  if (!request.excluded.empty()) link.excluded = request.excluded;
  link.copies_acls |= request.copies_acls;
  link.copies_quotas |= request.copies_quotas;
  link.copies_users |= request.copies_users;
  link.copies_certificates |= request.copies_certificates;
  if (link.copies_certificates && !link.copies_users)
    return Error{Code::kInvalidArgument, "--certificates needs --users"};
  link.accepts_empty_tails |= request.accepts_empty_tails;
  if (request.replication > 0) link.replication = request.replication;
  if (existing && !existing->is_copying() &&
      request.action == wire::LinkRequest::Action::kReverse &&
      linked_partitions(catalog, link).empty())
    return successor_of(std::move(link));
  if (existing && (link.source != existing->source || (!link.is_copying() && link != *existing)))
    return Error{Code::kConflict, "link " + link.name +
                                      (link.is_copying() ? " has another source" : " has ended") +
                                      ": choose another name, with --source " + link.source};
  return link;
}

Async<wire::LinkStatus> plan_link(SyncRound& round, wire::LinkRequest request) {
  const std::vector<std::string>& adopted = request.adopted;
  if (round.view->cluster == round.context.broker_state.cluster.text())
    co_return Error{Code::kConflict, "source " + round.link.source + " is this cluster itself"};
  wire::LinkStatus plan{round.link.name, round.link.source, "planned", {.lag = 0}};
  TopicSync topics;
  AccessSync access;
  ProgressSync progress;
  AWAIT_TRY(reach_from_all_brokers(round));
  if (round.failures.empty()) {
    const std::string source = "source " + round.link.source;
    if (request.action == wire::LinkRequest::Action::kReverse)
      AWAIT_TRY(round.attempt(source, find_adoptable(round, adopted)));
    if (!round.unfinished.empty()) {
      plan.problems = round.problems();
      plan.waits = {round.unfinished};
      co_return plan;
    }
    if (!adopted.empty()) AWAIT_TRY(find_empty_topics(round, adopted));
    topics.choose(round);
    AWAIT_TRY(round.attempt(source, round.probe_state()));
    note_unmatched_patterns(round);
    AWAIT_TRY(round.attempt(source, topics.follow_topics(round)));
    AWAIT_TRY(round.attempt(source, measure_source(round, plan)));
    AWAIT_TRY(round.attempt("access", access.follow(round, {})));
  }
  // The link tries the groups again, and cannot be promoted while one fails.
  plan.problems = round.problems();
  SourceMoment moment{round.context.turn.now, round.view};
  if (!round.topics.empty()) AWAIT_TRY(progress.read(round, moment));
  if (round.adopted.size() > round.empty.size() && round.link.id.empty())
    AWAIT_TRY(check_unmatched_groups(round));
  for (const std::string& line : round.collisions) add_link_line(plan.problems, line);
  AWAIT_TRY(access.survey(round));
  plan.groups = round.findings.groups = round.positions.size();
  for (const std::string& line : round.problems()) round.gap(line);
  add_findings(round.findings, plan);
  co_return plan;
}

}  // namespace strandlog::broker
