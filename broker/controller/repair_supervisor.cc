#include "broker/controller/repair_supervisor.h"

#include <algorithm>

#include "base/quantity_text.h"
#include "broker/catalog/internal_replicas.h"
#include "broker/controller/growth.h"
#include "broker/controller/rack_exposure.h"
#include "broker/controller/store_needs.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kDuplicateStoppedMs = 10'000;
constexpr int64_t kResumeCheckMs = 1000;  // it visits every partition
}  // namespace

void RepairSupervisor::tick() {
  adjust_factors();
  watch_racks();
  watch_failing_disks();
  watch_unstable_brokers();
  watch_lost_majorities();
}

void RepairSupervisor::adjust_factors() {
  if (!may_repair(config_, catalog_)) return;
  if (const auto items = plan_groups_shrink(catalog_);
      !items.empty() && writer_.propose_once("shrink groups", wire::catalog::Reassign{items, 0})) {
    report_repair(reporter_, {repairs::kGroupsReplicas, wire::kGroupsTopic,
                              "a removal leaves " + counted(items.front().copies, "broker")});
  }
  const GrowthSpace space{[this](const wire::TopicPartition& where) {
                            return survey_.has_size(where) ? std::optional(survey_.size_of(where))
                                                           : std::nullopt;
                          },
                          [this](BrokerId broker) {
                            const wire::SpaceReport* report = health_.space(broker);
                            return report != nullptr ? room_for(*report, SpacePurpose::kMove) : 0;
                          }};
  const auto growth = plan_growth(catalog_, replicas_.view(), space);
  if (growth.items.empty() || !writer_.propose_once("grow", growth)) return;
  std::map<TopicId, size_t> counts;
  for (const auto& item : growth.items) ++counts[item.where.topic];
  for (const auto& [id, count] : counts) {
    const CatalogTopic& topic = *catalog_.topic(id);
    report_repair(reporter_, {repairs::kGrowth, topic.name,
                              "it wanted " + counted(topic.wanted_replicas, "replica") +
                                  ", and more fit now for " + counted(count, "partition")});
  }
}

void RepairSupervisor::watch_racks() {
  const View view = replicas_.view();
  const RackExposure racks(catalog_, view);
  const auto critical_rack = [&](const wire::TopicPartition& where) {
    const CatalogPartition* partition = catalog_.partition(where);
    const auto* replica =
        partition != nullptr ? racks.replica_in_critical_rack(*partition) : nullptr;
    return replica != nullptr ? catalog_.rack(replica->broker) : std::string();
  };
  for (const auto& where : replicas_.take_exposed()) exposed_.insert(where);
  std::erase_if(exposed_, [&](const auto& where) { return critical_rack(where).empty(); });
  if (!exposed_.empty()) {
    reporter_.conditions().raise(condition_kind("partitions-in-one-rack"),
                                 "reports " + counted(exposed_.size(), "partition") +
                                     " that one rack could take down, such as " +
                                     name_of(catalog_, *exposed_.begin()) + " in rack " +
                                     critical_rack(*exposed_.begin()));
  }
  const std::string rack = critical_rack(kCatalogPartition);
  if (rack.empty()) return;
  const bool is_automatic =
      view.may_rearrange && !view.is_held(*catalog_.partition(kCatalogPartition));
  reporter_.conditions().raise(
      condition_kind("catalog-in-one-rack"),
      "reports that the catalog would have no majority without rack " + rack +
          (is_automatic ? ": it is moving a voter"
                        : ": move a voter with `strandlog partition move __catalog/0`"));
}

// With one or two replicas, the others cannot commit a move without the failing disk.
void RepairSupervisor::watch_failing_disks() {
  const View view = replicas_.view();
  for (const auto& [id, broker] : catalog_.brokers()) {
    if (!view.is_failing(id) || broker.wanted == wire::Wanted::kLeaving) continue;
    const auto stays = [&, on = id](const CatalogPartition& partition) {
      return partition.on(on) && (partition.replicas.size() <= 2 || !view.may_repair);
    };
    const bool keeps_some = std::ranges::any_of(catalog_.topics(), [&](const auto& entry) {
      return std::ranges::any_of(entry.second.partitions, stays);
    });
    if (!keeps_some) continue;
    reporter_.conditions().raise(condition_kind("repair-needs-operator"),
                                 "cannot move all replicas off the stalling disk of " +
                                     name_of(id) + " by itself: run `strandlog broker remove " +
                                     std::to_string(id.value) + "`");
  }
}

// While it is down, `health` reports that anyway.
void RepairSupervisor::watch_unstable_brokers() {
  for (const auto& [id, broker] : catalog_.brokers()) {
    const Absence absence = survey_.absence_of(id);
    if (!health_.is_reachable(id) || !absence.is_unstable() ||
        absence.uptime_ms() >= config_.replace_after_ms)
      continue;
    reporter_.conditions().raise(
        condition_kind("broker-unstable"),
        "reports that the recent outages of " + name_of(id) + " add up to replace.after");
  }
}

