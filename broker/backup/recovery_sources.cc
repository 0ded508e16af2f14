#include "broker/backup/recovery_sources.h"

#include "broker/backup/recovery_steps.h"
#include "broker/common/task_group.h"

namespace strandlog::broker {
namespace {

using RecoveryStepKind = wire::BackupStepRequest::Step;
constexpr size_t kQuestionsPerRequest = 2000, kBrokersAtOnce = 8;

bool knows_all_logs(const store::RestorePoint& point) {
  for (const store::TopicPoint& topic : point.topics) {
    const auto is_unknown = [](const store::PartitionPoint& one) { return one.old_ms == 0; };
    if (topic.state == store::TopicPoint::State::kArchived &&
        std::ranges::any_of(topic.partitions, is_unknown))
      return false;
  }
  return point.old_groups_ms != 0;
}

Result<SharedPoint> recovery_point_of(const BackupContext::TimedPoint& found, bool is_own) {
  ASSIGN(StateImage image, StateImage::of(found.point, found.name));
  return std::make_shared<const RecoveryPoint>(RecoveryPoint{
      found.name, std::move(image), found.point.catalog, found.point.group_logs,
      found.point.next_creation, !found.point.describe_old(found.time_ms).empty(), is_own,
      found.point.old_groups_ms.value_or(0) != 0 ? *found.point.old_groups_ms : found.time_ms});
}

/// A broker that refuses, such as one with a new disk, has no replica that a recovery could use.
Async<std::vector<wire::BackupItem>> survey_broker(BackupContext& context, BrokerId broker,
                                                   const std::vector<wire::BackupItem>& items) {
  std::vector<wire::BackupItem> answers;
  for (size_t first = 0; first < items.size(); first += kQuestionsPerRequest) {
    const auto some =
        std::span(items).subspan(first, std::min(kQuestionsPerRequest, items.size() - first));
    wire::BackupStepRequest request{RecoveryStepKind::kSurvey};
    request.items.assign(some.begin(), some.end());
    auto calling =
        context.call(std::move(request), broker == context.config.id ? BrokerId{} : broker);
    auto answer = co_await calling;
    if (!answer.ok() &&
        (answer.error().code == Code::kTimeout || answer.error().code == Code::kBusy))
      co_return answer.error();
    auto* step = answer.ok() ? std::get_if<wire::BackupStepAnswer>(&*answer) : nullptr;
    if (step == nullptr) break;
    std::ranges::move(step->items, std::back_inserter(answers));
  }
  co_return answers;
}

void add_replica(LogFacts& log, BrokerId broker, wire::ReplicaSurvey survey) {
  const auto rank = [](const wire::ReplicaSurvey& one) {
    return std::tuple(one.leads, one.term, one.last);
  };
  const bool has_commit = survey.has_commit || (log.replica && log.replica->has_commit);
  if (!log.replica || rank(*log.replica) < rank(survey)) {
    log.replica = survey;
    log.broker = broker;
  }
  log.replica->has_commit = has_commit;
}

}  // namespace

// A released format has no position. Its claim was committed just after its catalog was copied.
bool RecoveryPoint::is_newer(const Catalog& survivor, const store::ReplicaState* log) const {
  if (name.time_ms <= survivor.partition(kCatalogPartition)->recovery.ended_ms) return false;
  if (catalog) {
    return catalog->group == survivor.partition(kCatalogPartition)->group &&
           (log != nullptr ? !has_entry_of(*log, catalog->end)
                           : catalog->end.last > survivor.applied());
  }
  return is_in_own_archive && name.number > ArchiveRow::of(survivor).claim;
}

wire::SurveyQuestion RecoveryPoint::question_for(const CatalogPartition& partition,
                                                 uint32_t number) const {
  if (number >= group_logs.size()) return {partition.group};
  return {partition.group, group_logs[number].end.term, group_logs[number].end.last};
}

SurvivingOffsets::Newer RecoveryPoint::newer_offsets(
    const CatalogPartition& partition, uint32_t number,
    const std::optional<wire::ReplicaSurvey>& survivor) const {
  using enum SurvivingOffsets::Newer;
  if (offsets_ms <= partition.recovery.ended_ms) return kSurvivor;
  if (number >= group_logs.size() || group_logs[number].group != partition.group) return kUnknown;
  return survivor && survivor->has_entry ? kSurvivor : kImage;
}

Async<SharedPoint> find_recovery_point(BackupContext& context, const Catalog& catalog) {
  const ArchiveRow row = ArchiveRow::of(catalog);
  store::Archive archive{context.config.archive.url, row.id};
  if (archive.root.empty() && row.point != 0 &&
      context.turn.wall_ms - row.point_ms < context.config.lifetimes.restore_point_ms)
    co_return Error{Code::kConflict, "the cluster has a backup, but " + name_of(context.config.id) +
                                         " has no archive.url"};
  SharedPoint first;
  if (archive.root.empty() || archive.id.empty()) co_return first;
  if (!context.row().url.empty()) AWAIT_TRY(context.identity.check_before());
  for (auto successors = other_archives(catalog).successors;;) {
    AWAIT_ASSIGN(const BackupContext::TimedPoint found, context.load_newest(archive, std::nullopt));
    const bool is_whole = knows_all_logs(found.point);
    if (found.time_ms != 0 && (!first || is_whole)) {
      CO_ASSIGN(first, recovery_point_of(found, archive.id == row.id));
      // What a later restore point has carried over is newer than an earlier archive's state.
      if (is_whole || found.point.old_groups_ms != 0) break;
    }
    const auto earlier =
        std::ranges::find(successors, archive.id, [](const auto& one) { return one.second; });
    if (earlier == successors.end()) break;
    archive.id = successors.extract(earlier).key();
  }
  if (!first && row.point != 0)
    co_return Error{Code::kNotFound, archive.root + " has none of this cluster's restore points"};
  co_return first;
}

Async<std::map<wire::TopicPartition, LogFacts>> survey_brokers(
    BackupContext& context, const Catalog& catalog,
    std::map<wire::TopicPartition, wire::SurveyQuestion> questions) {
  std::vector<wire::BackupItem> items;
  std::map<wire::TopicPartition, LogFacts> logs;
  for (const auto& [where, question] : questions) {
    items.push_back({.where = where, .question = question});
    logs[where] = {};
  }
  std::vector<BrokerId> brokers;
  TaskGroup<std::vector<wire::BackupItem>> asking(kBrokersAtOnce);
  for (const auto& one : catalog.brokers()) {
    if (!context.health.can_survey(one.second.address)) continue;
    brokers.push_back(one.first);
    asking.add([&context, &items, id = one.first] { return survey_broker(context, id, items); });
  }
  std::map<wire::TopicPartition, size_t> voters;
  for (const BrokerId broker : brokers) {
    AWAIT_ASSIGN(const std::vector<wire::BackupItem> answers, asking.next());
    for (const wire::BackupItem& item : answers) {
      if (!item.survey || !logs.contains(item.where)) continue;
      add_replica(logs[item.where], broker, *item.survey);
      voters[item.where] += item.survey->is_voter ? 1 : 0;
    }
  }
  for (auto& [where, log] : logs) {
    const CatalogPartition* partition = catalog.stored_partition(where);
    if (partition == nullptr || !partition->created) continue;
    const bool is_led = log.replica && log.replica->leads;
    log.is_lost = !is_led && voters[where] <= partition->replicas.size() / 2;
  }
  co_return logs;
}

Async<wire::BackupItem> ask_leader(BackupContext& context, wire::BackupStepRequest request) {
  request.catalog_index = context.catalog.applied().value;
  AWAIT_ASSIGN(std::vector<wire::BackupItem> items, context.ask_leaders(std::move(request)));
  if (items.front().error) co_return to_error(*items.front().error);
  co_return std::move(items.front());
}

bool has_live_leader(const BackupContext& context, const CatalogPartition& partition) {
  const wire::LeaderNotice* notice = context.locator.serving_leader_of(partition.group);
  const wire::CatalogReplica* leader = notice != nullptr ? partition.find(notice->leader) : nullptr;
  return leader != nullptr && !context.catalog.is_lost(*leader) &&
         !context.health.is_faulty(*leader);
}

Async<wire::GroupsPage> read_all_groups(BackupContext& context, wire::TopicPartition where,
                                        wire::GroupsPage::Part part,
                                        std::optional<GroupsReplica> replica) {
  wire::BackupStepRequest request{RecoveryStepKind::kReadGroups, replica ? 0U : 1U};
  request.items.push_back({where, "", static_cast<uint64_t>(part)});
  if (replica) request.items.front().question = wire::SurveyQuestion{replica->group};
  wire::GroupsPage all;
  for (bool has_more = true; has_more;) {
    wire::BackupItem item;
    if (!replica) {
      AWAIT_ASSIGN(item, ask_leader(context, request));
    } else {
      AWAIT_ASSIGN(wire::AnswerBody answer,
                   context.call(request, replica->broker == context.config.id ? BrokerId{}
                                                                              : replica->broker));
      auto* step = std::get_if<wire::BackupStepAnswer>(&answer);
      if (step != nullptr && !step->items.empty()) item = std::move(step->items.front());
    }
    if (!item.groups) co_return Error{Code::kInternal, "a response does not fit its request"};
    std::ranges::move(item.groups->offsets, std::back_inserter(all.offsets));
    std::ranges::move(item.groups->transactions, std::back_inserter(all.transactions));
    std::ranges::move(item.groups->markers, std::back_inserter(all.markers));
    request.items.front().groups = wire::GroupsPage{item.groups->after, item.groups->skip};
    has_more = item.groups->has_more;
  }
  co_return all;
}

Async<GroupOffsets> read_all_offsets(BackupContext& context, wire::TopicPartition where,
                                     std::optional<GroupsReplica> replica) {
  AWAIT_ASSIGN(const wire::GroupsPage all,
               read_all_groups(context, where, wire::GroupsPage::Part::kOffsets, replica));
  GroupOffsets offsets;
  for (const wire::groups::Commit& commit : all.offsets) add_offsets(offsets, commit);
  co_return offsets;
}

}  // namespace strandlog::broker
