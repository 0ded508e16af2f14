// Transfers that were asked for; see leader_transfers.h.
#include "broker/cluster/leader_transfers.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

constexpr size_t kMostTransfers = 1000;

}  // namespace

void LeaderTransfers::handle(const ReplyTo& to, const wire::TransferLeaderRequest& request,
                             uint32_t deadline_ms) {
  auto located = context_.leading_any(request.where);
  if (!located.replica) return context_.fail(to, located.error);
  if (request.to == context_.self.address.broker) return context_.answer(to, wire::DoneAnswer{});
  if (waiting_.size() >= kMostTransfers) {
    return context_.fail(to, Code::kBusy,
                         "too many leadership transfers are in progress (limit 1000): retry");
  }
  const auto& voters = located.replica->group->membership().voters;
  auto heir = std::find_if(voters.begin(), voters.end(),
                           [&](const auto& voter) { return voter.broker == request.to; });
  if (heir == voters.end() || !context_.replicas.alive(request.to)) {
    return context_.fail(
        to, Code::kConflict,
        name_of(request.to) +
            (heir == voters.end() ? " has no replica of this partition" : " is unreachable"));
  }
  const wire::CatalogReplica replica{heir->uid, heir->broker, heir->store};
  bool is_well = !context_.catalog.is_lost(replica) && !context_.is_faulty(replica);
  if (!is_well || context_.catalog.wanted(request.to) != wire::Wanted::kActive) {
    return context_.fail(
        to, Code::kConflict,
        name_of(request.to) + (is_well ? " is drained" : " has a corrupt replica"));
  }
  auto begun = context_.replicas.transfer(*located.replica, heir->uid);
  if (!begun.ok()) return context_.fail(to, begun.error().code, begun.error().text);
  // Raft gives it up after an election time.
  const BrokerConfig& config = context_.config;
  int64_t patience_ms = 2 * config.election_ticks * config.tick_ms;
  waiting_.push_back({to, located.replica->spec.group, request.to,
                      context_.now.plus_ms(std::min<int64_t>(deadline_ms, patience_ms))});
}

void LeaderTransfers::tick() {
  std::erase_if(waiting_, [this](const Waiting& waiting) { return is_over(waiting); });
}

bool LeaderTransfers::is_over(const Waiting& waiting) {
  const Replica* replica = context_.replicas.find(waiting.group);
  const auto* leader = context_.leader_of(waiting.group);
  if (replica && replica->leads()) leader = nullptr;
  if (leader && leader->broker == waiting.heir) {
    context_.answer(waiting.to, wire::DoneAnswer{});
    return true;
  }
  if (leader && leader->broker != context_.self.address.broker) {
    context_.fail(waiting.to, Code::kConflict, name_of(leader->broker) + " was elected instead");
    return true;
  }
  if (context_.now < waiting.deadline) return false;
  context_.fail(waiting.to, Code::kTimeout,
                "leadership was not transferred to " + name_of(waiting.heir) + " in time");
  return true;
}

}  // namespace strandlog::broker
