#include "client/queue/acknowledger.h"

#include "client/rpc/port.h"

namespace strandlog::client {
namespace {

constexpr int64_t kRetryAcknowledgementMs = 40;

void extend(std::vector<wire::Acknowledgement>& ranges, Offset offset, const JobAck& ack) {
  if (!ranges.empty() && ranges.back().kind == ack.kind && ranges.back().delay_ms == ack.delay_ms &&
      ranges.back().first.plus(ranges.back().count) == offset) {
    ++ranges.back().count;
  } else {
    ranges.push_back({offset, 1, ack.kind, ack.delay_ms});
  }
}

bool covers(const std::vector<wire::Acknowledgement>& ranges, int64_t offset) {
  return std::ranges::any_of(ranges, [at = Offset{static_cast<uint64_t>(offset)}](const auto& one) {
    return one.first <= at && at < one.first.plus(one.count);
  });
}

Error lock_has_ended() {
  return public_error(strandlog::Code::kConflict,
                      "this worker does not hold the job: its lock has expired, or the partition's "
                      "leader has changed");
}

Error error_of_item(const wire::QueueFetchAnswer::Item& item) {
  if (item.refusal) return public_error(item.refusal->code, item.refusal->text);
  if (!item.error) return lock_has_ended();
  const strandlog::Code code = item.error->code;
  // After kDiskFull, the leader appends the changes when it has room.
  const bool may_count = code == strandlog::Code::kDiskFull || !certainly_not_written(code);
  return public_error(code, item.error->text, may_count ? Written::kMaybe : Written::kNo);
}

}  // namespace

void Acknowledger::learn(const TopicPartition& where, const wire::TopicPartition& id,
                         const std::string& address) {
  Partition& partition = partitions_[where];
  partition.id = id;
  partition.address = address;
}

uint64_t Acknowledger::commit(const Acknowledgements& all, Time deadline, Done done) {
  const uint64_t number = ++last_commit_;
  if (done) waiters_[number] = {std::move(done)};
  for (const auto& [where, kinds] : all) {
    unsent_.insert(where);
    Entries& pending = partitions_[where].pending;
    for (const auto& [offset, ack] : kinds) {
      Entry& entry =
          pending.try_emplace(pending.end(), offset, Entry{ack, number, number, deadline})->second;
      if (entry.first_commit == number) ++open_[number];
      entry.replace_by({ack, number, number, deadline});
    }
  }
  return number;
}

void Acknowledger::turn(Time now) {
  std::map<std::string, std::vector<TopicPartition>> by_address;
  for (const TopicPartition& where : unsent_) {
    Partition& partition = partitions_.at(where);
    if (!is_sendable(now, where, partition)) continue;
    auto& together = by_address[partition.address];
    if (together.size() < wire::kMaxQueueItems) together.push_back(where);
  }
  for (auto& [address, partitions] : by_address) send(now, address, std::move(partitions));
  std::erase_if(unsent_,
                [this](const auto& where) { return partitions_.at(where).pending.empty(); });
  call_waiters();
}

Time Acknowledger::next_deadline() const {
  if (!waiters_.empty() && has_ended(waiters_.begin()->first)) return {};
  Time next = kNoDeadline;
  for (const TopicPartition& where : unsent_) {
    const Partition& partition = partitions_.at(where);
    if (partition.sent.empty()) next = std::min(next, partition.retry_at);
  }
  return next;
}

bool Acknowledger::is_sendable(Time now, const TopicPartition& where, Partition& partition) {
  if (!partition.sent.empty() || now < partition.retry_at) return false;
  const bool is_foreign = partition.id.topic.is_nil();  // the jobs are another consumer's
  std::erase_if(partition.pending, [&](const auto& one) {
    if (!is_foreign && now < one.second.deadline) return false;
    fail(where, one,
         is_foreign ? lock_has_ended()
                    : partition.failure.value_or(public_error(
                          strandlog::Code::kUnreachable, "the partition has no reachable leader")));
    return true;
  });
  if (partition.pending.empty()) return false;
  if (partition.failure || !requests_.is_up(partition.address)) {
    partition.retry_at = now.plus_ms(kRetryAcknowledgementMs);
    router_.want(where.topic);
    partition.address = router_.leader_of(where.topic, partition.id.partition);
    if (!partition.address.empty()) requests_.want(now, partition.address);
  }
  return requests_.is_up(partition.address);
}

void Acknowledger::send(Time now, const std::string& address,
                        std::vector<TopicPartition> partitions) {
  wire::QueueFetchRequest request = blank_;
  request.skips_unheld = true;
  Time deadline = kNoDeadline;
  for (const TopicPartition& where : partitions) {
    Partition& partition = partitions_.at(where);
    partition.sent.swap(partition.pending);
    request.items.push_back({partition.id});
    for (const auto& [offset, entry] : partition.sent) {
      extend(request.items.back().acknowledgements, Offset{static_cast<uint64_t>(offset)},
             entry.ack);
      deadline = std::min(deadline, entry.deadline);
    }
  }
  uint64_t& id = in_flight_[partitions.front()];
  id = requests_.send(now, {address, std::move(request), {}, deadline},
                      [this, address, sent = std::move(partitions)](const Reply& reply) {
                        in_flight_.erase(sent.front());
                        auto answer = body_of<wire::QueueFetchAnswer>(reply, address);
                        if (answer.ok() && answer->items.size() != sent.size())
                          answer =
                              public_error(strandlog::Code::kInternal,
                                           "the response has other partitions", Written::kMaybe);
                        for (size_t i = 0; i < sent.size(); ++i) {
                          const auto* item = answer.ok() ? &answer->items[i] : nullptr;
                          const bool is_served = item != nullptr && !item->error && !item->refusal;
                          take_result(sent[i], item ? error_of_item(*item) : answer.error(),
                                      is_served ? &item->unheld : nullptr);
                        }
                      });
}

// `error` applies to the `unheld` entries, or without those to all.
void Acknowledger::take_result(const TopicPartition& where, const Error& error,
                               const std::vector<wire::Acknowledgement>* unheld) {
  Partition& partition = partitions_.at(where);
  partition.failure = error.retry == Retry::kSafe ? std::optional(error) : std::nullopt;
  for (auto& one : std::exchange(partition.sent, {})) {
    auto& [offset, entry] = one;
    entry.may_count |= error.written == Written::kMaybe;
    if (partition.failure) {
      if (const auto later = partition.pending.extract(offset)) {
        entry.replace_by(later.mapped());
        forget(later.mapped());
      }
      partition.pending.insert(one);
      unsent_.insert(where);
    } else if (unheld == nullptr || covers(*unheld, offset)) {
      fail(where, one, error);
    } else {
      forget(entry);
    }
  }
}

void Acknowledger::forget(const Entry& entry) {
  if (--open_[entry.first_commit] == 0) open_.erase(entry.first_commit);
}

void Acknowledger::fail(const TopicPartition& where, const Entries::value_type& one, Error error) {
  const auto& [offset, entry] = one;
  // If an earlier attempt has counted, a later one finds no lock.
  if (entry.may_count) error.written = Written::kMaybe;
  for (auto at = waiters_.lower_bound(entry.first_commit); at != waiters_.end(); ++at) {
    at->second.failed.push_back({where, offset, error});
    if (at->first >= entry.last_commit) break;
  }
  forget(entry);
}

void Acknowledger::call_waiters() {
  while (!waiters_.empty() && has_ended(waiters_.begin()->first)) {
    Waiter waiter = std::move(waiters_.extract(waiters_.begin()).mapped());
    waiter.done(std::move(waiter.failed));
  }
}

void Acknowledger::cancel_requests() {
  for (const auto& [where, request] : std::exchange(in_flight_, {})) requests_.cancel(request);
}

std::map<std::string, wire::QueueFetchRequest> Acknowledger::close() {
  cancel_requests();
  const Error closed =
      public_error(strandlog::Code::kClosed,
                   "the consumer was closed before the leader confirmed this", Written::kMaybe);
  std::map<std::string, wire::QueueFetchRequest> leaving;
  for (auto& [where, partition] : partitions_) {
    for (const auto& one : std::exchange(partition.sent, {})) fail(where, one, closed);
    for (const auto& one : std::exchange(partition.pending, {})) fail(where, one, closed);
    if (!requests_.is_up(partition.address)) continue;
    wire::QueueFetchRequest& request = leaving.try_emplace(partition.address, blank_).first->second;
    request.leaves = request.skips_unheld = true;
    if (request.items.size() < wire::kMaxQueueItems) request.items.push_back({partition.id});
  }
  call_waiters();
  return leaving;
}

}  // namespace strandlog::client
