#include "broker/backup/state_recovery.h"

#include <algorithm>

#include "broker/backup/groups_recovery.h"
#include "broker/state/retention_check.h"
#include "broker/state/state_kinds.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kRecoveryPollMs = 50, kRecoveryRetryMs = 500;
constexpr int64_t kArchivePatienceMs = 10'000;
// A topic is checked as a whole, unless one of its partitions stays without a leader.
constexpr int64_t kAwaitWholeTopicMs = 60'000;
constexpr size_t kPartitionsPerCommand = 2000, kMaxLossBytes = 8192;

// New partitions can lack brokers or exceed a limit for long, and all groups would wait for them.
bool is_refusal(const wire::RequestBody& command, const Error& error, int64_t waited_ms) {
  constexpr int64_t kAwaitPartitionsMs = 15'000;
  const auto* change = std::get_if<wire::AlterTopicRequest>(&command);
  return !is_retriable(error.code) ||
         (change != nullptr && change->partitions != 0 && waited_ms > kAwaitPartitionsMs);
}

}  // namespace

bool StateRecovery::is_internal(const wire::TopicPartition& where) const {
  return where == kCatalogPartition || is_internal_topic(context_.catalog.topic(where.topic)->name);
}

StateRecovery::Partitions StateRecovery::pending_internal_logs() const {
  Partitions pending;
  for (const wire::TopicPartition& where : context_.catalog.recovering()) {
    if (is_internal(where) && context_.catalog.partition(where)->awaits_recovery())
      pending.push_back(where);
  }
  return pending;
}

StateRecovery::Partitions StateRecovery::led_groups(Step step) const {
  Partitions led;
  const CatalogTopic* groups = context_.catalog.topic_named(wire::kGroupsTopic);
  for (uint32_t i = 0; groups != nullptr && i < groups->partitions.size(); ++i) {
    const CatalogPartition& partition = groups->partitions[i];
    if (partition.recovery.step == step && partition.written_off.empty() &&
        has_live_leader(context_, partition))
      led.push_back({groups->id, i});
  }
  return led;
}

bool StateRecovery::can_settle() const {
  const size_t settling = led_groups(Step::kSettling).size();
  return settling > 0 && settling + led_groups(Step::kNone).size() ==
                             context_.catalog.topic_named(wire::kGroupsTopic)->partitions.size();
}

StateRecovery::Partitions StateRecovery::partitions_to_check() const {
  const Catalog& catalog = context_.catalog;
  const bool has_waited =
      context_.turn.wall_ms - catalog.partition(kCatalogPartition)->recovery.ended_ms >
      kAwaitWholeTopicMs;
  Partitions led;
  std::set<TopicId> incomplete;
  for (const wire::TopicPartition& where : catalog.recovering()) {
    const CatalogPartition& partition = *catalog.partition(where);
    if (is_internal(where) || !partition.awaits_recovery()) continue;
    if (has_live_leader(context_, partition)) {
      led.push_back(where);
    } else if (!has_waited) {
      incomplete.insert(where.topic);
    }
  }
  std::erase_if(led, [&](const auto& where) { return incomplete.contains(where.topic); });
  return led;
}

bool StateRecovery::has_work() const {
  return holds_internal_log() || can_settle() || !partitions_to_check().empty();
}

void StateRecovery::tick() {
  if (running_ && running_->is_done()) {
    const Result<void> result = running_->take();
    running_.reset();
    error_ = result.ok() ? std::nullopt : std::optional(result.error());
    next_run_ = context_.turn.now.plus_ms(result.ok() ? kRecoveryPollMs : kRecoveryRetryMs);
  }
  if (context_.turn.now < next_run_) return;
  if (!running_ && !holds_internal_log()) {
    finding_.reset();
    point_.reset();
    patient_until_.reset();
  }
  if (context_.catalog.recovering().empty()) return;
  if (!running_ && has_work()) running_.emplace(run());
  next_run_ = context_.turn.now.plus_ms(kRecoveryPollMs);
  raise_conditions();
}

void StateRecovery::raise_conditions() {
  Conditions& conditions = context_.reporter.conditions();
  if (running_)
    conditions.raise(condition_kind("recovery-unfinished"),
                     "has not finished a forced recovery" + (error_ ? ": " + error_->text : ""));
  for (const wire::TopicPartition& where : context_.catalog.recovering()) {
    if (context_.catalog.partition(where)->recovery.step != Step::kHeld) continue;
    return conditions.raise(condition_kind("retention-held"),
                            "holds the retention and compaction of topic " +
                                context_.catalog.topic(where.topic)->name +
                                ", because a forced recovery may have brought back an old config");
  }
}

Async<wire::BackupAnswer> StateRecovery::follow(wire::ArchiveUse use) {
  Partitions waiting = pending_internal_logs();
  std::erase_if(waiting, [this, use](const wire::TopicPartition& where) {
    return use != wire::ArchiveUse::kIgnored ||
           context_.catalog.partition(where)->recovery.archive == use;
  });
  AWAIT_TRY(change(std::move(waiting), [use](wire::PartitionRecovery& one) { one.archive = use; }));
  wire::BackupAnswer answer;
  answer.recovery.is_running = has_work();
  if (answer.recovery.is_running && error_) answer.error = to_wire_error(*error_);
  answer.restore.omitted = losses_;
  if (!answer.recovery.is_running) losses_.clear();
  co_return answer;
}