bool RepairSupervisor::has_long_outage(BrokerId broker) const {
  return !health_.is_reachable(broker) &&
         survey_.absence_of(broker).outage_ms() >= config_.replace_after_ms;
}

// Empty if the partition needs nothing, or if the survivor of two replicas reports for itself.
std::string RepairSupervisor::advice_for(const wire::TopicPartition& where,
                                         const View& view) const {
  const CatalogPartition* partition = catalog_.partition(where);
  if (partition == nullptr || !partition->written_off.empty()) return "";
  const size_t replicas = partition->replicas.size();
  size_t lost = 0;
  std::vector<BrokerId> gone;
  for (const wire::CatalogReplica& replica : partition->replicas) {
    if (catalog_.is_lost(replica)) {
      ++lost;
    } else if (has_long_outage(replica.broker)) {
      gone.push_back(replica.broker);
    }
  }
  if (2 * (lost + gone.size()) < replicas) return "";
  if (!gone.empty())
    return "start " + name_of(gone.front()) + ", with an empty data directory if its disk is lost";
  if (replicas == 2 && lost == 1) {
    if (view.may_repair || partition->barred != Uid{}) return "";
    if (catalog_.repairs().is_paused && config_.repairs_enabled)
      return "repairs are paused, so run `strandlog restore resume`";
  }
  return "start the original disks, or run `strandlog restore force`";
}

void RepairSupervisor::watch_lost_majorities() {
  const View view = replicas_.view();
  for (const auto& where : replicas_.take_without_majority()) stranded_.insert(where);
  std::erase_if(stranded_, [&](const auto& where) { return advice_for(where, view).empty(); });
  if (stranded_.empty()) return;
  reporter_.conditions().raise(
      condition_kind("repair-needs-operator"),
      "reports " + counted(stranded_.size(), "partition") + " without a majority, such as " +
          name_of(catalog_, *stranded_.begin()) + ": " + advice_for(*stranded_.begin(), view));
}

void RepairSupervisor::on_survivor(const wire::SurvivorReport& report) {
  const CatalogPartition* partition = catalog_.partition(report.where);
  if (!may_repair(config_, catalog_) || partition == nullptr || partition->barred == report.lost)
    return;
  const wire::CatalogReplica* survivor = partition->find(report.survivor);
  const wire::CatalogReplica* lost = partition->find(report.lost);
  if (survivor == nullptr || lost == nullptr || !catalog_.is_lost(*lost)) return;
  const wire::catalog::BarReplica command{report.where, report.creation, report.survivor,
                                          report.lost};
  if (!writer_.propose_once("bar " + std::to_string(report.lost.value), command)) return;
  report_repair(reporter_, {repairs::kTwoReplicas, name_of(catalog_, report.where),
                            name_of(lost->broker) + " has a new disk, the replica on " +
                                name_of(survivor->broker) + " is intact, and " +
                                name_of(report.witness) + " saw it run through the loss"});
}

bool RepairSupervisor::releases_stale(BrokerId broker, const StoreId& store, bool is_doubled) {
  const View view = replicas_.view();
  if (is_doubled ? !has_long_outage(broker) : health_.is_reachable(broker)) return false;
  const std::optional<size_t> offline = partitions_left_offline(catalog_, view, store);
  if (!offline || (*offline > 0 && !view.may_repair)) return false;
  if (*offline > 0) {
    report_once(broker, store,
                {repairs::kStaleDirectory, name_of(broker),
                 "its data directory is stale, and all but " + counted(*offline, "partition") +
                     " have an intact majority without it"});
  }
  return true;
}

bool RepairSupervisor::lets_resume(BrokerId broker, const StoreId& store) {
  const auto known = catalog_.brokers().find(broker);
  if (!may_repair(config_, catalog_) || known == catalog_.brokers().end() ||
      known->second.displaced != store || catalog_.is_barred(store) ||
      health_.unreachable_ms(broker) < kDuplicateStoppedMs || turn_.now < next_resume_check_)
    return false;
  next_resume_check_ = turn_.now.plus_ms(kResumeCheckMs);
  const View view = replicas_.view();
  const StoreId& successor = known->second.address.store;
  const bool may_be_restarting = !has_long_outage(broker) && votes_anywhere(catalog_, successor) &&
                                 !is_needed_for_a_majority(catalog_, view, store);
  if (may_be_restarting || !can_spare(catalog_, view, successor)) return false;
  report_once(broker, store,
              {repairs::kOriginalResumes, name_of(broker),
               "the process that took its ID has stopped, and no partition needs that disk"});
  return true;
}

// The broker asks with each heartbeat.
void RepairSupervisor::report_once(BrokerId broker, const StoreId& store, const Repair& repair) {
  if (std::exchange(reported_[broker], store) != store) report_repair(reporter_, repair);
}

}  // namespace strandlog::broker
