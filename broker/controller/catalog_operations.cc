// What an operator asks of brokers and replicas, on the catalog's leader.
#include "broker/controller/catalog_operations.h"

#include <algorithm>

#include "broker/catalog/feature_level.h"
#include "broker/catalog/internal_replicas.h"
#include "broker/catalog/key_checks.h"
#include "broker/catalog/old_link_rows.h"
#include "broker/catalog/row_classes.h"
#include "broker/controller/access_changes.h"
#include "broker/controller/catalog_losses.h"
#include "broker/controller/config_changes.h"
#include "broker/controller/reassignment.h"
#include "broker/controller/reconciler.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMostOperations = 1000;  // that wait for their commands
constexpr size_t kMostNamed = 5;          // partitions, in one text

std::string brokers_of(const CatalogPartition& partition) {
  std::string out;
  for (const auto& replica : partition.replicas) {
    out += (out.empty() ? "" : ", ") + std::to_string(replica.broker.value);
  }
  return out;
}

Error not_there(const Catalog& catalog, const wire::TopicPartition& where) {
  return Error{Code::kNotFound, "partition " + name_of(catalog, where) + " does not exist"};
}

Error too_few(BrokerId broker, const CatalogTopic& topic, size_t replicas, size_t others) {
  return Error{Code::kConflict, "topic \"" + topic.name + "\" has " + std::to_string(replicas) +
                                    " replicas of each partition, but without " + name_of(broker) +
                                    " only " + std::to_string(others) +
                                    " brokers can accept replicas: start another broker first, or "
                                    "run `strandlog topic set-replicas " +
                                    topic.name + " -r " + std::to_string(others) + "`"};
}

Error no_room_without(BrokerId broker) {
  return Error{Code::kDiskFull, "no broker has space for the replicas of " + name_of(broker) +
                                    ": disks are full, or logs use 90% of " +
                                    "disk.budget; free space, or start another broker first"};
}

Error has_last_copies(BrokerId broker, const std::vector<std::string>& partitions) {
  std::string named;
  for (size_t i = 0; i < partitions.size() && i < kMostNamed; ++i) named += " " + partitions[i];
  if (partitions.size() > kMostNamed) named += " …";
  return Error{Code::kConflict,
               std::to_string(partitions.size()) +
                   " partitions have no majority to rebuild from, and still need " +
                   name_of(broker) + ":" + named};
}

bool is_about_links(const wire::catalog::Command& command) {
  const auto* row = std::get_if<wire::ChangeConfigs>(&command);
  return row != nullptr ? class_of(row->entity) == RowClass::kLinks
                        : std::holds_alternative<wire::ChangeLink>(command);
}

}  // namespace

// Judged by a catalog that holds all that was committed before it was asked.
void OperatorRequests::operate(const ReplyTo& to, uint32_t deadline_ms,
                               std::function<Planned()> plan) {
  Time deadline = turn_.now.plus_ms(deadline_ms);
  confirmed_.wait(to, writer_.replica(), turn_.now.plus_ms(deadline_ms),
                  [this, to, deadline, plan = std::move(plan)] {
                    if (!writer_.leads()) return to.fail(writer_.not_leader());
                    if (operations_.size() >= kMostOperations) {
                      return to.fail(Code::kBusy,
                                     "too many operations are pending (limit 1000): retry");
                    }
                    Planned planned = plan();
                    if (!planned.ok()) return to.fail(planned.error().code, planned.error().text);
                    if (!*planned) {
                      return to.answer(wire::DoneAnswer{catalog_.applied().value});
                    }
                    auto proposed = writer_.propose(**planned);
                    if (!proposed.ok())
                      return to.fail(proposed.error().code, proposed.error().text);
                    operations_[*proposed] = {to, deadline};
                    if (is_about_links(**planned)) last_link_entry_ = *proposed;
                  });
}