Async<> StateRecovery::change(Partitions partitions,
                              std::function<void(wire::PartitionRecovery&)> edit) {
  for (size_t next = 0; next < partitions.size();) {
    wire::RestoreState command;
    for (; next < partitions.size() && command.partitions.size() < kPartitionsPerCommand; ++next) {
      const CatalogPartition* partition = context_.catalog.partition(partitions[next]);
      if (partition == nullptr) continue;
      command.partitions.push_back({partitions[next], partition->recovery});
      edit(command.partitions.back().recovery);
    }
    AWAIT_TRY(context_.call(std::move(command)));
  }
  co_return {};
}

Async<> StateRecovery::set_step(Partitions partitions, Step step) {
  return change(std::move(partitions), [step, now_ms = context_.turn.wall_ms](auto& one) {
    if (one.step == Step::kPending && step != Step::kPending) one.ended_ms = now_ms;
    one.step = step;
  });
}

void StateRecovery::report_loss(const std::string& what) {
  if (losses_.size() > kMaxLossBytes || losses_.find(what) != std::string::npos) return;
  losses_ += what + "\n";
  context_.reporter.tell(events::kStateNotRecovered, {kv("why", what)});
}

// Retention is checked first, because the groups may have to wait for the archive.
Async<> StateRecovery::run() {
  Partitions unseen = pending_internal_logs();
  std::erase_if(unseen, [this](const wire::TopicPartition& where) {
    return context_.catalog.partition(where)->recovery.began_ms != 0;
  });
  const int64_t now_ms = context_.turn.wall_ms;
  AWAIT_TRY(
      change(std::move(unseen), [now_ms](wire::PartitionRecovery& one) { one.began_ms = now_ms; }));
  if (context_.catalog.awaits_recovery()) AWAIT_TRY(recover_catalog());
  auto checking = check_retention();
  const Result<void> checked = co_await checking;
  AWAIT_TRY(recover_coordinators());
  co_return checked;
}

// A request to a dead bucket can take minutes, so the search goes on beside the attempts.
Async<SharedPoint> StateRecovery::point_for(wire::TopicPartition where) {
  const wire::ArchiveUse use = context_.catalog.partition(where)->recovery.archive;
  if (use == wire::ArchiveUse::kIgnored) co_return SharedPoint();
  if (point_) co_return *point_;
  if (!patient_until_) patient_until_ = context_.turn.now.plus_ms(kArchivePatienceMs);
  if (!finding_) finding_.emplace(find_recovery_point(context_, context_.catalog));
  auto waiting = context_.until([this] { return finding_->is_done(); },
                                context_.turn.now.plus_ms(kRecoveryRetryMs));
  const Result<void> waited = co_await waiting;
  Error error{Code::kTimeout, "it has not responded yet"};
  if (waited.ok()) {
    const Result<SharedPoint> found = finding_->take();
    finding_.reset();
    if (found.ok()) point_ = *found;
    if (found.ok()) co_return *found;
    error = found.error();
  }
  if (use == wire::ArchiveUse::kRequired || context_.turn.now < *patient_until_)
    co_return Error{Code::kIo,
                    "cannot read the archive (--without-archive gives it up): " + error.text};
  report_loss("the state in the archive, which cannot be read: " + error.text);
  point_ = SharedPoint();
  co_return *point_;
}

Async<> StateRecovery::recover_catalog() {
  AWAIT_ASSIGN(const SharedPoint point, point_for(kCatalogPartition));
  const Replica* own = context_.replicas.find(context_.catalog.partition(kCatalogPartition)->group);
  if (own == nullptr) co_return Error{Code::kNoLeader, "the controller has changed"};
  if (point && point->is_newer(context_.catalog, own->stored)) {
    AWAIT_TRY(apply_catalog(*point));
    AWAIT_TRY(recreate_groups(*point));
    context_.reporter.tell(events::kStateRecovered,
                           {kv("log", kCatalogName), kv("point", point->name.url())});
  }
  const Partitions catalog(1, kCatalogPartition);
  AWAIT_TRY(set_step(catalog, Step::kNone));
  co_return {};
}

