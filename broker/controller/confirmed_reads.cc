// From the question to the majority, from its answer to the applied catalog.
#include "broker/controller/confirmed_reads.h"

namespace strandlog::broker {
namespace {
constexpr size_t kMostWaiting = 1'000;
}  // namespace

void ConfirmedReads::wait(const ReplyTo& to, Replica& catalog, Time deadline, Then then,
                          Otherwise otherwise) {
  Waiting waiting{to, catalog.spec.group, deadline, std::move(then), std::move(otherwise), {}};
  if (waiting_.size() >= kMostWaiting) {
    return refuse(waiting, {Code::kBusy,
                            std::to_string(waiting_.size()) +
                                " requests are already waiting for quorum confirmation: retry",
                            {},
                            {}});
  }
  uint64_t token = replicas_.new_ticket();
  waiting_[token] = std::move(waiting);
  replicas_.read_index(catalog, token);
}

void ConfirmedReads::refuse(const Waiting& waiting, const wire::WireError& error) {
  if (waiting.otherwise) return waiting.otherwise(error);
  waiting.to.fail(error);
}

void ConfirmedReads::on_read_index(const raft::ReadReady& ready) {
  auto found = waiting_.find(ready.token);
  if (found == waiting_.end()) return;
  if (ready.index) {
    found->second.confirmed = ready.index;
    applied();
    return;
  }
  Waiting waiting = std::move(found->second);
  waiting_.erase(found);
  refuse(waiting, locator_.not_leader(waiting.group, "the catalog"));
}

void ConfirmedReads::applied() {
  for (auto it = waiting_.begin(); it != waiting_.end();) {
    if (!it->second.confirmed || *it->second.confirmed > catalog_.applied()) {
      ++it;
      continue;
    }
    auto then = std::move(it->second.then);
    it = waiting_.erase(it);
    then();
  }
}

void ConfirmedReads::refuse_all() {
  for (const auto& [token, waiting] : std::exchange(waiting_, {})) {
    refuse(waiting, locator_.not_leader(waiting.group, "the catalog"));
  }
}

void ConfirmedReads::expire() {
  for (auto it = waiting_.begin(); it != waiting_.end();) {
    if (it->second.deadline > turn_.now) {
      ++it;
      continue;
    }
    Waiting waiting = std::move(it->second);
    it = waiting_.erase(it);
    refuse(
        waiting,
        {Code::kTimeout, "the controller did not get quorum confirmation in time: retry", {}, {}});
  }
}

}  // namespace strandlog::broker
