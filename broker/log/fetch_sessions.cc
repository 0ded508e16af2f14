#include "broker/log/fetch_sessions.h"

#include <utility>

namespace strandlog::broker {
namespace {
// A parked partition takes about 100 bytes, and a session with only one about 400.
constexpr uint64_t kFetchBytesPerParkedPartition = 1024;
// At the limit, a session that has been unused for this long makes room.
constexpr int64_t kLikelyAbandonedMs = 1000;
}  // namespace

std::optional<FetchSessions::Partition> FetchSessions::Session::take_woken() {
  if (woken_.empty()) return std::nullopt;
  const Partition partition = woken_.front().partition;
  woken_.pop_front();
  --total_;
  return partition;
}

bool FetchSessions::has(uint64_t session, const FetchScope& scope) const {
  const auto found = idle_.find(session);
  return found != idle_.end() && found->second->scope_ == scope;
}

std::unique_ptr<FetchSessions::Session> FetchSessions::begin(Use use, FetchScope scope) {
  std::unique_ptr<Session> session;
  if (const auto found = idle_.find(use.session);
      found != idle_.end() && found->second->scope_.user == scope.user) {
    session = std::move(idle_.extract(found).mapped());
    session->continues_ = use.session;
  }
  if (!session || session->scope_ != scope)
    session = std::make_unique<Session>(partitions_, std::move(scope));
  session->request_ = use.request;
  if (session->view_ != use.view ||
      (use.recheck_ms && turn_.now >= session->checked_at_.plus_ms(*use.recheck_ms))) {
    session->view_ = std::move(use.view);
    session->checked_at_ = turn_.now;
    for (Session::Entry& entry : session->parked_) entry.unlink();
    session->woken_.splice(session->woken_.end(), session->parked_);
  }
  return session;
}

bool FetchSessions::park(Session& session, Uid replica, const Partition& partition) {
  while (partitions_ >= config_.max_fetch_bytes / kFetchBytesPerParkedPartition) {
    if (idle_.empty() || turn_.now < idle_.begin()->second->idle_since_.plus_ms(kLikelyAbandonedMs))
      return false;
    idle_.erase(idle_.begin());
  }
  const auto entry = session.parked_.emplace(session.parked_.end());
  entry->partition = partition;
  entry->session = &session;
  entry->place = entry;
  parked_.add(replica, *entry);
  ++partitions_;
  return true;
}

uint64_t FetchSessions::end(std::unique_ptr<Session> session) {
  if (session->size() == 0) return 0;
  session->request_ = 0;
  session->idle_since_ = turn_.now;
  idle_.emplace_hint(idle_.end(), ++last_id_, std::move(session));
  return last_id_;
}

void FetchSessions::wake(Uid replica, const std::function<void(uint64_t)>& notify) {
  parked_.wake_all(replica, [&](Session::Entry& entry) {
    Session& session = *entry.session;
    session.woken_.splice(session.woken_.end(), session.parked_, entry.place);
    if (session.request_ != 0) notify(session.request_);
  });
}

void FetchSessions::expire() {
  while (!idle_.empty() && turn_.now >= idle_.begin()->second->idle_since_.plus_ms(kIdleMs))
    idle_.erase(idle_.begin());
}

}  // namespace strandlog::broker