// One entry is one command: while this broker leads, nobody else's stands at its index.
void OperatorRequests::settle_operation(const wire::catalog::Command& command) {
  auto found = operations_.find(catalog_.applied());
  if (found == operations_.end()) return;
  ReplyTo to = found->second.to;
  operations_.erase(found);
  if (const auto* move = std::get_if<wire::catalog::MoveReplica>(&command)) {
    const auto* partition = catalog_.partition(move->where);
    if (!partition || !partition->find(move->to.uid)) {
      return to.fail(Code::kBusy, "a concurrent change took the replica ID for this move: retry");
    }
    reporter_.tell(events::kMoveBegun,
                   {kv("partition", name_of(catalog_, move->where)), kv("broker", move->to.broker),
                    kv("uid", move->to.uid), kv("instead_of", move->from),
                    kv("by", "user " + to.principal.name)});
  }
  if (const auto* access = std::get_if<wire::ChangeAccess>(&command)) {
    for (const wire::UserChange& change : access->users) {
      if (catalog_.access().reflects(change)) continue;
      return to.fail(Code::kConflict, "a concurrent request has changed user " + change.added.name +
                                          ": check the user, then retry");
    }
  }
  if (const Result<void>& outcome = catalog_.link_outcome();
      is_about_links(command) && !outcome.ok())
    return to.fail(outcome.error().code, outcome.error().text);
  const auto* want = std::get_if<wire::catalog::WantBroker>(&command);
  if (want && !catalog_.brokers().contains(want->broker)) {
    return to.fail(Code::kNotFound, name_of(want->broker) + " has just left the cluster");
  }
  to.answer(wire::DoneAnswer{catalog_.applied().value});
}

void OperatorRequests::expire_operations() {
  std::erase_if(operations_, [this](const auto& entry) {
    const Operation& operation = entry.second;
    if (operation.deadline > turn_.now) return false;
    operation.to.fail(
        Code::kTimeout,
        "the operation was not committed in time, but may still be: check its result, then retry");
    return true;
  });
}

void OperatorRequests::fail_requests(const wire::WireError& moved) {
  for (auto& [index, operation] : std::exchange(operations_, {})) operation.to.fail(moved);
}

OperatorRequests::Planned OperatorRequests::plan_for(const wire::WantBrokerRequest& request) const {
  const auto& brokers = catalog_.brokers();
  if (!brokers.contains(request.broker)) {
    return Error{Code::kNotFound, "the cluster has no " + name_of(request.broker)};
  }
  if (catalog_.wanted(request.broker) == request.wanted) return {std::nullopt};
  if (request.wanted == wire::Wanted::kLeaving) TRY(may_leave(request.broker));
  return {wire::catalog::WantBroker{request.broker, request.wanted}};
}

// Refused at once rather than begun and never ended.
Result<void> OperatorRequests::may_leave(BrokerId broker) const {
  const auto& brokers = catalog_.brokers();
  auto others = static_cast<size_t>(std::count_if(brokers.begin(), brokers.end(), [&](auto& one) {
    return one.first != broker && one.second.wanted == wire::Wanted::kActive;
  }));
  if (others == 0) {
    return Error{Code::kConflict, "without " + name_of(broker) + " no broker can accept " +
                                      "replicas: start another broker first"};
  }
  const bool has_room = std::any_of(brokers.begin(), brokers.end(), [&](auto& one) {
    return one.first != broker && one.second.wanted == wire::Wanted::kActive &&
           !health_.is_crowded(one.first);
  });
  // The controller lowers the factor of __groups to the number of brokers that stay.
  const bool groups_shrink =
      may_repair(config_, catalog_) && staying_broker_count(catalog_) - 1 == others;
  std::vector<std::string> last_copies;
  for (const auto& [id, topic] : catalog_.topics()) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      const CatalogPartition& partition = topic.partitions[number];
      if (!partition.on(broker)) continue;
      const auto& all = partition.replicas;
      if (all.size() > others && !(groups_shrink && topic.name == wire::kGroupsTopic))
        return too_few(broker, topic, all.size(), others);
      if (!has_room && !is_short(catalog_, {id, number})) return no_room_without(broker);
      auto whole = static_cast<size_t>(std::count_if(all.begin(), all.end(), [&](auto& replica) {
        return health_.is_reachable(replica.broker) && !catalog_.is_lost(replica) &&
               !health_.is_faulty(replica);
      }));
      if (whole < all.size() / 2 + 1) last_copies.push_back(name_of(catalog_, {id, number}));
    }
  }
  if (last_copies.empty()) return {};
  return has_last_copies(broker, last_copies);
}

