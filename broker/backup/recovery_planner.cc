#include "broker/backup/recovery_planner.h"

#include "broker/backup/log_preview.h"
#include "broker/backup/unknown_replicas.h"
#include "broker/catalog/feature_level.h"
#include "broker/common/task_group.h"
#include "broker/state/topic_state.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kAwaitPlanMs = 500, kKeepPlanMs = 3000;
constexpr size_t kListingsAtOnce = 8;

std::map<wire::TopicPartition, wire::SurveyQuestion> questions_about_all(
    const Catalog& catalog, const RecoveryPoint* point) {
  std::map<wire::TopicPartition, wire::SurveyQuestion> questions;
  questions[kCatalogPartition] = {catalog.partition(kCatalogPartition)->group};
  for (const auto* topics : {&catalog.topics(), &catalog.deleted_topics()}) {
    for (const auto& [id, topic] : *topics) {
      const bool asks_position = point != nullptr && topic.name == wire::kGroupsTopic;
      for (uint32_t i = 0; i < topic.partitions.size(); ++i) {
        questions[{id, i}] = asks_position ? point->question_for(topic.partitions[i], i)
                                           : wire::SurveyQuestion{topic.partitions[i].group};
      }
    }
  }
  return questions;
}

}  // namespace

void RecoveryPlanner::run() {
  if (planning_ && context_.turn.now >= asked_at_.plus_ms(kKeepPlanMs)) planning_.reset();
}

Async<wire::AnswerBody> RecoveryPlanner::serve(wire::BackupRequest request) {
  const bool uses_archive = request.archive_use != wire::ArchiveUse::kIgnored;
  if (!planning_) {
    uses_archive_ = uses_archive;
    planning_.emplace(make_plan(uses_archive));
  }
  if (uses_archive == uses_archive_) asked_at_ = context_.turn.now;
  const std::function<bool()> is_ready = [this, uses_archive] {
    return planning_ && planning_->is_done() && uses_archive == uses_archive_;
  };
  auto waiting = context_.until(is_ready, context_.turn.now.plus_ms(kAwaitPlanMs));
  const Result<void> waited = co_await waiting;
  wire::BackupAnswer answer;
  answer.recovery.is_running = !waited.ok();
  if (waited.ok()) {
    Result<Plan> plan = planning_->take();
    planning_.reset();
    CO_ASSIGN(answer.plan, std::move(plan));
  }
  wire::AnswerBody body = std::move(answer);
  co_return body;
}

Async<RecoveryPlanner::Plan> RecoveryPlanner::make_plan(bool uses_archive) {
  AWAIT_ASSIGN(const Catalog catalog, preview_catalog(context_));
  std::map<wire::TopicPartition, wire::SurveyQuestion> own;
  own[kCatalogPartition] = {catalog.partition(kCatalogPartition)->group};
  AWAIT_ASSIGN(const auto survivors, survey_brokers(context_, catalog, std::move(own)));
  if (survivors.at(kCatalogPartition).broker != context_.config.id)
    co_return Error{Code::kStale, "another broker has a newer catalog: try another broker"};
  CO_TRY(require_feature_level(catalog, kLevelStateImage, "recovering configs and offsets"));
  SharedPoint point;
  if (uses_archive) {
    auto finding = find_recovery_point(context_, catalog);
    const Result<SharedPoint> found = co_await finding;
    // Another code could tell the client that the level is too low, or that it lacks a right.
    if (!found.ok()) co_return Error{Code::kIo, found.error().text};
    point = *found;
  }
  RecoveryFacts facts{point ? &point->image : nullptr, point && point->has_old};
  AWAIT_ASSIGN(facts.logs,
               survey_brokers(context_, catalog, questions_about_all(catalog, point.get())));
  // An earlier run of the command may have ended before the controller had finished.
  for (const wire::TopicPartition& where : catalog.recovering()) {
    const CatalogTopic* topic = catalog.topic(where.topic);
    if (catalog.partition(where)->awaits_recovery() && (!topic || is_internal_topic(topic->name)))
      facts.logs[where].is_lost = true;
  }
  AWAIT_ASSIGN(facts.unknown_replicas,
               find_unknown_replicas(context_, catalog, facts.logs[kCatalogPartition].is_lost));
  if (point) AWAIT_TRY(add_later_uploads(catalog, *point, facts));
  AWAIT_TRY(add_offsets_of_logs(catalog, point.get(), facts));
  const Replica* replica = own_catalog_replica(context_);
  const bool has_log = !offers_catalog_tables(context_);
  if (has_log && replica == nullptr)
    co_return Error{Code::kStale, "this broker has no replica of the catalog"};
  facts.takes_catalog = point && facts.logs[kCatalogPartition].is_lost &&
                        point->is_newer(catalog, has_log ? replica->stored : nullptr);
  Plan plan = plan_recovery(catalog, context_.config, context_.turn.wall_ms, facts);
  if (point) {
    plan.point = {point->name.number, point->name.time_ms};
    plan.archive = point->name.archive.id;
  }
  co_return plan;
}

