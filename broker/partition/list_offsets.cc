// Asking majorities, then the disk for what came at a time.
#include "broker/partition/list_offsets.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

constexpr size_t kMostListed = 4096;
constexpr size_t kMostTimeReads = 128;  // others read, too

}  // namespace

void ListOffsets::handle(const ReplyTo& to, const wire::ListOffsetsRequest& request,
                         uint32_t deadline_ms) {
  if (request.items.size() > kMostListed || pending_.size() >= config_.max_pending_fetches) {
    to.fail(Code::kBusy,
            "the request names too many partitions, or too many requests are waiting: retry "
            "with fewer");
    return;
  }
  uint64_t id = ++next_id_;
  Pending& pending = pending_[id];
  pending.to = to;
  pending.deadline = turn_.now.plus_ms(deadline_ms);
  for (size_t i = 0; i < request.items.size(); ++i) {
    const wire::TopicPartition& where = request.items[i].where;
    pending.times.push_back(request.items[i].appended_ms);
    pending.answer.items.push_back({where, std::nullopt, {}, {}});
    auto located = locator_.leading(where);
    if (!located.replica) {
      pending.answer.items[i].error = located.error;
      continue;
    }
    uint64_t token = replicas_.new_ticket();
    pending.open.insert(i);
    owners_[token] = {id, i};
    replicas_.read_confirmer().confirm(*located.replica, token);
  }
  if (pending.open.empty()) {
    finish(id);
  } else {
    deadlines_.insert({pending.deadline, id});
  }
}

std::optional<ListOffsets::Owner> ListOffsets::take_owner(uint64_t token) {
  auto found = owners_.extract(token);
  if (found.empty() || !pending_.contains(found.mapped().id)) return std::nullopt;
  return found.mapped();
}

const Replica* ListOffsets::leading(Item& item) const {
  auto located = locator_.leading(item.where);
  if (!located.replica) item.error = located.error;
  return located.replica;
}

void ListOffsets::on_read_index(const raft::ReadReady& ready) {
  const auto owner = take_owner(ready.token);
  if (!owner) return;
  Pending& pending = pending_.at(owner->id);
  Item& item = pending.answer.items[owner->item];
  if (ready.index) {
    if (!begin(item, pending.times[owner->item], *owner)) return;
  } else if (const Replica* replica = leading(item)) {
    item.error = locator_.not_leader(replica->spec.group, "the partition");
  }
  close(*owner);
}

bool ListOffsets::begin(Item& item, int64_t appended_ms, const Owner& owner) {
  const Replica* replica = leading(item);
  if (!replica) return true;
  item.start = replicas_.log_start(*replica);
  item.end = replica->high_watermark;
  item.unstable = item.end.value - replica->stable().end.value;
  if (const store::LogStart& start = replica->stored->start; start.has_remote()) {
    item.local_start = start.offset;
    item.remote_end = start.remote->end().offset;
  }
  if (appended_ms == 0) return true;
  const Result<Offset> found = log_.seek_appended(*replica, item.start, appended_ms);
  if (!found.ok() && found.error().code == Code::kBusy) {
    pending_.at(owner.id).downloading.emplace(replica->spec.uid, owner.item);
    return false;
  }
  if (!found.ok()) {
    item.error = wire::WireError{found.error().code, found.error().text, {}, {}};
    return true;
  }
  item.start = *found;
  return log_.locate(*replica, item.start) != PartitionLog::Location::kLocal ||
         read(item, *replica, store::AppendedAt{appended_ms}, owner);
}

void ListOffsets::on_download(Uid uid) {
  std::vector<Owner> waiting;
  for (auto& [id, pending] : pending_) {
    while (const auto one = pending.downloading.extract(uid)) waiting.push_back({id, one.mapped()});
  }
  for (const Owner& owner : waiting) {
    Pending& pending = pending_.at(owner.id);
    if (begin(pending.answer.items[owner.item], pending.times[owner.item], owner)) close(owner);
  }
}