OperatorRequests::Planned OperatorRequests::plan_for(
    const wire::MoveReplicaRequest& request) const {
  const CatalogPartition* partition = catalog_.partition(request.where);
  if (!partition) return not_there(catalog_, request.where);
  const std::string name = name_of(catalog_, request.where);
  const auto* from = partition->on(request.from);
  const auto& move = partition->move;
  if (move && !move->cancelled && from && move->from == from->uid &&
      move->to.broker == request.to) {
    return {std::nullopt};  // it is on its way
  }
  const bool has_no_voter = std::ranges::all_of(partition->replicas, [this](const auto& one) {
    return catalog_.is_lost(one) || health_.is_faulty(one);
  });
  const bool replaces_move =
      !request.needs_majority && has_no_voter && catalog_.has_dead_move(*partition);
  if (!partition->created || (move && !replaces_move)) {
    return Error{Code::kConflict,
                 name + " is already being created or moved; wait for that to finish: " +
                     "strandlog restore status"};
  }
  if (!from) {
    return Error{Code::kNotFound, name + " has no replica on " + name_of(request.from) +
                                      "; its replicas are on brokers " + brokers_of(*partition)};
  }
  auto to = catalog_.brokers().find(request.to);
  if (to == catalog_.brokers().end()) {
    return Error{Code::kNotFound, "the cluster has no " + name_of(request.to)};
  }
  const auto lost = std::ranges::count_if(
      partition->replicas, [this](const auto& one) { return catalog_.is_lost(one); });
  if (request.needs_majority && 2 * lost >= std::ssize(partition->replicas)) {
    return Error{
        Code::kConflict,
        name + " has lost its majority, so no move can finish: see `strandlog restore plan`"};
  }
  // If every replica is lost or faulty, a new one on the same broker can take the archive's
  // records.
  const bool starts_over = request.to == request.from && has_no_voter;
  if (partition->on(request.to) && !starts_over) {
    return Error{Code::kConflict, name + " already has a replica on " + name_of(request.to)};
  }
  const ReplicaRefusal refusal = refusal_of(health_.as_target(request.to),
                                            purpose_of_replica(catalog_, request.where, from->uid));
  if (refusal != ReplicaRefusal::kNone) {
    return Error{refusal == ReplicaRefusal::kNoRoom ? Code::kDiskFull : Code::kConflict,
                 name_of(request.to) + " " + std::string(reason_for(refusal))};
  }
  if (request.dry_run) return {std::nullopt};
  return {wire::catalog::MoveReplica{request.where,
                                     partition->creation,
                                     from->uid,
                                     {catalog_.next_uid(), request.to, to->second.address.store},
                                     held_until_ms()}};
}

int64_t OperatorRequests::held_until_ms() const { return turn_.wall_ms + config_.balance.hold_ms; }

OperatorRequests::Planned OperatorRequests::plan_for(const wire::ReassignRequest& request) const {
  TRY(check_reassignments(catalog_, request.items));
  return {wire::catalog::Reassign{request.items, held_until_ms()}};
}

OperatorRequests::Planned OperatorRequests::plan_for(const wire::BalanceRequest& request) const {
  return {wire::catalog::PauseBalancing{request.action == wire::BalanceRequest::Action::kPause}};
}

OperatorRequests::Planned OperatorRequests::plan_for(const wire::RepairRequest& request) const {
  using Action = wire::RepairRequest::Action;
  if (request.action == Action::kInvite) return plan_invitation(BrokerId{request.number});
  if (request.action != Action::kSetBrokerCount)
    return {wire::catalog::PauseRepairs{request.action == Action::kPause}};
  if (request.number == 0) return Error{Code::kInvalidArgument, "the count must be at least 1"};
  if (request.number == catalog_.repairs().broker_count) return {std::nullopt};
  return {wire::catalog::SetBrokerCount{request.number}};
}

OperatorRequests::Planned OperatorRequests::plan_invitation(BrokerId broker) const {
  if (catalog_.brokers().contains(broker)) {
    return Error{Code::kConflict, name_of(broker) + " is in the cluster" +
                                      (catalog_.wanted(broker) == wire::Wanted::kLeaving
                                           ? ": cancel its removal with `strandlog broker undrain`"
                                           : " already")};
  }
  const auto removal = catalog_.repairs().removals.find(broker);
  if (removal == catalog_.repairs().removals.end()) {
    return Error{Code::kNotFound, "the cluster has no record of a removal of " + name_of(broker) +
                                      ": start it with an empty data directory"};
  }
  return {wire::catalog::InviteBroker{broker, removal->second.store}};
}

OperatorRequests::Planned OperatorRequests::plan_for(
    const wire::SetLogStartRequest& request) const {
  wire::catalog::SetLogStart command;
  for (const wire::LogStartOffset& item : request.items) {
    const CatalogPartition* partition = catalog_.partition(item.where);
    if (partition && item.offset > partition->deleted_below) command.items.push_back(item);
  }
  if (command.items.empty()) return {std::nullopt};
  return {std::move(command)};
}

