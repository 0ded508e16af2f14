#include "broker/backup/restorer.h"

#include "base/quantity_text.h"
#include "broker/backup/archive_claim.h"
#include "broker/backup/archive_pins.h"
#include "broker/catalog/queue_registry.h"
#include "broker/space/room.h"
#include "broker/state/state_kinds.h"

namespace strandlog::broker {
namespace {

using TopicState = store::TopicPoint::State;
constexpr int64_t kRestorePollMs = 20, kAwaitCoordinatorMs = 10'000;
constexpr size_t kMaxOmittedBytes = 8192;

Result<void> check_restore(const Catalog& catalog, const wire::BackupRequest& request,
                           const store::RestorePoint& point) {
  if (request.topic.empty()) {
    for (const auto& [name, id] : catalog.topic_names()) {
      if (is_internal_topic(name)) continue;
      return Error{Code::kConflict,
                   "only a cluster without topics can be restored, and this one has \"" + name +
                       "\": see `strandlog help backup restore-topic`"};
    }
    return {};
  }
  if (catalog.topic_named(request.new_name))
    return Error{Code::kConflict, "topic \"" + request.new_name +
                                      "\" already exists: choose another name with --as"};
  for (const store::TopicPoint& topic : point.topics) {
    if (topic.name == request.topic && topic.state == TopicState::kArchived) return {};
  }
  return Error{Code::kNotFound,
               "the restore point does not have topic \"" + request.topic +
                   "\": choose a time with --at when it existed and was archived, or an earlier "
                   "archive with --archive (see `strandlog backup archives`)"};
}

// An earlier format shows its security only by its users and ACLs.
Result<void> check_security(const SecurityConfig& security, const store::RestorePoint& point,
                            const store::PointName& name) {
  if (security.may_take_secured_data() || point.is_secured == false) return {};
  if (!point.is_secured.has_value()) {
    ASSIGN(const StateImage image, StateImage::of(point, name));
    if (image.access.users().empty() && image.access.acls().empty()) return {};
  }
  return Error{Code::kConflict,
               "the backup is of a secure cluster, and this one admits anonymous clients: give its "
               "brokers security.dir, or set security.allow.downgrade=true to give every client "
               "all rights"};
}

// Otherwise disk.budget would make room, at the cost of any topic's records.
Result<void> check_room(const BackupContext& context, const std::string& only_topic,
                        const store::RestorePoint& point) {
  uint64_t needed = 0, room = 0;
  for (const store::TopicPoint& topic : point.topics) {
    if (!only_topic.empty() && topic.name != only_topic) continue;
    const uint64_t copies = std::min<uint64_t>(topic.replication, context.catalog.brokers().size());
    for (const store::PartitionPoint& partition : topic.partitions)
      needed += partition.bytes * copies;
  }
  for (const auto& [id, broker] : context.catalog.brokers()) {
    if (const wire::SpaceReport* space = context.health.space(id)) {
      room += capacity_of(*space) - std::min(capacity_of(*space), space->used);
    } else if (context.health.is_reachable(id)) {
      return Error{Code::kBusy, name_of(id) + " has not reported its free space yet: retry"};
    }
  }
  if (needed <= room) return {};
  return Error{Code::kTooLarge, "the restore needs about " + human_bytes(needed) +
                                    ", and the brokers have " + human_bytes(room) +
                                    ": add disk space, or raise disk.budget"};
}

void add_line(std::string& lines, const std::string& what) {
  const std::string line = (lines.size() < kMaxOmittedBytes ? what : "and more") + "\n";
  if (lines.find(line) == std::string::npos) lines += line;
}

bool has_objects_elsewhere(const store::RestorePoint& point, const std::string& root) {
  for (const store::TopicPoint& topic : point.topics) {
    for (const store::PartitionPoint& partition : topic.partitions) {
      for (const store::RemoteSource& source : partition.remote.needed()) {
        if (source.root != root) return true;
      }
    }
  }
  return false;
}

/// Queues and offsets live in __groups, which a new cluster does not have yet.
bool needs_coordinators(const wire::RequestBody& request) {
  const auto* configs = std::get_if<wire::ChangeConfigs>(&request);
  return configs ? is_queue_row(*configs)
                 : std::holds_alternative<wire::CommitOffsetsRequest>(request);
}

Result<std::string> points_url_for(const BackupContext& context,
                                   const wire::BackupRequest& request) {
  if (!request.topic.empty()) {
    TRY(check_topic_name(request.topic));
    TRY(check_topic_name(request.new_name));
  }
  if (!request.url.empty()) return store::points_url(request.url, request.archive);
  return store::points_url(context.archive().root,
                           request.archive.empty() ? context.archive().id : request.archive);
}

Async<BackupContext::TimedPoint> load_checked_point(BackupContext& context, std::string url,
                                                    const wire::BackupRequest& request) {
  AWAIT_ASSIGN(const auto names, context.list_points(std::move(url)));
  BackupContext::TimedPoint chosen;
  CO_ASSIGN(chosen.name, store::choose_point(names, request.at_ms));
  AWAIT_ASSIGN(chosen.point, context.load(chosen.name));
  CO_TRY(check_security(context.config.security, chosen.point, chosen.name));
  CO_TRY(check_restore(context.catalog, request, chosen.point));
  CO_TRY(check_room(context, request.topic, chosen.point));
  co_return chosen;
}

RestoreRow restore_row_for(const Catalog& catalog, const wire::BackupRequest& request,
                           const store::PointName& name) {
  return {RestoreRow::Phase::kMetadata,
          std::to_string(catalog.applied().value),
          name.url(),
          request.topic,
          request.new_name,
          request.at_ms,
          "",
          "",
          request.skips_jump,
          request.restores_offsets};
}

StateMove restoring_move(const BackupContext& context, const StateImage& image,
                         const RestoreRow& row) {
  return {row.topic.empty() ? Move::kClusterRestore : Move::kTopicRestore,
          image,
          context.catalog,
          context.config,
          context.turn.wall_ms,
          row};
}

}  // namespace

Async<> begin_restore(BackupContext& context, wire::BackupRequest request) {
  CO_ASSIGN(const std::string url, points_url_for(context, request));
  const RestoreRow last = RestoreRow::of(context.catalog);
  const bool is_same = last.point.starts_with(url) && last.topic == request.topic &&
                       last.new_name == request.new_name && last.at_ms == request.at_ms;
  if (is_same &&
      (last.is_running() || (last.topic.empty() && last.phase == RestoreRow::Phase::kDone)))
    co_return {};
  if (last.is_running())
    co_return Error{Code::kConflict, "another restore is running: see `strandlog backup status`"};

  AWAIT_ASSIGN(const auto chosen, load_checked_point(context, url, request));
  AWAIT_TRY(context.call(restore_row_for(context.catalog, request, chosen.name).change()));
  co_return {};
}

Async<wire::BackupAnswer::Plan> plan_restore(BackupContext& context, wire::BackupRequest request) {
  CO_ASSIGN(const std::string url, points_url_for(context, request));
  AWAIT_ASSIGN(const auto chosen, load_checked_point(context, url, request));
  const store::PointName& name = chosen.name;
  CO_ASSIGN(const StateImage image, StateImage::of(chosen.point, name));
  wire::BackupAnswer::Plan plan{{name.number, name.time_ms}, name.archive.id, true};
  plan.effects =
      effects_of(restoring_move(context, image, restore_row_for(context.catalog, request, name)));
  for (const store::TopicPoint& topic : image.topics) {
    const bool is_old = std::ranges::any_of(
        topic.partitions, [](const store::PartitionPoint& one) { return one.old_ms.has_value(); });
    if (!is_old || topic.state != TopicState::kArchived ||
        (!request.topic.empty() && topic.name != request.topic))
      continue;
    plan.is_exact = false;
    plan.effects.push_back(
        {effects::kStale, "topic", topic.name,
         "partitions without a leader have an earlier state, so transactions may be incomplete"});
  }
  if (chosen.point.old_groups_ms) {
    plan.is_exact = false;
    plan.effects.push_back(
        {effects::kRepeated, "group", "",
         "groups without a coordinator have earlier offsets, so they may repeat records"});
  }
  limit_effects(plan.effects);
  co_return plan;
}

Async<> Restorer::run() {
  const store::PointName name = store::PointName::parse(row_.point).value();
  AWAIT_ASSIGN(point_, context_.load(name));
  CO_ASSIGN(const StateImage image, StateImage::of(point_, name));
  std::erase_if(point_.topics, [this](const store::TopicPoint& topic) {
    return topic.state != TopicState::kArchived ||
           (!row_.topic.empty() && topic.name != row_.topic);
  });
  AWAIT_TRY(follow_moved_objects(name.archive.root));
  if (row_.phase == RestoreRow::Phase::kMetadata) {
    if (const std::string old = point_.describe_old(name.time_ms); !old.empty())
      warn(old + "transactions of that time may be incomplete");
    AWAIT_TRY(record_locations(name.archive.root));
    AWAIT_TRY(restore_metadata(image));
    AWAIT_TRY(pin_remote_logs(name));
    row_.phase = RestoreRow::Phase::kRecords;
    AWAIT_TRY(context_.call(row_.change()));
  }
  AWAIT_TRY(restore_records(name.archive.logs()));
  for (const store::TopicPoint& topic : point_.topics) AWAIT_TRY(open_topic(topic, name.time_ms));
  row_.phase = RestoreRow::Phase::kDone;
  AWAIT_TRY(context_.call(row_.change()));
  context_.reporter.tell(events::kBackupRestored,
                         {kv("point", row_.point), kv("topics", point_.topics.size())});
  co_return {};
}

const CatalogTopic* Restorer::target_of(const store::TopicPoint& source) const {
  const CatalogTopic* topic =
      context_.catalog.topic_named(row_.topic.empty() ? source.name : row_.new_name);
  return topic && is_being_restored_by(*topic, row_) ? topic : nullptr;
}

void Restorer::omit(const std::string& what) { add_line(row_.omitted, what); }

void Restorer::warn(const std::string& what) { add_line(row_.warnings, what); }

Async<> Restorer::restore_metadata(const StateImage& image) {
  const StateMove move = restoring_move(context_, image, row_);
  for (const StateKind& kind : state_kinds()) {
    StateChanges changes = kind.changes_for(move);
    for (const wire::PlanEffect& one : changes.effects) {
      if (one.effect == effects::kOmitted)
        omit(one.name.empty() ? one.text : one.kind + " " + one.name + ": " + one.text);
    }
    for (wire::RequestBody& command : changes.commands) AWAIT_TRY(replay(std::move(command)));
  }
  for (const store::TopicPoint& topic : point_.topics) {
    if (target_of(topic) == nullptr) co_return Error{Code::kStale, "a topic was deleted"};
  }
  co_return {};
}

// A remote log names the URL that its objects were written to. After the archive has moved, only a
// cluster with the new archive.url would find them. An outage of the old URL proves no move.
Async<> Restorer::follow_moved_objects(std::string root) {
  for (store::TopicPoint& topic : point_.topics) {
    for (store::PartitionPoint& partition : topic.partitions) {
      for (store::RemoteSource& source : partition.remote.sources) {
        if (source.root == root) continue;
        store::ObjectRequest list{store::ObjectRequest::Kind::kList, store::folder_url(source)};
        auto listing = context_.send(list);
        const auto old = co_await listing;
        if (old.ok() ? !old->urls.empty() : old.error().code != Code::kNotFound) continue;
        store::RemoteSource moved = source;
        moved.root = root;
        list.url = store::folder_url(moved);
        AWAIT_ASSIGN(const store::ObjectResponse copy, context_.send(list));
        if (!copy.urls.empty()) source = moved;
      }
    }
  }
  co_return {};
}

Async<> Restorer::record_locations(std::string root) {
  if (!has_objects_elsewhere(point_, root)) co_return {};
  std::set<std::string> urls(point_.restored_from.begin(), point_.restored_from.end());
  urls.insert(root);
  std::set<std::string> all = urls;
  for (const std::string& url : other_archives(context_.catalog).locations) all.insert(url);
  if (all.size() > store::RemoteLog::kMaxSources)
    co_return Error{Code::kTooLarge, "a cluster can read moved archives at 64 locations"};
  AWAIT_TRY(context_.call(plan_restore_locations(urls, row_.id)));
  co_return {};
}

Async<> Restorer::pin_remote_logs(store::PointName name) {
  bool has_pins = false;
  for (const store::TopicPoint& topic : point_.topics) {
    std::vector<store::RemoteSource> ranges;
    for (const store::PartitionPoint& partition : topic.partitions)
      std::ranges::move(partition.remote.needed(), std::back_inserter(ranges));
    if (ranges.empty()) continue;
    if (ArchiveRow::of(context_.catalog).id.empty()) AWAIT_TRY(start_archive(context_));
    const CatalogTopic* target = target_of(topic);
    if (target == nullptr) co_return Error{Code::kStale, "a topic was deleted"};
    auto pinning = write_pins(context_, context_.row().id, target->partitions.front().creation,
                              std::move(ranges), name.archive.root);
    const Result<void> pinned = co_await pinning;
    if (!pinned.ok() && pinned.error().code != Code::kDenied) co_return pinned;
    if (!pinned.ok())
      warn("topic " + topic.name +
           " has no pins, because the archive is read-only: its tiered records last only while "
           "that archive keeps them");
    has_pins = true;
  }
  if (has_pins) AWAIT_TRY(context_.load(name));
  co_return {};
}

Async<> Restorer::replay(wire::RequestBody request) {
  const auto* offsets = std::get_if<wire::CommitOffsetsRequest>(&request);
  const bool is_access = std::holds_alternative<wire::AlterAccessRequest>(request);
  if (needs_coordinators(request) && !context_.catalog.topic_named(wire::kGroupsTopic))
    AWAIT_TRY(context_.call(wire::CreateTopicRequest{wire::kGroupsTopic, 1, 0, {}}));
  for (const Time deadline = context_.turn.now.plus_ms(kAwaitCoordinatorMs);;) {
    auto calling = offsets ? context_.call_coordinator(offsets->commit.group, request)
                           : context_.call(request);
    const auto answer = co_await calling;
    if (answer.ok()) {
      const auto* committed = std::get_if<wire::CommitOffsetsAnswer>(&*answer);
      if (!offsets || !committed || committed->refused.empty()) co_return {};
      co_return Error{Code::kBusy, "group \"" + offsets->commit.group +
                                       "\" has members: waiting until they leave"};
    }
    if (is_access && answer.error().code == Code::kConflict) {
      omit("a user: " + answer.error().text);
      co_return {};
    }
    if (!is_retriable(answer.error().code) || context_.turn.now > deadline ||
        std::holds_alternative<wire::CreateTopicRequest>(request))
      co_return answer.error();
    AWAIT_TRY(context_.pause(kRestorePollMs));
  }
}

Async<> Restorer::restore_records(std::string url) {
  wire::BackupStepRequest request{wire::BackupStepRequest::Step::kRestore, 0, std::move(url),
                                  context_.catalog.applied().value};
  std::map<wire::TopicPartition, uint64_t> sizes;
  progress_ = {};
  for (const store::TopicPoint& topic : point_.topics) {
    const CatalogTopic* target = target_of(topic);
    if (target) complete_.insert(target->id);
    for (uint32_t i = 0; target && i < topic.partitions.size(); ++i) {
      request.items.push_back({{target->id, i}, topic.partitions[i].encode()});
      progress_.bytes += sizes[{target->id, i}] = topic.partitions[i].bytes;
    }
  }
  progress_.partitions = sizes.size();
  while (!request.items.empty()) {
    AWAIT_TRY(context_.pause(kRestorePollMs));
    AWAIT_ASSIGN(request.items, context_.ask_leaders(request));
    std::erase_if(request.items, [this](const auto& item) {
      if (!context_.catalog.partition(item.where)) complete_.erase(item.where.topic);
      return !item.error || !complete_.contains(item.where.topic);
    });
    progress_.partitions_done = progress_.partitions - request.items.size();
    progress_.bytes_done = progress_.bytes;
    progress_.error.reset();
    for (const wire::BackupItem& item : request.items) {
      progress_.bytes_done -= sizes[item.where] - std::min(item.number, sizes[item.where]);
      if (is_retriable(item.error->code) && item.error->code != Code::kDiskFull) continue;
      progress_.error = to_wire_error(
          {item.error->code, name_of(context_.catalog, item.where) + ": " + item.error->text});
    }
  }
  co_return {};
}

Async<> Restorer::open_topic(const store::TopicPoint& source, int64_t point_ms) {
  const CatalogTopic* target = target_of(source);
  if (target == nullptr) {
    if (!context_.catalog.topic_named(row_.topic.empty() ? source.name : row_.new_name))
      omit("topic " + source.name + ": it was deleted during the restore");
    co_return {};
  }
  if (!complete_.contains(target->id)) co_return Error{Code::kStale, "a topic was undeleted"};
  const TopicId id = target->id;
  wire::AlterTopicRequest opening{target->name, {}, {}};
  opening.unset.emplace_back(kRestoreId);
  wire::SetLogStartRequest starts;
  for (uint32_t i = 0; i < source.partitions.size(); ++i)
    starts.items.push_back({{id, i}, source.partitions[i].deleted_below});
  AWAIT_TRY(context_.call(std::move(starts)));
  // The records have aged in the archive, and would otherwise expire before anyone can read them.
  const int64_t now_ms = context_.turn.append_ms();
  RestoredTopic restored = RestoredTopic::of(context_.catalog, id);
  restored.expiry_paused_until_ms =
      std::max(now_ms, source.expiry_paused_until_ms) + (now_ms - point_ms);
  AWAIT_TRY(context_.call(restored.change(context_.catalog, id)));
  AWAIT_TRY(context_.call(std::move(opening)));
  co_return {};
}

}  // namespace strandlog::broker
