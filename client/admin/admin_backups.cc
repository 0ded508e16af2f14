// AdminCore: backups and restores.
#include <sstream>

#include "client/admin/admin_core.h"
#include "client/admin/old_brokers.h"
#include "client/admin/restoration.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

std::vector<std::string> split_lines(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream stream(text);
  for (std::string line; std::getline(stream, line);) lines.push_back(line);
  return lines;
}

/// The broker with a surviving replica, or else one that can take a new replica. Null if none runs.
const wire::BrokerAddress* recovering_broker(const wire::MetadataAnswer& metadata,
                                             const wire::MetadataAnswer::Partition& partition) {
  BrokerId chosen;
  for (const auto& replica : partition.replicas) {
    if (is_alive(metadata, replica.broker)) chosen = replica.broker;
  }
  if (partition.move && !partition.move->cancelled && is_alive(metadata, partition.move->to))
    chosen = partition.move->to;
  for (const auto& replica : partition.replicas) {
    if (is_whole(metadata, replica)) chosen = replica.broker;
  }
  const wire::BrokerAddress* any = nullptr;
  for (const auto& broker : metadata.brokers) {
    if (broker.address.broker == chosen) return &broker.address;
    if (is_alive(metadata, broker.address.broker)) any = &broker.address;
  }
  return any;
}

StatePlan public_plan(const wire::BackupAnswer::Plan& planned) {
  StatePlan plan{{}, planned.archive, planned.is_exact};
  if (planned.point.number != 0) plan.point = {planned.point.number, planned.point.time_ms};
  for (const wire::PlanEffect& one : planned.effects) {
    plan.effects.push_back({one.effect, one.kind, one.name, one.text});
    for (const wire::PlanEffect::Range& range : one.ranges)
      plan.effects.back().ranges.push_back({range.topic, static_cast<int32_t>(range.partition),
                                            static_cast<int64_t>(range.begin.value),
                                            static_cast<int64_t>(range.end.value)});
  }
  return plan;
}

}  // namespace

wire::BackupRequest restore_request(const RestoreSpec& spec) {
  return {wire::BackupRequest::Action::kRestore,
          0,
          spec.url,
          spec.archive,
          spec.at_ms,
          spec.topic,
          spec.new_name.empty() ? spec.topic : spec.new_name,
          false,
          spec.skips_jump,
          spec.restores_offsets};
}

wire::ArchiveUse to_wire(ArchiveUse archive) {
  if (archive == ArchiveUse::kIfReadable) return wire::ArchiveUse::kIfReadable;
  return archive == ArchiveUse::kRequired ? wire::ArchiveUse::kRequired
                                          : wire::ArchiveUse::kIgnored;
}

Result<StatePlan> AdminCore::plan_restore(const RestoreSpec& spec) {
  wire::BackupRequest request = restore_request(spec);
  request.action = wire::BackupRequest::Action::kPlanRestore;
  const auto answer = body_of<wire::BackupAnswer>(
      port_.ask_any(std::move(request), timeouts_.request_ms, timeouts_.request_ms));
  if (!answer.ok()) return answer.error();
  return public_plan(answer->plan.value_or(wire::BackupAnswer::Plan{}));
}

// The broker holds each request for half a second.
Result<StatePlan> AdminCore::plan_recovery(ArchiveUse archive) {
  constexpr int kMaxRequests = 1200;
  const wire::BackupRequest request{.action = wire::BackupRequest::Action::kPlanRecovery,
                                    .archive_use = to_wire(archive)};
  for (int sent = 0; sent < kMaxRequests; ++sent) {
    const auto answer = body_of<wire::BackupAnswer>(
        port_.ask_any(request, timeouts_.request_ms, timeouts_.request_ms));
    if (!answer.ok()) return answer.error();
    if (answer->plan) return public_plan(*answer->plan);
  }
  return public_error(strandlog::Code::kTimeout, "the plan has taken more than 10 minutes");
}

Result<RecoveryProgress> AdminCore::follow_recovery(ArchiveUse archive) {
  const auto known = what_is_known();
  if (!known.ok()) return known.error();
  if (const auto allowed = refuse_old_brokers(*known); !allowed.ok()) return allowed.error();
  if (known->catalog_leader == BrokerId{})
    return public_error(strandlog::Code::kNoLeader, "the cluster has no controller yet: retry");
  const wire::BackupRequest request{.action = wire::BackupRequest::Action::kFollowRecovery,
                                    .archive_use = to_wire(archive)};
  const auto answer = body_of<wire::BackupAnswer>(
      port_.ask_any(request, timeouts_.request_ms, timeouts_.request_ms));
  if (!answer.ok()) return answer.error();
  RecoveryProgress progress{answer->recovery.is_running,          {},
                            split_lines(answer->restore.omitted), answer->recovery.waiting,
                            answer->recovery.recovered,           answer->recovery.warnings};
  progress.overdue = answer->recovery.overdue;
  if (answer->error) progress.error = public_error(answer->error->code, answer->error->text);
  return progress;
}