OperatorRequests::Planned OperatorRequests::plan_for(
    const wire::AlterAccessRequest& request) const {
  TRY(check_access_change(catalog_.access(), *config_.security.keys, request.change));
  if (request.change == wire::ChangeAccess{}) return {std::nullopt};
  return {request.change};
}

OperatorRequests::Planned OperatorRequests::plan_for(const wire::ReportKeyChecks& request) const {
  wire::ReportKeyChecks command = request;
  std::erase_if(command.items, [this](const auto& item) { return !is_news(catalog_, item); });
  if (command.items.empty()) return {std::nullopt};
  return {std::move(command)};
}

OperatorRequests::Planned OperatorRequests::plan_for(const wire::ChangeConfigs& request) const {
  TRY(check_config_change(catalog_, request));
  return {request};
}

OperatorRequests::Planned OperatorRequests::plan_for(const wire::RestoreState& request) const {
  return {request};
}

// The catalog cannot check the rows of level 23. So they are planned only when no earlier ones are
// on their way.
OperatorRequests::Planned OperatorRequests::plan_for(const wire::ChangeLink& request) {
  TRY(catalog_.check(request));
  if (catalog_.feature_level() >= kLevelTypedLinks) return {request};
  if (last_link_entry_ > catalog_.applied())
    return Error{Code::kBusy, "an earlier change of a link is not committed yet: retry"};
  LinkTables next = catalog_.links();
  LinkChanges unused;
  next.apply(request, unused);
  const std::vector<wire::ChangeConfigs> rows = plan_link_rows(next, catalog_.configs());
  if (rows.empty()) return {std::nullopt};
  for (const wire::ChangeConfigs& row : std::span(rows).first(rows.size() - 1)) {
    ASSIGN(last_link_entry_, writer_.propose(row));
  }
  return {rows.back()};
}

OperatorRequests::Planned OperatorRequests::plan_for(const wire::CancelMoveRequest& request) const {
  const CatalogPartition* partition = catalog_.partition(request.where);
  if (!partition) return not_there(catalog_, request.where);
  // Otherwise the reassignment or the balancer would start the same move again.
  if (request.where != kCatalogPartition &&
      (partition->is_relocating() || partition->is_reassigning())) {
    return {wire::catalog::Reassign{{{request.where, wire::Reassignment::Action::kCancel}},
                                    held_until_ms()}};
  }
  if (!partition->move) {
    return Error{Code::kNotFound,
                 "no replica move is in progress for " + name_of(catalog_, request.where)};
  }
  return {wire::catalog::CancelMove{request.where, partition->creation, partition->move->to.uid}};
}

OperatorRequests::Planned OperatorRequests::plan_for(const wire::WriteOffRequest& request) const {
  const std::string name = name_of(catalog_, request.where);
  const CatalogPartition* partition = catalog_.partition(request.where);
  if (!partition) return Error{Code::kNotFound, "partition " + name + " does not exist"};
  if (!partition->created) return Error{Code::kConflict, name + " is still being created: retry"};
  // A restart can return a faulty replica to service, so those must not be able to elect a leader.
  const auto faulty = std::ranges::count_if(
      partition->replicas, [this](const auto& replica) { return health_.is_faulty(replica); });
  const bool may_salvage =
      catalog_.feature_level() >= kLevelSalvage &&
      (partition->replicas.size() == 1 || 2 * faulty <= std::ssize(partition->replicas));
  ASSIGN(const Losses losses,
         losses_of(health_, name, partition->possible_voters(), [&](const auto& replica) {
           return catalog_.is_lost(replica) || (may_salvage && health_.is_faulty(replica));
         }));
  if (losses.has_majority)
    TRY(require_feature_level(catalog_, kLevelSalvage, "continuing after a hole in the journal"));
  wire::catalog::WriteOff command{request.where, partition->creation, {}, request.archive};
  bool is_done = !partition->written_off.empty();
  for (const wire::CatalogReplica& replica : losses.lost) {
    is_done &= partition->written_off.contains(replica.uid);
    if (catalog_.is_lost(replica)) {
      command.lost.push_back(replica);
    } else {
      command.faulty.push_back(replica.uid);
    }
  }
  if (is_done || request.dry_run) return {std::nullopt};
  return {std::move(command)};
}

}  // namespace strandlog::broker
