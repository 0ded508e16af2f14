#include "broker/kafka/share_sessions.h"

#include <algorithm>

namespace strandlog::broker {

kafka::ErrorCode ShareSessions::use(const Key& key, int32_t epoch, uint64_t connection,
                                    Partitions& changes) {
  using kafka::ErrorCode;
  if (epoch == kOpen) {
    // The member keeps its records when it replaces its own session.
    if (sessions_.contains(key)) {
      for (const auto& [where, fetches] : remove(key).partitions) changes.try_emplace(where, false);
    }
    on_closed(connection);
    sessions_[key].connection = connection;
    by_connection_[connection] = key;
  }
  const auto found = sessions_.find(key);
  if (found == sessions_.end()) return ErrorCode::kShareSessionNotFound;
  Session& session = found->second;
  if (epoch != kClose && epoch != session.next_epoch) return ErrorCode::kInvalidShareSessionEpoch;
  const auto added = static_cast<size_t>(std::ranges::count_if(
      changes, [&](const auto& one) { return !session.partitions.contains(one.first); }));
  if (session.partitions.size() + added > wire::kMaxQueueItems ||
      partitions_ + added > kMaxPartitions)
    return ErrorCode::kShareSessionLimitReached;
  partitions_ += added;
  for (const auto& [where, fetches] : changes) {
    const bool was_fetched = std::exchange(session.partitions[where], fetches);
    if (was_fetched && !session.active.contains(where)) session.native_id = 0;  // it is parked
    if (fetches) {
      session.active.insert(where);
    } else {
      session.active.erase(where);
    }
  }
  session.last_use = ++last_use_;
  session.next_epoch = epoch == INT32_MAX ? 1 : epoch + 1;
  if (epoch == kClose) changes = remove(key).partitions;
  return ErrorCode::kNone;
}

uint64_t ShareSessions::begin_fetch(const Key& key, Partitions& partitions,
                                    const std::function<bool(uint64_t)>& is_valid) {
  Session& session = sessions_.at(key);
  if (!is_valid(session.native_id)) {
    session.native_id = 0;
    for (const auto& [where, fetches] : session.partitions) {
      if (fetches) session.active.insert(where);
    }
  }
  for (const wire::TopicPartition& where : session.active) partitions[where] = true;
  return std::exchange(session.native_id, 0);
}

void ShareSessions::end_fetch(const Key& key, const wire::QueueFetchAnswer& answer, uint64_t use) {
  const auto found = sessions_.find(key);
  if (found == sessions_.end() || found->second.last_use != use) return;
  Session& session = found->second;
  session.native_id = answer.session;
  for (const auto& item : answer.items) {
    if (item.is_parked) {
      session.active.erase(item.where);
    } else if (session.partitions.at(item.where)) {
      session.active.insert(item.where);
    }
  }
}

ShareSessions::Session ShareSessions::remove(const Key& key) {
  Session session = std::move(sessions_.extract(key).mapped());
  by_connection_.erase(session.connection);
  partitions_ -= session.partitions.size();
  return session;
}

void ShareSessions::on_closed(uint64_t connection) {
  const auto found = by_connection_.find(connection);
  if (found == by_connection_.end()) return;
  const Key key = found->second;
  wire::QueueFetchRequest request{.queue = key.first, .member = key.second, .leaves = true};
  for (const auto& [where, fetches] : remove(key).partitions) request.items.push_back({where});
  client_.send({{}, std::move(request)});
}

}  // namespace strandlog::broker