// A command can be refused because of state that a later kind replaces, so there is a second pass.
Async<> StateRecovery::apply_catalog(const RecoveryPoint& point) {
  const StateMove move{Move::kForcedRecovery, point.image, context_.catalog, context_.config,
                       context_.turn.wall_ms};
  Partitions held;
  for (int pass = 1; pass <= 2; ++pass) {
    for (const StateKind& kind : state_kinds()) {
      const StateChanges changes = kind.changes_for(move);
      for (const wire::RequestBody& command : changes.commands) {
        auto calling = context_.call(command);
        const auto done = co_await calling;
        const int64_t waited_ms = context_.turn.wall_ms -
                                  context_.catalog.partition(kCatalogPartition)->recovery.began_ms;
        if (!done.ok() && !is_refusal(command, done.error(), waited_ms)) co_return done.error();
        if (done.ok() || pass == 1) continue;
        const auto* change = std::get_if<wire::AlterTopicRequest>(&command);
        const CatalogTopic* topic = change ? context_.catalog.topic_named(change->name) : nullptr;
        report_loss((topic ? "topic " + topic->name : std::string(kind.name)) + ": " +
                    done.error().text);
        for (uint32_t i = 0; topic && change->partitions == 0 && i < topic->partitions.size(); ++i)
          held.push_back({topic->id, i});
      }
    }
  }
  AWAIT_TRY(set_step(std::move(held), Step::kHeld));
  co_return {};
}

// The survivor may have missed the creation of __groups. The new logs then count as lost ones.
Async<> StateRecovery::recreate_groups(const RecoveryPoint& point) {
  if (point.image.offsets.empty() && point.image.configs.tables().subscriptions.empty())
    co_return {};
  if (context_.catalog.topic_named(wire::kGroupsTopic) == nullptr) {
    const wire::CreateTopicRequest request{wire::kGroupsTopic, 1, 0, {}};
    AWAIT_TRY(context_.call(request));
  }
  const CatalogTopic* groups = context_.catalog.topic_named(wire::kGroupsTopic);
  Partitions empty;
  for (uint32_t i = 0; groups != nullptr && i < groups->partitions.size(); ++i) {
    if (groups->partitions[i].creation >= point.next_creation) empty.push_back({groups->id, i});
  }
  const wire::PartitionRecovery like_catalog =
      context_.catalog.partition(kCatalogPartition)->recovery;
  AWAIT_TRY(change(std::move(empty),
                   [like_catalog](wire::PartitionRecovery& one) { one = like_catalog; }));
  co_return {};
}

Async<> StateRecovery::recover_coordinators() {
  const Partitions pending = led_groups(Step::kPending);
  for (const wire::TopicPartition& where : pending) {
    if (context_.catalog.partition(where)->recovery.began_ms == 0) continue;
    AWAIT_ASSIGN(const SharedPoint point, point_for(where));
    AWAIT_ASSIGN(const bool has_changed, recover_groups(context_, where, point));
    if (has_changed)
      context_.reporter.tell(events::kStateRecovered, {kv("log", name_of(context_.catalog, where)),
                                                       kv("point", point->name.url())});
    const Partitions one(1, where);
    AWAIT_TRY(set_step(one, Step::kSettling));
  }
  if (!can_settle()) co_return {};
  AWAIT_TRY(settle_pending_offsets(context_));
  // One that was lost again meanwhile starts over, and settles all of them once more.
  AWAIT_TRY(set_step(led_groups(Step::kSettling), Step::kNone));
  co_return {};
}

Async<> StateRecovery::check_retention() {
  const Catalog& catalog = context_.catalog;
  const int64_t began_ms = catalog.partition(kCatalogPartition)->recovery.began_ms;
  wire::BackupStepRequest request{wire::BackupStepRequest::Step::kSurvey};
  for (const wire::TopicPartition& where : partitions_to_check()) {
    const wire::SurveyQuestion question{.group = catalog.partition(where)->group,
                                        .began_ms = began_ms};
    request.items.push_back({.where = where, .question = question});
  }
  AWAIT_ASSIGN(const std::vector<wire::BackupItem> items, context_.ask_leaders(std::move(request)));
  std::set<TopicId> exceeded;
  for (const wire::TopicPartition& where : catalog.recovering()) {
    if (catalog.partition(where)->recovery.step == Step::kHeld) exceeded.insert(where.topic);
  }
  Partitions held, released;
  std::optional<Error> error;
  std::map<TopicId, RetentionCheck> checks;
  for (const wire::BackupItem& item : items) {
    const CatalogTopic* topic = catalog.topic(item.where.topic);
    if (topic == nullptr) continue;
    if (!item.survey || !item.survey->leads) {
      error = Error{Code::kNoLeader, name_of(catalog, item.where) + " has no leader"};
      continue;
    }
    if (!checks.contains(topic->id))
      checks[topic->id] =
          RetentionCheck::of(topic->id, topic->settings, catalog.configs(), catalog.links(),
                             context_.config, context_.turn.wall_ms);
    if (checks[topic->id].was_exceeded(*item.survey)) exceeded.insert(topic->id);
    released.push_back(item.where);
  }
  const std::function<bool(const wire::TopicPartition&)> is_exceeded =
      [&](const wire::TopicPartition& where) { return exceeded.contains(where.topic); };
  std::ranges::copy_if(released, std::back_inserter(held), is_exceeded);
  std::erase_if(released, is_exceeded);
  AWAIT_TRY(set_step(std::move(held), Step::kHeld));
  AWAIT_TRY(set_step(std::move(released), Step::kNone));
  if (error) co_return *error;
  co_return {};
}

}  // namespace strandlog::broker