Result<BackupDescription> AdminCore::backup(wire::BackupRequest request) {
  auto answer = body_of<wire::BackupAnswer>(
      port_.ask_any(std::move(request), timeouts_.request_ms, timeouts_.request_ms));
  if (!answer.ok()) return answer.error();
  const auto error_of = [](const std::optional<wire::WireError>& error) {
    return error ? std::optional(public_error(error->code, error->text)) : std::nullopt;
  };
  BackupDescription described{answer->url,
                              answer->archive,
                              {},
                              answer->wanted,
                              answer->partitions_to_upload,
                              error_of(answer->error),
                              {},
                              split_lines(answer->old),
                              split_lines(answer->sources)};
  for (const auto& point : answer->points)
    described.points.push_back({point.number, point.time_ms});
  const wire::BackupAnswer::Restore& restore = answer->restore;
  if (restore.state.empty()) return described;
  described.restore = {restore.state,
                       {restore.point.number, restore.point.time_ms},
                       restore.partitions,
                       restore.partitions_done,
                       restore.bytes,
                       restore.bytes_done,
                       error_of(restore.error),
                       split_lines(restore.omitted),
                       split_lines(restore.warnings)};
  return described;
}

Result<std::vector<ArchiveCheck>> AdminCore::check_archive() {
  const auto known = what_is_known();
  if (!known.ok()) return known.error();
  std::vector<ArchiveCheck> checks;
  for (const auto& broker : known->brokers) {
    const std::string& address = broker.address.client_address;
    const int32_t number = number_of(broker.address.broker);
    const auto answer = body_of<wire::BackupAnswer>(
        port_.call(address, wire::BackupRequest{wire::BackupRequest::Action::kCheck},
                   timeouts_.request_ms),
        address);
    if (answer.ok()) {
      for (const auto& one : answer->checks)
        checks.push_back({number, one.name, one.problem, one.is_required});
    } else if (answer.error().code == Code::kDenied) {
      return answer.error();
    } else {
      checks.push_back({number, "broker", answer.error().text});
    }
  }
  return checks;
}

Result<ArchiveRecovery> AdminCore::recover_from_archive(const std::string& topic, int32_t partition,
                                                        bool dry_run) {
  const auto known = what_is_known();
  if (!known.ok()) return known.error();
  const auto found = std::ranges::find(known->topics, topic, &wire::MetadataAnswer::Topic::name);
  const auto number = static_cast<uint32_t>(partition);
  if (found == known->topics.end() || number >= found->partitions.size())
    return public_error(strandlog::Code::kNotFound,
                        "partition " + topic + "/" + std::to_string(partition) + " does not exist");
  const auto& stranded = found->partitions[number];
  const wire::BrokerAddress* broker = recovering_broker(*known, stranded);
  if (broker == nullptr)
    return public_error(strandlog::Code::kUnreachable, "no broker is reachable");
  const bool lacks_replica =
      std::ranges::all_of(stranded.replicas, [](const auto& one) { return one.lost; }) &&
      !(stranded.move && stranded.move->made && !stranded.move->cancelled);
  const wire::BackupRequest request{.action = wire::BackupRequest::Action::kRecover,
                                    .number = number,
                                    .topic = topic,
                                    .dry_run = dry_run || lacks_replica};
  const auto answer = body_of<wire::BackupAnswer>(
      port_.call(broker->client_address, request, timeouts_.request_ms), broker->client_address);
  if (!answer.ok()) return answer.error();
  ArchiveRecovery recovery{static_cast<int64_t>(answer->recovery.end.value),
                           static_cast<int64_t>(answer->recovery.recovered_end.value),
                           answer->recovery.is_running};
  // Groups cannot be deleted like a topic, so their partition starts over even without an archive.
  if (dry_run || !lacks_replica || (recovery.end == 0 && topic != wire::kGroupsTopic))
    return recovery;
  const bool had_replica = std::ranges::any_of(
      stranded.replicas, [&](const auto& one) { return one.broker == broker->broker; });
  const auto added = operate(
      wire::MoveReplicaRequest{{found->id, number},
                               had_replica ? broker->broker : stranded.replicas.front().broker,
                               broker->broker});
  if (!added.ok()) return added.error();
  recovery.is_running = true;
  return recovery;
}

}  // namespace strandlog::client
