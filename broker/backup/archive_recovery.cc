#include "broker/backup/archive_recovery.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMaxRecoveries = 4;
constexpr int64_t kKeepNewestMs = 5000, kKeepRecoveryMs = 600'000;
}  // namespace

bool ArchiveRecovery::is_stranded(const wire::TopicPartition& where) const {
  const CatalogPartition* partition = context_.catalog.partition(where);
  if (partition == nullptr || !partition->written_off.empty()) return false;
  // A follower refuses the entries while it hears a leader.
  const Replica* replica = context_.replicas.find(partition->group);
  return replica == nullptr || !replica->leads();
}

bool ArchiveRecovery::has_place() const {
  return std::cmp_less(
      std::ranges::count_if(running_, [](const auto& one) { return !one.second.task.is_done(); }),
      kMaxRecoveries);
}

void ArchiveRecovery::run() {
  const Time now = context_.turn.now;
  if (now >= newest_until_) newest_.clear();
  std::erase_if(running_, [&](const auto& one) {
    const Replica* replica = context_.replicas.find(one.first);
    return !replica || !replica->group || replica->stored->fault ||
           !is_stranded({replica->spec.topic, replica->spec.partition}) ||
           (one.second.task.is_done() && now >= one.second.asked_at.plus_ms(kKeepRecoveryMs));
  });
}

Async<wire::AnswerBody> ArchiveRecovery::serve(wire::BackupRequest request) {
  const CatalogTopic* topic = context_.catalog.topic_named(request.topic);
  if (topic == nullptr || request.number >= topic->partitions.size())
    co_return Error{Code::kStale, "this broker does not know that partition: retry"};
  wire::BackupAnswer answer{context_.archive().root, context_.archive().id};
  // A newer archive.enable may yet come back.
  answer.recovery.is_running =
      !request.dry_run && !is_archived(*topic) && context_.catalog.awaits_recovery();
  const ArchiveRow& row = context_.row();
  if (answer.url.empty() && is_archived(*topic) && row.point != 0 &&
      context_.turn.wall_ms - row.point_ms < context_.config.lifetimes.restore_point_ms)
    co_return Error{Code::kConflict, "the cluster has a backup, but " +
                                         name_of(context_.config.id) + " has no archive.url"};
  if (!answer.archive.empty() && is_archived(*topic)) {
    auto advancing = advance({topic->id, static_cast<uint32_t>(request.number)}, request.dry_run);
    const auto state = co_await advancing;
    // This code would tell the client that it lacks a right.
    if (!state.ok() && state.error().code == Code::kDenied)
      co_return Error{Code::kIo, state.error().text};
    CO_ASSIGN(answer.recovery, state);
  }
  co_return wire::AnswerBody(answer);
}

Async<wire::BackupAnswer::Recovery> ArchiveRecovery::advance(wire::TopicPartition where,
                                                             bool dry_run) {
  wire::BackupAnswer::Recovery state;
  const CatalogPartition partition = *context_.catalog.partition(where);

  Replica* replica = context_.replicas.fullest(partition.group);
  if (replica) state.recovered_end = replica->stored->next_offset;
  if (!dry_run && !partition.written_off.empty()) co_return state;
  if (const auto found = running_.find(replica ? replica->spec.uid : Uid{});
      found != running_.end() && !dry_run) {
    Running& running = found->second;
    running.asked_at = context_.turn.now;
    state.end = running.end;
    state.is_running = !running.task.is_done();
    if (state.is_running) co_return state;
    CO_TRY(running_.extract(found).mapped().task.take());
    if (state.recovered_end < state.end)
      co_return Error{Code::kConflict,
                      "the archive's objects after offset " +
                          std::to_string(state.recovered_end.value) +
                          " do not continue this replica: see `strandlog backup restore-topic`"};
    co_return state;
  }

  state.is_running = !dry_run;
  if (!dry_run && !has_place()) co_return state;
  AWAIT_ASSIGN(const Archived archived, find(where, {partition.group, partition.creation}));
  state.end = archived.end;
  replica = context_.replicas.fullest(partition.group);
  if (dry_run || !has_place()) co_return state;
  if (!is_stranded(where)) co_return Error{Code::kConflict, "the partition has a leader"};
  if (!replica || !replica->group || replica->stored->fault ||
      replica->stored->life != store::Life::kLive)
    co_return Error{Code::kBusy, "this broker has no usable replica of the partition yet"};
  auto extension =
      std::make_unique<LogExtension>(context_, *replica, archived.folder, archived.point);
  Async<> task = extension->run();
  running_.emplace(replica->spec.uid,
                   Running{archived.end, context_.turn.now, std::move(extension), std::move(task)});
  co_return state;
}

// A catalog that was itself recovered by force leaves its archive, so the search includes the
// earlier ones.
Async<ArchiveRecovery::Archived> ArchiveRecovery::find(wire::TopicPartition where,
                                                       store::PartitionPoint empty) {
  store::Archive archive = context_.archive();
  if (!context_.row().url.empty()) AWAIT_TRY(context_.identity.check_before());
  Archived archived{archive.logs() + empty.folder(), empty, {}};
  for (auto successors = other_archives(context_.catalog).successors;;) {
    AWAIT_ASSIGN(const auto newest, newest_in(archive));
    const store::PartitionPoint* point = newest->find(where.topic, where.partition, empty.group);
    if (point && point->old_ms != 0) {
      archived = {archive.logs() + point->folder(), *point, point->end};
      if (!point->tail.empty()) archived.end = std::max(archived.end, point->tail.back().end);
      break;
    }
    const auto earlier =
        std::ranges::find(successors, archive.id, [](const auto& one) { return one.second; });
    if (earlier == successors.end()) break;
    archive.id = successors.extract(earlier).key();
  }
  AWAIT_ASSIGN(const store::ArchivedLog later,
               context_.list_log(archived.folder, archived.point.commit.last));
  for (const auto& one : later.connected()) archived.end = std::max(archived.end, one.second.end);
  co_return archived;
}

Async<std::shared_ptr<const store::RestorePoint>> ArchiveRecovery::newest_in(
    store::Archive archive) {
  if (const auto known = newest_.find(archive.id); known != newest_.end()) co_return known->second;
  AWAIT_ASSIGN(auto newest, context_.load_newest(archive, std::nullopt));
  newest_until_ = context_.turn.now.plus_ms(kKeepNewestMs);
  newest_[archive.id] = std::make_shared<const store::RestorePoint>(std::move(newest.point));
  co_return newest_[archive.id];
}

}  // namespace strandlog::broker
