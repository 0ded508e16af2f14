#include "broker/backup/partition_recovery.h"

#include <algorithm>

#include "broker/backup/recovery_sources.h"

namespace strandlog::broker {
namespace {

using ProgressState = PartitionProgress::State;

bool is_usable(const BackupContext& context, const wire::CatalogReplica& replica) {
  return !context.catalog.is_lost(replica) && !context.health.is_faulty(replica) &&
         context.health.is_reachable(replica.broker);
}

bool has_usable_majority(const BackupContext& context, const CatalogPartition& partition) {
  const auto usable = std::ranges::count_if(
      partition.replicas, [&](const auto& one) { return is_usable(context, one); });
  return 2 * usable > std::ssize(partition.replicas);
}

bool can_elect(const BackupContext& context, const CatalogPartition& partition) {
  const bool is_led = has_live_leader(context, partition);
  const auto voting = std::ranges::count_if(partition.replicas, [&](const auto& one) {
    return is_usable(context, one) && (is_led || !context.health.is_truncated(one));
  });
  return partition.written_off.empty() && 2 * voting > std::ssize(partition.replicas);
}

PartitionProgress waiting_for(std::string text) {
  return {ProgressState::kWaiting, std::move(text)};
}

// The broker of a surviving replica extends it. Without one, any broker can say what the archive
// has.
Async<wire::BackupAnswer::Recovery> ask_archive(BackupContext& context, wire::TopicPartition where,
                                                bool dry_run) {
  const CatalogTopic* topic = context.catalog.topic(where.topic);
  if (topic == nullptr) co_return Error{Code::kNotFound, "the topic was deleted"};
  const CatalogPartition& partition = topic->partitions[where.partition];
  const std::vector<wire::CatalogReplica> copies = partition.copies_made();  // the voters first
  const auto usable =
      std::ranges::find_if(copies, [&](const auto& one) { return is_usable(context, one); });
  const BrokerId broker = usable != copies.end() ? usable->broker : BrokerId{};
  const wire::BackupRequest request{.action = wire::BackupRequest::Action::kRecover,
                                    .number = where.partition,
                                    .topic = topic->name,
                                    .dry_run = dry_run};
  AWAIT_ASSIGN(const wire::AnswerBody answer,
               context.call(request, broker == context.config.id ? BrokerId{} : broker));
  const auto* backup = std::get_if<wire::BackupAnswer>(&answer);
  if (backup == nullptr) co_return Error{Code::kInternal, "a response does not fit its request"};
  co_return backup->recovery;
}

PartitionProgress archive_failure(const Error& error) {
  return {
      ProgressState::kReading,
      "cannot take its records from the archive (--without-archive gives them up): " + error.text};
}

// It prefers the brokers that had the partition.
Async<PartitionProgress> add_empty_replica(BackupContext& context, wire::TopicPartition where,
                                           CatalogPartition partition) {
  std::vector<wire::MoveReplicaRequest> moves;
  moves.reserve(partition.replicas.size() + context.catalog.brokers().size());
  for (const wire::CatalogReplica& lost : partition.replicas)
    moves.push_back({where, lost.broker, lost.broker});
  for (const auto& [id, broker] : context.catalog.brokers()) {
    if (partition.on(id) == nullptr)
      moves.push_back({where, partition.replicas.front().broker, id});
  }
  std::string refusal;
  for (const wire::MoveReplicaRequest& move : moves) {
    auto calling = context.call(move);
    const auto done = co_await calling;
    if (done.ok()) co_return waiting_for("creating an empty replica");
    if (refusal.empty()) refusal = done.error().text;
  }
  co_return waiting_for("cannot create an empty replica: " + refusal);
}

}  // namespace

bool may_need_recovery(const BackupContext& context, const CatalogPartition& partition) {
  return partition.created &&
         (!partition.written_off.empty() || !has_live_leader(context, partition) ||
          !has_usable_majority(context, partition));
}

bool awaits_leader(const BackupContext& context, const CatalogPartition& partition) {
  if (!partition.created || has_live_leader(context, partition)) return false;
  const auto intact = std::ranges::count_if(partition.replicas, [&](const auto& one) {
    return !context.catalog.is_lost(one) && !context.health.is_faulty(one) &&
           !context.health.is_truncated(one);
  });
  return 2 * intact > std::ssize(partition.replicas);
}

Async<PartitionProgress> advance_partition(BackupContext& context, wire::TopicPartition where,
                                           wire::ArchiveUse archive, bool may_start_empty) {
  const CatalogTopic* topic = context.catalog.topic(where.topic);
  if (topic == nullptr) co_return PartitionProgress{};
  const CatalogPartition partition = topic->partitions[where.partition];
  // Groups cannot be deleted like a topic, so their partition starts over even without an archive.
  const bool is_of_groups = topic->name == wire::kGroupsTopic;
  const bool takes_records = archive == wire::ArchiveUse::kRequired && !is_of_groups;
  const bool has_no_copy = std::ranges::all_of(partition.copies_made(), [&](const auto& one) {
    return context.catalog.is_lost(one) ||
           (may_start_empty && partition.replicas.size() == 1 && context.health.is_faulty(one));
  });
  if (has_no_copy && partition.written_off.empty()) {
    bool starts_over = may_start_empty || is_of_groups;
    if (takes_records && !starts_over) {
      auto asking = ask_archive(context, where, true);
      const auto archived = co_await asking;
      if (!archived.ok()) co_return archive_failure(archived.error());
      starts_over = archived->end > Offset{};
    }
    if (!starts_over) co_return PartitionProgress{};
    if (!partition.move || context.catalog.has_dead_move(partition)) {
      AWAIT_ASSIGN(PartitionProgress added, add_empty_replica(context, where, partition));
      if (takes_records) added.state = ProgressState::kReading;
      co_return added;
    }
  }

  const wire::WriteOffRequest check{where, true, archive};
  auto checking = context.call(check);
  const auto allowed = co_await checking;
  if (!allowed.ok()) {
    const bool is_done = allowed.error().code == Code::kConflict && can_elect(context, partition);
    PartitionProgress refused = is_done ? PartitionProgress{} : waiting_for(allowed.error().text);
    if (has_no_copy && takes_records) refused.state = ProgressState::kReading;
    co_return refused;
  }
  if (takes_records && partition.written_off.empty()) {
    auto asking = ask_archive(context, where, false);
    const auto archived = co_await asking;
    if (!archived.ok()) co_return archive_failure(archived.error());
    const PartitionProgress reading{
        ProgressState::kReading,
        "reading the archive, at offset " + std::to_string(archived->recovered_end.value)};
    if (archived->is_running) co_return reading;
  }
  const wire::WriteOffRequest write_off{where, false, archive};
  AWAIT_TRY(context.call(write_off));
  const PartitionProgress forced{ProgressState::kForced, "electing a leader"};
  co_return forced;
}

}  // namespace strandlog::broker
