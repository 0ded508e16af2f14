// What is lost for good and goes on without it, by an operator's word.
//
// A majority of some partition's disks is gone. Whoever waits for them waits for ever; whoever goes
// on without them gives up what only they had acknowledged. That is an operator's to decide. What
// he cannot decide is that a disk is gone: another one must speak in its broker's place. So nobody
// whom the survivors went on without can come back and vote beside them (ADR 18).
#include "broker/controller/catalog_losses.h"

#include <algorithm>
#include <set>

#include "base/log.h"
#include "base/version.h"
#include "broker/catalog/loss_marker.h"
#include "broker/controller/catalog_log_builder.h"
#include "broker/replication/raft_wire.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kReportLastsMs = 10'000;

/// Each once.
Copies all_of(const std::vector<Copies>& halves) {
  std::set<wire::CatalogReplica> all;
  for (const Copies& half : halves) all.insert(half.begin(), half.end());
  return {all.begin(), all.end()};
}

std::string copies_text(const Copies& replicas) {
  std::string out;
  for (const auto& replica : replicas) {
    out += (out.empty() ? "" : ", ") + std::to_string(replica.broker.value);
  }
  return out;
}

}  // namespace

// Each half needs a majority: while members change there are two. kConflict unless one of them can
// have none any more and all that is left is here: what is committed may be with any one of those.
Result<Losses> losses_of(const PeerHealth& health, const std::string& name,
                         const std::vector<Copies>& halves, const IsGone& is_gone,
                         bool needs_survivor) {
  Losses losses;
  Copies silent;
  for (const auto& replica : all_of(halves)) {
    (is_gone(replica) ? losses.lost : losses.left).push_back(replica);
    if (!is_gone(replica) && !health.is_reachable(replica.broker)) silent.push_back(replica);
  }
  const auto has_majority_without = [&](const IsGone& is_out) {
    return std::ranges::all_of(halves, [&](const Copies& half) {
      const auto out = static_cast<size_t>(std::ranges::count_if(half, is_out));
      return half.size() - out >= half.size() / 2 + 1;
    });
  };
  losses.has_majority = has_majority_without(is_gone);
  const bool can_elect = has_majority_without(
      [&](const auto& replica) { return is_gone(replica) || health.is_truncated(replica); });
  if (!silent.empty()) {
    return Error{Code::kConflict,
                 name + " has a replica on unreachable broker " + copies_text(silent) +
                     ": start the broker normally, or with an empty data directory if its disk is "
                     "lost. If that does not help, run this command again"};
  }
  if (can_elect) {
    return Error{Code::kConflict,
                 name + " has a majority of its replicas: forced recovery is not needed"};
  }
  if (needs_survivor && losses.left.empty()) {
    return Error{Code::kConflict, "every disk with a replica of " + name + " is lost"};
  }
  return losses;
}

// Nobody can commit anything: each replica that is left is told by itself, and judges by who speaks
// for the others' brokers now. Of several the one with the newest configuration knows who they are:
// the answer says how new it is.
Copies CatalogRecovery::write_off_catalog(const ReplyTo& to, const wire::WriteOffRequest& request) {
  const std::string marker_body = catalog_marker_body(request.archive, request.forced);
  const BrokerId newest = broker_with_newest_tables();
  Result<Copies> electing = Copies();
  Index configuration = catalog_.applied();
  if (newest == BrokerId{}) {
    electing = continue_from_replica(request.dry_run, marker_body);
    configuration = report(false).configuration;
  } else if (newest != self_.address.broker) {
    electing = Error{Code::kStale, name_of(newest) + " has a newer catalog: try another broker"};
  } else if (const auto done = continue_from_tables(request.dry_run, marker_body); !done.ok()) {
    electing = done.error();
  }
  if (!electing.ok()) {
    to.fail(electing.error().code, electing.error().text);
    return {};
  }
  to.answer(wire::DoneAnswer{0, configuration});
  return std::move(*electing);
}

Result<Copies> CatalogRecovery::continue_from_replica(bool dry_run,
                                                      const std::string& marker_body) {
  const Replica* replica = follower_.own();
  if (!replica || !replica->group)
    return Error{Code::kStale, "this broker has no replica of the catalog: try another broker"};
  wire::Configuration members = to_wire(replica->group->membership());
  std::vector<Copies> halves = {members.voters};
  if (!members.outgoing.empty()) halves.push_back(members.outgoing);
  ASSIGN(const Losses losses, losses_of(health_, "the catalog", halves, [this](const auto& voter) {
           return claims_.has_another_store(voter);
         }));
  TRY(check_other_brokers(replica->group->membership()));
  if (dry_run) return Copies();
  reporter_.tell(events::kCatalogForced,
                 {kv("brokers", copies_text(losses.lost.empty() ? losses.left : losses.lost))});
  written_off_ = losses.lost;
  if (losses.lost.empty()) {
    replicas_.give_up_missing_entries(replica->spec.uid, losses.left, marker_body);
  } else {
    replicas_.go_on_with(replica->spec.uid, losses.left, marker_body);
  }
  return losses.left;
}

wire::CatalogReport CatalogRecovery::report(bool has_leader) const {
  const Replica* own = follower_.own();
  const bool is_in_service = own != nullptr && own->group;
  wire::CatalogReport report{is_in_service ? own->group->membership().index : Index{}, has_leader,
                             catalog_.applied()};
  if (has_leader) return report;
  // Below that level, brokers of 0.5.0 may be there, which do not report the ends of their logs.
  if (catalog_.feature_level() >= kLevelSalvage && !catalog_.is_barred(self_.address.store) &&
      !follower_.is_stopped())
    report.applied_term = catalog_.term();
  if (is_in_service && own->group->membership().is_voter(own->spec.uid)) {
    report.log_term = own->stored->end().term;
    report.log_last = own->stored->last;
  }
  return report;
}

