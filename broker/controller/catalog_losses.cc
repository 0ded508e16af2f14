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
                         const std::vector<Copies>& halves, const IsGone& is_gone) {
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
  if (losses.left.empty()) {
    return Error{Code::kConflict, "every disk with a replica of " + name + " is lost"};
  }
  return losses;
}

// Nobody can commit anything: each replica that is left is told by itself, and judges by who speaks
// for the others' brokers now. Of several the one with the newest configuration knows who they are:
// the answer says how new it is.
void CatalogRecovery::write_off_catalog(const ReplyTo& to, bool dry_run, wire::ArchiveUse archive) {
  const Replica* replica = follower_.own();
  if (!replica || !replica->group) {
    return to.fail(Code::kStale, "this broker has no replica of the catalog: try another broker");
  }
  wire::Configuration members = to_wire(replica->group->membership());
  std::vector<Copies> halves = {members.voters};
  if (!members.outgoing.empty()) halves.push_back(members.outgoing);
  auto losses = losses_of(health_, "the catalog", halves,
                          [this](const auto& voter) { return claims_.has_another_store(voter); });
  if (!losses.ok()) return to.fail(losses.error().code, losses.error().text);
  if (const auto agreed = check_other_brokers(replica->group->membership()); !agreed.ok()) {
    return to.fail(agreed.error().code, agreed.error().text);
  }
  if (!dry_run) {
    const Copies& named = losses->lost.empty() ? losses->left : losses->lost;
    reporter_.tell(events::kCatalogForced, {kv("brokers", copies_text(named))});
    written_off_ = losses->lost;
    if (losses->lost.empty()) {
      replicas_.give_up_missing_entries(replica->spec.uid, losses->left, archive);
    } else {
      replicas_.go_on_with(replica->spec.uid, losses->left, archive);
    }
  }
  to.answer(wire::DoneAnswer{0, replica->group->membership().index});
}

void CatalogRecovery::observe(const wire::PeerMessage& message) {
  if (catalog_.is_barred(message.store)) return;
  if (reports_.size() >= Peers::kMostPeers) reports_.clear();
  reports_[message.from] = {message.catalog, turn_.now};
}

// The local replica may be one that the group replaced while this broker was away. Any broker may
// hold its successor, so each of them must have spoken.
Result<void> CatalogRecovery::check_other_brokers(const raft::Membership& own) const {
  std::set<BrokerId> heard = {self_.address.broker};
  for (const auto& [broker, report] : reports_) {
    if (turn_.now >= report.heard.plus_ms(kReportLastsMs)) continue;
    heard.insert(broker);
    if (report.catalog.has_leader) {
      return Error{Code::kConflict,
                   name_of(broker) +
                       " can reach a controller: forced recovery of the catalog is not needed"};
    }
    if (report.catalog.configuration > own.index) {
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
  std::erase_if(written_off_, [this](const auto& replica) {
    bool is_gone = claims_.has_another_store(replica) || catalog_.is_lost(replica);
    return !is_gone || catalog_.written_off().contains(replica.store);
  });
  if (written_off_.empty()) return;
  writer.propose_once("write off the catalog's",
                      wire::catalog::WriteOff{kCatalogPartition, 0, written_off_});
}

}  // namespace strandlog::broker
