// What is lost for good and goes on without it, by an operator's word; see catalog_keeper.h.
//
// A majority of some partition's disks is gone. Whoever waits for them waits for ever; whoever goes
// on without them gives up what only they had acknowledged. That is an operator's to decide. What
// he cannot decide is that a disk is gone: another one must speak in its broker's place. So nobody
// whom the survivors went on without can come back and vote beside them (ADR 18).
#include <algorithm>
#include <set>

#include "base/log.h"
#include "broker/cluster/catalog_keeper.h"
#include "broker/replication/raft_wire.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kSpeaksStillMs = 10'000;

using Copies = std::vector<wire::CatalogReplica>;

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

void CatalogKeeper::handle(const ReplyTo& to, const wire::WriteOffRequest& request,
                           uint32_t deadline_ms) {
  bool is_leaderless = begun() && context_.leader_of(group()) == nullptr;
  if (request.where == kCatalogPartition && is_leaderless) {
    return write_off_catalog(to, request.dry_run);
  }
  operate(to, deadline_ms, [this, request] { return plan_for(request); });
}

// Each half needs a majority: while members change there are two. kConflict unless one of them can
// have none any more and all that is left is here: what is committed may be with any one of those.
Result<CatalogKeeper::Losses> CatalogKeeper::losses_of(const std::string& name,
                                                       const std::vector<Copies>& halves,
                                                       const IsGone& is_gone) const {
  Losses losses;
  Copies silent;
  for (const auto& replica : all_of(halves)) {
    (is_gone(replica) ? losses.lost : losses.left).push_back(replica);
    if (!is_gone(replica) && !is_here(replica.broker)) silent.push_back(replica);
  }
  bool can_elect = std::all_of(halves.begin(), halves.end(), [&](const Copies& half) {
    auto gone = static_cast<size_t>(std::count_if(half.begin(), half.end(), is_gone));
    return half.size() - gone >= half.size() / 2 + 1;
  });
  if (!silent.empty()) {
    return Error{Code::kConflict,
                 name + " has a replica on unreachable broker " + copies_text(silent) +
                     ": start the broker normally, or with an empty data directory if its disk is "
                     "lost. If that does not help, run this command again"};
  }
  if (can_elect) {
    return Error{
        Code::kConflict,
        name +
            " has a majority of its replicas: forced recovery is not needed. If it still has no "
            "leader, corruption destroyed entries that no other replica has. The affected broker "
            "reports this in its log. Start that broker with an empty data directory"};
  }
  if (losses.left.empty()) {
    return Error{Code::kConflict, "every disk with a replica of " + name + " is lost"};
  }
  return losses;
}

CatalogKeeper::Planned CatalogKeeper::plan_for(const wire::WriteOffRequest& request) const {
  const std::string name = name_of(context_.catalog, request.where);
  const CatalogPartition* partition = context_.catalog.partition(request.where);
  if (!partition) return Error{Code::kNotFound, "partition " + name + " does not exist"};
  if (!partition->created) return Error{Code::kConflict, name + " is still being created: retry"};
  std::vector<Copies> halves = {partition->replicas};
  if (partition->copies_made().size() > partition->replicas.size()) {
    halves.push_back(partition->copies_made());  // the newcomer may have its place already
    std::erase_if(halves[1], [&](const auto& one) { return one.uid == partition->move->from; });
  }
  ASSIGN(Losses losses, losses_of(name, halves, [this](const auto& replica) {
           return context_.catalog.is_lost(replica);
         }));
  bool is_done = std::all_of(losses.lost.begin(), losses.lost.end(), [&](const auto& replica) {
    return partition->written_off.contains(replica.uid);
  });
  if (is_done || request.dry_run) return {std::nullopt};
  return {wire::catalog::WriteOff{request.where, partition->creation, std::move(losses.lost)}};
}

// Nobody can commit anything: each replica that is left is told by itself, and judges by who speaks
// for the others' brokers now. Of several the one with the newest configuration knows who they are:
// the answer says how new it is.
void CatalogKeeper::write_off_catalog(const ReplyTo& to, bool dry_run) {
  const Replica* replica = own();
  if (!replica || !replica->group) {
    return context_.fail(to, Code::kStale,
                         "this broker has no replica of the catalog: try another broker");
  }
  wire::Configuration members = to_wire(replica->group->membership());
  std::vector<Copies> halves = {members.voters};
  if (!members.outgoing.empty()) halves.push_back(members.outgoing);
  auto losses = losses_of("the catalog", halves,
                          [this](const auto& voter) { return has_another_store(voter); });
  if (!losses.ok()) return context_.fail(to, losses.error().code, losses.error().text);
  if (!dry_run) {
    context_.tell(events::kCatalogForced, {kv("brokers", copies_text(losses->lost))});
    written_off_ = losses->lost;
    context_.replicas.go_on_with(replica->spec.uid, losses->left);
  }
  context_.answer(to, wire::DoneAnswer{0, replica->group->membership().index});
}

bool CatalogKeeper::has_another_store(const wire::CatalogReplica& replica) const {
  auto claim = claims_.find(replica.broker);
  return claim != claims_.end() && claim->second.store != replica.store &&
         context_.now < claim->second.heard.plus_ms(kSpeaksStillMs);
}

// Whom the catalog's own group went on without must be known to all before they can come back.
void CatalogKeeper::tell_what_is_written_off() {
  std::erase_if(written_off_, [this](const auto& replica) {
    bool is_gone = has_another_store(replica) || context_.catalog.is_lost(replica);
    return !is_gone || context_.catalog.written_off().contains(replica.store);
  });
  if (written_off_.empty()) return;
  propose_once("write off the catalog's",
               wire::catalog::WriteOff{kCatalogPartition, 0, written_off_});
}

}  // namespace strandlog::broker
