#include "broker/repair/read_back.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {
constexpr int64_t kNextPassMs = 200, kRetryReadMs = 1000;
}  // namespace

void ReadBackReader::tick() {
  const std::set<Uid> wanted = context_.health.read_backs().wanted();
  const auto can_read = [&](Uid uid) {
    const Replica* replica = context_.replicas.find(uid);
    return replica != nullptr && replica->group != nullptr && wanted.contains(uid);
  };
  std::erase_if(logs_, [&](const auto& one) { return !can_read(one.first); });
  std::map<Uid, wire::ReadBack> results;
  for (const Uid uid : wanted) {
    if (!can_read(uid)) continue;
    Log& log = logs_[uid];
    return_to_repaired(uid, log);
    results[uid] = {uid, log.next.previous(), log.is_whole};
  }
  context_.health.read_backs().set_own_results(std::move(results));
  read_next();
}

void ReadBackReader::return_to_repaired(Uid uid, Log& log) const {
  std::erase_if(log.skipped, [&](const store::DamagedEntries& entries) {
    if (reading_ == uid || context_.replicas.is_damaged(uid, entries.first, entries.end.previous()))
      return false;
    log.next = std::min(log.next, entries.first);
    log.is_whole = false;
    return true;
  });
}

void ReadBackReader::read_next() {
  for (auto& [uid, log] : logs_) {
    if (reading_) return;
    const Replica* replica = context_.replicas.find(uid);
    if (replica != nullptr && replica->group != nullptr && read(*replica, log)) reading_ = uid;
  }
}

bool ReadBackReader::read(const Replica& replica, Log& log) {
  const Time now = context_.turn.now;
  if (now < log.resumes_at) return false;
  log.next = std::max(log.next, replica.stored->start.index.plus(1));
  if (log.next > log.goal) {
    log.is_whole |= log.goal != Index{};
    log.goal = std::min(replica.commit, replica.stored->durable);
    if (log.is_whole || log.next > log.goal) {
      log.resumes_at = now.plus_ms(kNextPassMs);
      return false;
    }
  }
  store::ReadRequest request{replica.spec.uid, log.next, log.goal};
  request.past_memory = true;
  request.read_class = store::ReadClass::kRebuild;
  store::ReadResult from_memory;
  const auto is_ready = context_.store.read(request, ticket_, from_memory);
  if (!is_ready.ok() || !*is_ready) return is_ready.ok();
  // A full disk may be waiting for this very deletion, and will write the entries from memory.
  if (const auto room = context_.store.room_for(1);
      !room.ok() && room.error().code == Code::kDiskFull) {
    log.next = std::max(log.next, from_memory.last.plus(1));
  } else {
    context_.store.write_to_segment(replica.spec.uid);
  }
  return false;
}

void ReadBackReader::on_read(const store::ReadDone& event) {
  if (event.ticket != ticket_ || !reading_) return;
  const auto found = logs_.find(*std::exchange(reading_, std::nullopt));
  if (found != logs_.end()) {
    Log& log = found->second;
    if (event.result.ok() && event.result->first <= log.next && event.result->last >= log.next) {
      log.next = event.result->last.plus(1);
    } else if (event.damaged && event.damaged->first <= log.next && event.damaged->end > log.next) {
      log.skipped.push_back(*event.damaged);
      log.next = event.damaged->end;
    } else {
      log.resumes_at = context_.turn.now.plus_ms(kRetryReadMs);
    }
  }
  read_next();
}

}  // namespace strandlog::broker