Async<> RecoveryPlanner::add_later_uploads(const Catalog& catalog, const RecoveryPoint& point,
                                           RecoveryFacts& facts) {
  std::map<wire::TopicPartition, const store::PartitionPoint*> archived;
  for (const store::TopicPoint& topic : point.image.topics) {
    for (uint32_t i = 0; i < topic.partitions.size(); ++i) {
      if (is_same_log(catalog, topic, i)) archived[{topic.id, i}] = &topic.partitions[i];
    }
  }
  TaskGroup<store::ArchivedLog> listings(kListingsAtOnce);
  std::vector<LogFacts*> logs;
  for (auto& [where, log] : facts.logs) {
    const CatalogTopic* topic = catalog.topic(where.topic);
    if (!log.is_lost || topic == nullptr || !is_archived(*topic)) continue;
    const CatalogPartition& partition = topic->partitions[where.partition];
    const std::string folder =
        point.name.archive.logs() + store::log_folder(partition.creation, partition.group);
    const Index after = archived.contains(where) ? archived[where]->commit.last : Index{};
    // The restore point's last slice can reach beyond it, and the recovery takes all of that.
    if (archived.contains(where) && !archived[where]->tail.empty()) {
      log.uploaded_end = archived[where]->tail.back().end;
      log.uploaded_last = archived[where]->tail.back().last.index;
    }
    listings.add([this, folder, after] { return context_.list_log(folder, after); });
    logs.push_back(&log);
  }
  for (LogFacts* log : logs) {
    AWAIT_ASSIGN(const store::ArchivedLog later, listings.next());
    for (const auto& one : later.connected()) {
      log->uploaded_end = std::max(log->uploaded_end, one.second.end);
      log->uploaded_last = std::max(log->uploaded_last, one.second.last.index);
      if (!log->replica || one.second.end > log->replica->end)
        log->uploaded_bytes += context_.config.archive.object_bytes;
    }
  }
  co_return {};
}

Async<> RecoveryPlanner::add_offsets_of_logs(const Catalog& catalog, const RecoveryPoint* point,
                                             RecoveryFacts& facts) {
  const CatalogTopic* found = catalog.topic_named(wire::kGroupsTopic);
  if (found == nullptr) {
    if (point != nullptr) facts.offsets = offsets_in_same_logs(point->image, catalog);
    co_return {};
  }
  const CatalogTopic& groups = *found;
  const auto count = static_cast<uint32_t>(groups.partitions.size());
  for (uint32_t i = 0; i < count; ++i) {
    const wire::TopicPartition where{groups.id, i};
    const LogFacts log = facts.logs[where];
    SurvivingOffsets survivor{i, count};
    std::set<std::string> unstable;
    if (log.replica) {
      const GroupsReplica replica{log.broker, groups.partitions[i].group};
      AWAIT_ASSIGN(survivor.offsets, read_all_offsets(context_, where, replica));
      AWAIT_ASSIGN(
          const wire::GroupsPage pending,
          read_all_groups(context_, where, wire::GroupsPage::Part::kPendingOffsets, replica));
      for (const wire::WriteMarkersRequest& one : pending.markers) unstable.insert(one.group);
    }
    if (point != nullptr && log.is_lost) {
      survivor.newer = point->newer_offsets(groups.partitions[i], i, log.replica);
      survivor.offsets = recovered_offsets(point->image, catalog, survivor);
    }
    // Older pending offsets end in the same way as at the restore point.
    if (survivor.newer != SurvivingOffsets::Newer::kImage) facts.unstable_groups.merge(unstable);
    facts.offsets.merge(survivor.offsets);
  }
  co_return {};
}

}  // namespace strandlog::broker