bool ListOffsets::read(Item& item, const Replica& replica, const store::ReadFrom& from,
                       const Owner& owner) {
  if (open_reads_.size() >= kMostTimeReads) {
    item.error = wire::WireError{
        Code::kBusy,
        std::to_string(open_reads_.size()) + " timestamp lookups are already in progress: retry",
        {},
        {}};
    return true;
  }
  store::ReadRequest request{replica.spec.uid, from, replica.commit, 1};
  request.takes_rot = true;  // its header tells enough
  const uint64_t ticket = replicas_.new_ticket();
  store::ReadResult result;
  auto ready = store_.read(request, ticket, result);
  if (!ready.ok()) {
    item.error = wire::WireError{ready.error().code, ready.error().text, {}, {}};
  } else if (*ready) {
    take(item, result, owner);
  } else {
    owners_[ticket] = owner;
    open_reads_.insert(ticket);
    return false;
  }
  return true;
}

void ListOffsets::take(Item& item, const store::ReadResult& result, const Owner& owner) const {
  const Replica* replica = leading(item);
  if (!replica) return;
  Offset found = item.end;
  if (result.last >= result.first) {
    const auto header = decode_entry_header(result.pieces.at(0), replica->spec.group).value();
    found = owner.is_before_gap ? header.next_offset() : header.base_offset;
  }
  item.start = std::clamp(found, std::min(item.start, item.end), item.end);
}

void ListOffsets::on_read(const store::ReadDone& event) {
  if (open_reads_.erase(event.ticket) == 0) return;
  const auto owner = take_owner(event.ticket);
  if (!owner) return;
  Item& item = pending_.at(owner->id).answer.items[owner->item];
  if (event.result.ok()) {
    take(item, *event.result, *owner);
  } else if (!pass_lost(item, event, *owner)) {
    return;
  }
  close(*owner);
}

// When lost records were appended nobody knows: who reads from where they were is told of the gap.
bool ListOffsets::pass_lost(Item& item, const store::ReadDone& event, Owner owner) {
  const Replica* replica = leading(item);
  if (!replica) return true;
  if (!log_.end_of_loss(*replica, event)) {
    item.error = wire::WireError{Code::kFaulty, event.result.error().text, {}, {}};
    return true;
  }
  const Index before = event.damaged->first.previous();
  if (before <= store_.replicas().at(replica->spec.uid).start.index) return true;
  owner.is_before_gap = true;
  return read(item, *replica, before, owner);
}

void ListOffsets::close(const Owner& owner) {
  Pending& pending = pending_.at(owner.id);
  pending.open.erase(owner.item);
  if (pending.open.empty()) finish(owner.id);
}

// The first of them may have waited for the last: others have been told more since.
void ListOffsets::finish(uint64_t id) {
  auto found = pending_.find(id);
  for (auto& item : found->second.answer.items) {
    auto located = locator_.leading(item.where);
    if (item.error || !located.replica) continue;
    const Offset start = replicas_.log_start(*located.replica);
    item.start = std::max(item.start, start);
    if (start != Offset{})
      item.deleted =
          replicas_.trim_gate()
              .times_below(*located.replica, start)
              .value_or(DeletedTimes{.appended_ms = located.replica->stored->last_append_time_ms});
    item.end = std::max(item.end, located.replica->high_watermark);
    item.unstable = item.end.value - located.replica->stable().end.value;
  }
  deadlines_.erase({found->second.deadline, id});
  found->second.to.answer(std::move(found->second.answer));
  pending_.erase(found);
}

void ListOffsets::expire() {
  while (!deadlines_.empty() && deadlines_.begin()->first <= turn_.now) {
    const uint64_t id = deadlines_.begin()->second;
    Pending& pending = pending_.at(id);
    for (size_t i : pending.open) {
      pending.answer.items[i].error =
          wire::WireError{Code::kTimeout,
                          "timed out waiting for quorum confirmation or a disk read: retry",
                          {},
                          {}};
    }
    finish(id);
  }
}

Time ListOffsets::next_deadline() const {
  return deadlines_.empty() ? Time{INT64_MAX} : deadlines_.begin()->first;
}

}  // namespace strandlog::broker