// Tables have only committed entries, so a log that ends before them lacks some of those.
BrokerId CatalogRecovery::broker_with_newest_tables() const {
  std::map<BrokerId, wire::CatalogReport> all;
  for (const auto& [broker, one] : reports_) {
    if (turn_.now < one.heard.plus_ms(kReportLastsMs)) all[broker] = one.catalog;
  }
  all[self_.address.broker] = report(false);
  LogEnd newest;
  for (const auto& [broker, one] : all) newest = std::max(newest, one.log_end());
  BrokerId found;
  for (const auto& [broker, one] : all) {
    if (one.tables_end() <= newest) continue;
    newest = one.tables_end();
    found = broker;
  }
  return found;
}

Result<void> CatalogRecovery::continue_from_tables(bool dry_run, std::string_view marker_body) {
  if (!is_built_open_) return {};
  const CatalogPartition& own = *catalog_.partition(kCatalogPartition);
  ASSIGN(const Losses losses, losses_of(
                                  health_, "the catalog", own.possible_voters(),
                                  [this](const auto& voter) {
                                    return claims_.has_another_store(voter) ||
                                           catalog_.is_lost(voter);
                                  },
                                  false));
  TRY(check_other_brokers(from_wire({own.replicas, {}, {}}, own.configuration), true));
  if (dry_run) return {};
  // The lost commands have handed out far fewer IDs, and the loss marker skips twice as many.
  Uid uid = catalog_.next_uid().plus(Catalog::kNumbersSkippedAtLoss / 2);
  while (store_.replicas().contains(uid))
    uid = uid.plus(1);  // left by a crash in an earlier attempt
  std::vector<std::string> rows;
  TopicId next;
  follower_.read_rows(next, SIZE_MAX, rows);
  const Result<void> built =
      build_catalog_log(store_, catalog_, std::move(rows),
                        {uid, self_.address.broker, self_.address.store}, marker_body);
  if (!built.ok()) return Error{Code::kConflict, built.error().text + ": retry"};
  reporter_.tell(events::kCatalogForced,
                 {kv("brokers", copies_text(losses.lost.empty() ? losses.left : losses.lost))});
  written_off_ = losses.lost;
  built_ = uid;
  is_built_open_ = false;
  return {};
}

void CatalogRecovery::tick() {
  if (is_built_open_) return;
  const store::ReplicaState& log = store_.replicas().at(built_);
  if (log.durable < log.last && !log.fault) return;
  is_built_open_ = true;
  replicas_.open(built_, true);
}

void CatalogRecovery::observe(const wire::PeerMessage& message) {
  if (catalog_.is_barred(message.store)) return;
  if (reports_.size() >= Peers::kMostPeers) reports_.clear();
  reports_[message.from] = {message.catalog, turn_.now};
}

// The local replica may be one that the group replaced while this broker was away. Any broker may
// hold its successor, so each of them must have spoken.
Result<void> CatalogRecovery::check_other_brokers(const raft::Membership& own,
                                                  bool is_newest) const {
  std::set<BrokerId> heard = {self_.address.broker};
  for (const auto& [broker, report] : reports_) {
    if (turn_.now >= report.heard.plus_ms(kReportLastsMs)) continue;
    heard.insert(broker);
    if (report.catalog.has_leader) {
      return Error{Code::kConflict,
                   name_of(broker) +
                       " can reach a controller: forced recovery of the catalog is not needed"};
    }
    if (!is_newest && report.catalog.configuration > own.index) {
      return Error{Code::kStale,
                   name_of(broker) + " has a newer replica of the catalog: try another broker"};
    }
  }
  // The entries that a sole voter has lost may have added the others.
  const bool has_had_peers = std::ranges::any_of(
      peers_.remembered(), [this](const auto& one) { return !catalog_.is_barred(one.store); });
  if (own.voters.size() == 1 && has_had_peers && heard.size() == 1) {
    return Error{Code::kConflict,
                 "other brokers may have a newer replica of the catalog: start them normally, or "
                 "with an empty data directory if their disks are lost"};
  }
  std::set<BrokerId> known;
  for (const raft::Member& member : own.all()) known.insert(member.broker);
  for (const auto& [id, broker] : catalog_.brokers()) known.insert(id);
  for (const BrokerId id : known) {
    if (heard.contains(id)) continue;
    return Error{
        Code::kConflict,
        name_of(id) +
            " is unreachable and may have a newer replica of the catalog: start the broker "
            "normally, or with an empty data directory if its disk is lost or it is fenced"};
  }
  return {};
}

// Whom the catalog's own group went on without must be known to all before they can come back.
void CatalogRecovery::tell_what_is_written_off(CatalogWriter& writer) {
  // While the catalog lists an older survivor, that one would hold a forced election of its own.
  if (writer.replica().spec.uid == built_ &&
      catalog_.partition(kCatalogPartition)->find(built_) == nullptr)
    return;
  std::erase_if(written_off_, [this](const auto& replica) {
    bool is_gone = claims_.has_another_store(replica) || catalog_.is_lost(replica);
    return !is_gone || catalog_.written_off().contains(replica.store);
  });
  if (written_off_.empty()) return;
  writer.propose_once("write off the catalog's",
                      wire::catalog::WriteOff{kCatalogPartition, 0, written_off_});
}

}  // namespace strandlog::broker
