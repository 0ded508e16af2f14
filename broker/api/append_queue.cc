#include "broker/api/append_queue.h"

#include <string>
#include <utility>

#include "broker/common/counters.h"

namespace strandlog::broker {

void AppendQueue::add_produce(const ReplyTo& to, wire::ProduceRequest request, Time deadline,
                              const std::vector<Bytes>& frames) {
  if (request.items.size() > wire::kMaxBlobFrames) {
    return to.fail(Code::kTooLarge,
                   "a request can name at most " + std::to_string(wire::kMaxBlobFrames) +
                       " batches; this one names " + std::to_string(request.items.size()));
  }
  if (broker_state_.is_stopping || !backlog_.takes_records(scans_.bytes())) {
    const std::string half = std::to_string(config_.max_deferred_bytes / 2);
    std::string text = broker_state_.is_stopping
                           ? "this broker is stopping and another broker will take over: retry"
                           : half + " bytes are waiting for the journal, which is the limit: retry";
    return produce_.refuse(to, request, frames, {Code::kBusy, std::move(text), {}, {}});
  }
  IdProbers probers = produce_.probers_for(request);
  Backlog::Item item{to, deadline, std::move(request), {}, std::nullopt, frames};
  produce_bytes_ += item.bytes();
  scans_.push(std::move(item), std::move(probers));
  run();
}

void AppendQueue::add_append(const wire::PeerMessage& sender, const wire::RaftMessage& append,
                             const std::vector<Bytes>& frames) {
  if (frames.empty() && !backlog_.has_entries_of(append.to)) {
    return replicas_.receive(sender.from, append, frames);
  }
  // A heartbeat that waits behind entries must not make its leader look unreachable.
  if (frames.empty()) replicas_.hear(sender.from, append);
  const bool is_settled =
      replicas_.is_settled(append, frames) ||
      (!frames.empty() && append.commit >= append.last && store_.settles(append.to));
  if (backlog_.bytes() == 0 && has_room_for(append, frames, is_settled))
    return replicas_.receive(sender.from, append, frames);
  Backlog::Item item;
  item.from = sender.from;
  item.append = append;
  item.is_settled = is_settled;
  item.frames = frames;
  item.boot = sender.boot_id;
  item.leaderships_lost = sender.leaderships_lost;
  if (backlog_.add(std::move(item))) {
    run();
  } else {
    ++metrics_.counters[counter_name("appends_dropped_total")];
  }
}

bool AppendQueue::is_ready() const {
  return scans_.is_ready() ||
         backlog_.has_next([this](const Backlog::Item& item) { return has_room_for(item); });
}

// A full disk is for whoever asks to answer; a full journal empties by itself. What is too late
// waits for nothing.
bool AppendQueue::has_room_for(const Backlog::Item& next) const {
  if (next.append) return has_room_for(*next.append, next.frames, next.is_settled);
  if (next.deadline <= turn_.now) return true;
  if (!produce_.has_time_left() || store_.full()) return false;
  const auto room = store_.room_for(next.bytes());
  return room.ok() || room.error().code != Code::kBusy;
}

bool AppendQueue::has_room_for(const wire::RaftMessage& append, const std::vector<Bytes>& frames,
                               bool is_settled) const {
  if (frames.empty()) return true;  // only its place behind entries counts
  const bool goes_aside =
      is_settled && (replicas_.is_settled(append, frames) || store_.settles(append.to));
  if (goes_aside ? !store_.may_settle() : store_.full()) return false;
  const auto room = store_.room_to_follow(Backlog::bytes_of(frames));
  return room.ok() || room.error().code != Code::kBusy;
}

void AppendQueue::run() {
  if (bytes() == 0) return;
  while (scans_.is_ready()) backlog_.add(scans_.pop());
  const auto has_room = [this](const Backlog::Item& item) { return has_room_for(item); };
  while (auto next = backlog_.next(has_room)) {
    if (next->append) {
      // Its leader may have lost its leadership since, or another process speak for it.
      bool late = replicas_.is_late(next->from, next->boot, next->leaderships_lost);
      next->append->quiet = next->append->quiet && !late;
      replicas_.receive(next->from, *next->append, next->frames);
    }
    if (!next->produce) continue;
    produce_bytes_ -= next->bytes();
    if (next->deadline > turn_.now) {
      produce_.handle(next->to, *next->produce, next->deadline, next->frames,
                      std::move(next->scans));
    } else {
      std::string text = "the journal had no space before the request's deadline: retry";
      produce_.refuse(next->to, *next->produce, next->frames,
                      {Code::kBusy, std::move(text), {}, {}});
    }
  }
}

}  // namespace strandlog::broker
