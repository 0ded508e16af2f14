#include "client/consumer/start_finder.h"

#include "client/rpc/port.h"

namespace strandlog::client {
namespace {
constexpr int64_t kGatherStartsMs = 500;
constexpr int64_t kStartAttemptMs = 2000;
constexpr int64_t kFirstStartRetryMs = 10;
constexpr int64_t kAskAboutTransactionsMs = 50;
constexpr size_t kMaxEndsAsked = 1024;
}  // namespace

void StartFinder::cancel() {
  requests_.cancel(std::exchange(offsets_request_, 0));
  for (const auto& [address, request] : std::exchange(ends_requests_, {}))
    requests_.cancel(request);
}

void StartFinder::find(Time now, std::set<TopicPartition> partitions, Report report) {
  cancel();
  report_ = std::move(report);
  without_offset_ = std::move(partitions);
  without_ends_.clear();
  found_.clear();
  last_error_.reset();
  awaits_transactions_ = false;
  backoff_ = Backoff(kFirstStartRetryMs);
  ask_at_ = now;
  report_at_ = now.plus_ms(kGatherStartsMs);
  complain_at_ = now.plus_ms(request_timeout_ms_);
}

void StartFinder::turn(Time now) {
  now_ = now;
  if (is_searching() && now >= ask_at_) {
    ask_at_ = now.plus_ms(awaits_transactions_ ? kAskAboutTransactionsMs : backoff_.next_ms());
    ask_for_offsets(now);
    ask_for_ends(now);
  }
  if (!found_.empty() && (!is_searching() || now >= report_at_))
    report_({std::exchange(found_, {}), std::nullopt});
  if (is_searching() && now >= complain_at_) {
    complain_at_ = now.plus_ms(request_timeout_ms_);
    if (!awaits_transactions_ || !without_ends_.empty()) report_({{}, describe_delay()});
  }
}

Time StartFinder::next_deadline() const {
  if (!is_searching()) return kNoDeadline;
  return std::min({ask_at_, complain_at_, found_.empty() ? kNoDeadline : report_at_});
}

Error StartFinder::describe_delay() const {
  Error why = last_error_.value_or(
      without_ends_.empty()
          ? public_error(strandlog::Code::kTimeout,
                         "waiting for the group's committed offsets" + group_.explain_coordinator())
          : public_error(strandlog::Code::kNoLeader,
                         "waiting for a partition's first offset" +
                             router_.explain_leader(without_ends_.begin()->first)));
  why.retry = Retry::kSafe;
  return why;
}

std::optional<wire::TopicPartition> StartFinder::resolve(const TopicPartition& where) {
  if (const TopicRoute* route = router_.topic(where.topic))
    return wire::TopicPartition{route->id, static_cast<uint32_t>(where.partition)};
  router_.want(where.topic);
  return std::nullopt;
}

void StartFinder::ask_for_offsets(Time now) {
  if (without_offset_.empty() || offsets_request_ != 0) return;
  // A partition can return while this member's last commit for it is in flight.
  const std::set<wire::TopicPartition> committing = group_.committing();
  Asked asked;
  for (const TopicPartition& where : without_offset_) {
    if (const auto id = resolve(where); id && !committing.contains(*id)) asked[*id] = where;
  }
  const std::string address = group_.coordinator(now);
  if (asked.empty() || address.empty()) return;
  const wire::DescribeGroupsRequest request{.names = {config_.group_id}, .omits_members = true};
  offsets_request_ = requests_.send(now, {address, request, {}, now.plus_ms(kStartAttemptMs)},
                                    [this, address, asked = std::move(asked)](const Reply& reply) {
                                      offsets_request_ = 0;
                                      awaits_transactions_ = false;
                                      const auto answer =
                                          body_of<wire::DescribeGroupsAnswer>(reply, address);
                                      if (answer.ok()) return take_offsets(asked, *answer);
                                      last_error_ = answer.error();
                                      router_.want(wire::kGroupsTopic);
                                    });
}

void StartFinder::take_offsets(const Asked& asked, const wire::DescribeGroupsAnswer& answer) {
  last_error_.reset();
  std::map<wire::TopicPartition, int64_t> offsets;
  std::set<wire::TopicPartition> unstable;
  std::map<TopicId, uint32_t> expired_below;
  for (const auto& group : answer.groups) {
    for (const auto& one : group.offsets)
      offsets[one.where] = static_cast<int64_t>(one.offset.value);
    for (const auto& highest : group.expired) expired_below[highest.topic] = highest.partition + 1;
    unstable.insert(group.unstable.begin(), group.unstable.end());
  }
  for (const auto& [id, where] : asked) {
    const TopicRoute* route = router_.topic(where.topic);
    awaits_transactions_ |= unstable.contains(id);
    if (unstable.contains(id) || route == nullptr) continue;
    without_offset_.erase(where);
    FoundStart start{std::nullopt, id.partition < expired_below[id.topic],
                     route->partitions.size()};
    if (offsets.contains(id)) start.committed = offsets[id];
    const bool needs_ends = !start.committed && config_.auto_offset_reset != OffsetReset::kNone;
    (needs_ends ? without_ends_ : found_)[where] = start;
    if (!needs_ends) continue;
    ask_at_ = {};
    complain_at_ = std::min(complain_at_, now_.plus_ms(kStartAttemptMs));
  }
}

void StartFinder::ask_for_ends(Time now) {
  std::map<std::string, Asked> by_leader;
  for (const auto& [where, start] : without_ends_) {
    const auto id = resolve(where);
    const std::string address = id ? router_.leader_of(where.topic, id->partition) : "";
    if (!requests_.is_up(address) || requests_.is_silent(now, address)) router_.doubt(where.topic);
    if (address.empty() || ends_requests_.contains(address)) continue;
    if (by_leader[address].size() < kMaxEndsAsked) by_leader[address][*id] = where;
  }
  for (const auto& leader : by_leader) {
    wire::ListOffsetsRequest request;
    for (const auto& [id, where] : leader.second) request.items.push_back({id, 0});
    ends_requests_[leader.first] = requests_.send(
        now, {leader.first, std::move(request), {}, now.plus_ms(kStartAttemptMs)},
        [this, leader](const Reply& reply) { take_ends(leader.first, leader.second, reply); });
  }
}

void StartFinder::take_ends(const std::string& address, const Asked& asked, const Reply& reply) {
  ends_requests_.erase(address);
  const auto answer = body_of<wire::ListOffsetsAnswer>(reply, address);
  if (!answer.ok()) last_error_ = answer.error();
  for (size_t i = 0; answer.ok() && i < answer->items.size(); ++i) {
    const auto& item = answer->items[i];
    if (item.error) last_error_ = public_error(*item.error, address);
    if (item.error || !asked.contains(item.where)) continue;
    auto found = without_ends_.extract(asked.at(item.where));
    if (!found) continue;
    const bool is_committed = config_.isolation_level == IsolationLevel::kReadCommitted;
    const Offset end = is_committed ? std::max(item.stable_end(), item.start) : item.end;
    found.mapped().ends = {static_cast<int64_t>(item.start.value), static_cast<int64_t>(end.value)};
    found_.insert(std::move(found));
  }
  for (const auto& [id, where] : asked) {
    if (without_ends_.contains(where)) router_.want(where.topic);
  }
}

}  // namespace strandlog::client
