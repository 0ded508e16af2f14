// Transfers that were asked for; see leader_transfers.h.
#include "broker/cluster/leader_transfers.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

constexpr size_t kMostTransfers = 1000;

}  // namespace

bool LeaderTransfers::handle(const ReplyTo& to, const wire::TransferLeaderRequest& request,
                             uint32_t deadline_ms) {
  auto located = locator_.leading_any(request.where);
  if (!located.replica) {
    to.fail(located.error);
    return false;
  }
  if (request.to == self_.address.broker) {
    to.answer(wire::DoneAnswer{});
    return true;
  }
  if (const auto begun = begin(*located.replica, request); !begun.ok()) {
    to.fail(begun.error().code, begun.error().text);
    return false;
  }
  // Raft gives it up after an election time.
  const BrokerConfig& config = config_;
  int64_t patience_ms = 2 * config.election_ticks * config.tick_ms;
  waiting_.push_back({to, located.replica->spec.group, request.to,
                      turn_.now.plus_ms(std::min<int64_t>(deadline_ms, patience_ms))});
  return true;
}

Result<void> LeaderTransfers::begin(Replica& replica, const wire::TransferLeaderRequest& request) {
  if (waiting_.size() >= kMostTransfers)
    return Error{Code::kBusy, "too many leadership transfers are in progress (limit 1000): retry"};
  const auto& voters = replica.group->membership().voters;
  auto heir = std::find_if(voters.begin(), voters.end(),
                           [&](const auto& voter) { return voter.broker == request.to; });
  if (heir == voters.end() || !replicas_.alive(request.to)) {
    return Error{Code::kConflict,
                 name_of(request.to) + (heir == voters.end() ? " has no replica of this partition"
                                                             : " is unreachable")};
  }
  const wire::CatalogReplica target{heir->uid, heir->broker, heir->store};
  bool is_well = !catalog_.is_lost(target) && !health_.is_faulty(target);
  if (!is_well || catalog_.wanted(request.to) != wire::Wanted::kActive) {
    return Error{Code::kConflict,
                 name_of(request.to) + (is_well ? " is drained" : " has a corrupt replica")};
  }
  if (health_.is_indexing(*heir))
    return Error{Code::kBusy, name_of(request.to) + " is still indexing the partition's keys"};
  if (request.is_balancing && health_.disks().is_slow(request.to))
    return Error{Code::kBusy, name_of(request.to) + " has a slow disk"};
  if (request.is_balancing &&
      std::ranges::count(replicas_.caught_up_followers(replica), *heir) == 0)
    return Error{Code::kBusy, name_of(request.to) + " is still catching up"};
  return replicas_.transfer(replica, heir->uid);
}

void LeaderTransfers::tick() {
  std::erase_if(waiting_, [this](const Waiting& waiting) { return is_over(waiting); });
}

bool LeaderTransfers::is_over(const Waiting& waiting) {
  const Replica* replica = replicas_.find(waiting.group);
  const auto* leader = locator_.leader_of(waiting.group);
  if (replica && replica->leads()) leader = nullptr;
  if (leader && leader->broker == waiting.heir) {
    waiting.to.answer(wire::DoneAnswer{});
    return true;
  }
  if (leader && leader->broker != self_.address.broker) {
    waiting.to.fail(Code::kConflict, name_of(leader->broker) + " was elected instead");
    return true;
  }
  if (turn_.now < waiting.deadline) return false;
  waiting.to.fail(Code::kTimeout,
                  "leadership was not transferred to " + name_of(waiting.heir) + " in time");
  return true;
}

}  // namespace strandlog::broker
