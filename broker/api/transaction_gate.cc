#include "broker/api/transaction_gate.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

constexpr size_t kMaxPermits = 50'000;
constexpr int64_t kPermitMs = 60'000;
constexpr uint64_t kHeldRequestBytes = 1024;  // counted for each, beside its records

/// The coordinator's error as a producer must understand it. Nothing has been appended.
Error refusal_for(const wire::WireError& error) {
  if (error.code == Code::kFenced || error.code == Code::kDenied) return {error.code, error.text};
  if (is_retriable(error.code) || error.code == Code::kFaulty || error.code == Code::kNotFound)
    return {Code::kBusy, "cannot confirm the transaction with its coordinator: " + error.text};
  return {Code::kInvalidArgument, error.text};
}

wire::TransactionRequest question_for(const std::string& id, uint64_t number, bool adds) {
  using Action = wire::TransactionRequest::Action;
  return {
      .action = number != 0 || adds ? Action::kAdd : Action::kVerify, .id = id, .number = number};
}

uint64_t bytes_held_for(const std::vector<Bytes>& frames,
                        const wire::CommitOffsetsRequest* offsets) {
  uint64_t bytes = kHeldRequestBytes + total_bytes(frames);
  if (offsets == nullptr) return bytes;
  for (const auto& item : offsets->commit.items) bytes += sizeof item + item.metadata.size();
  return bytes + offsets->commit.group.size() + offsets->commit.member.size();
}

}  // namespace

Result<void> TransactionGate::check_room(const std::string& id) const {
  if (id.size() > wire::kMaxTransactionalId)
    return Error{Code::kInvalidArgument, "a transactional ID must have 1 to 255 bytes"};
  if (held_bytes_ < config_.max_deferred_bytes / 2) return {};
  return Error{Code::kBusy,
               std::to_string(held_bytes_) +
                   " bytes are waiting for transaction coordinators, which is the limit: retry"};
}

void TransactionGate::add(const ReplyTo& to, wire::ProduceRequest request, Time deadline,
                          const std::vector<Bytes>& frames) {
  if (request.items.size() > wire::kMaxBlobFrames)
    return appends_.add_produce(to, std::move(request), deadline, frames);
  if (const auto room = check_room(request.transactional_id); !room.ok())
    return produce_.refuse(to, request, frames, {room.error().code, room.error().text, {}, {}});
  wire::TransactionRequest question =
      question_for(request.transactional_id, request.transaction, request.adds_partitions);
  size_t next_frame = 0;
  for (auto& item : request.items) {
    const size_t frame = std::exchange(next_frame, next_frame + item.frames);
    const bool has_batch =
        item.frames > 0 && frame < frames.size() && store::transactional_producer_of(frames[frame]);
    const auto batch = has_batch ? store::producer_batch_of(frames[frame]) : std::nullopt;
    if (!batch) continue;
    if (question.producer < 0)
      std::tie(question.producer, question.epoch) = std::pair(batch->producer, batch->epoch);
    if (batch->producer != question.producer || batch->epoch != question.epoch) {
      item.refusal =
          Error{Code::kInvalidArgument,
                "the batches of a transactional request must have one producer ID and epoch"};
    } else if (!locator_.leading(item.where).replica) {
      item.refusal = Error{Code::kNoLeader, "the partition's leader has just changed: retry"};
    } else {
      question.partitions.push_back(item.where);
      item.serial = UINT64_MAX;  // release() replaces it
    }
  }
  hold({to, deadline, std::move(request), frames, std::move(question)});
}

void TransactionGate::add(const ReplyTo& to, wire::CommitOffsetsRequest request, Time deadline) {
  const wire::groups::Commit& commit = request.commit;
  if (commit.removes) return to.fail(Code::kInvalidArgument, "a transaction cannot remove offsets");
  if (const auto room = check_room(commit.transactional_id); !room.ok())
    return to.fail(room.error().code, room.error().text);
  wire::TransactionRequest question =
      question_for(commit.transactional_id, commit.transaction, request.adds_group);
  question.producer = commit.producer;
  question.epoch = commit.epoch;
  question.groups = {commit.group};
  hold({to, deadline, std::move(request), {}, std::move(question)});
}

void TransactionGate::hold(Held held) {
  held_bytes_ +=
      bytes_held_for(held.frames, std::get_if<wire::CommitOffsetsRequest>(&held.request));
  const std::string id = held.question.id;
  held_[id].push_back(std::move(held));
  advance(id);
}

void TransactionGate::run() {
  while (!ready_.empty()) advance(ready_.extract(ready_.begin()).value());
}

void TransactionGate::advance(const std::string& id) {
  const auto found = held_.find(id);
  if (found == held_.end()) return;
  std::deque<Held>& queue = found->second;
  while (!queue.empty()) {
    if (!queue.front().is_asked) ask(queue.front());
    if (!queue.front().serial) return;
    release(std::move(queue.front()));
    queue.pop_front();
  }
  held_.erase(found);
}

void TransactionGate::ask(Held& held) {
  held.is_asked = true;
  if (const auto serial = permitted(held.question)) {
    held.serial = *serial;
    return;
  }
  // It stays at the front of its queue until the response, which comes by a deadline at the latest.
  const auto take = [this, &held](InternalClient::Response response) {
    ready_.insert(held.question.id);
    const auto* answer = std::get_if<wire::TransactionAnswer>(&response.answer);
    if (answer == nullptr) {
      held.serial = refusal_for(response.error.value_or(wire::WireError{}));
      return;
    }
    held.serial = answer->serial;
    remember(held.question, answer->serial);
  };
  const auto where = router_.groups_partition(held.question.id);
  if (!where.ok() || held.deadline <= turn_.now ||
      !router_.send_to_leader(*where, {{}, held.question}, take).ok())
    held.serial = Error{Code::kBusy, "the transaction has no coordinator now: retry"};
}

std::optional<uint64_t> TransactionGate::permitted(const wire::TransactionRequest& question) const {
  if (!question.groups.empty()) return std::nullopt;
  uint64_t serial = 0;
  for (const wire::TopicPartition& where : question.partitions) {
    const auto found = permits_.find({where, question.producer});
    const Replica* replica = locator_.leading(where).replica;
    if (found == permits_.end() || replica == nullptr) return std::nullopt;
    const Permit& permit = found->second;
    const auto* ended = replica->stored->producers.transactions().last_ended(question.producer);
    if (permit.epoch != question.epoch || permit.number != question.number ||
        permit.expires <= turn_.now || (ended != nullptr && ended->serial >= permit.serial) ||
        (serial != 0 && serial != permit.serial))
      return std::nullopt;
    serial = permit.serial;
  }
  return serial;
}

void TransactionGate::remember(const wire::TransactionRequest& question, uint64_t serial) {
  if (permits_.size() >= kMaxPermits) permits_.clear();
  for (const wire::TopicPartition& where : question.partitions) {
    Permit& permit = permits_[{where, question.producer}];
    if (serial >= permit.serial)
      permit = {question.epoch, question.number, serial, turn_.now.plus_ms(kPermitMs)};
  }
}

void TransactionGate::release(Held held) {
  const Result<uint64_t>& serial = *held.serial;
  auto* offsets = std::get_if<wire::CommitOffsetsRequest>(&held.request);
  held_bytes_ -= bytes_held_for(held.frames, offsets);
  if (offsets != nullptr) {
    // For a group's member, kFenced would mean that it has lost its membership.
    if (!serial.ok())
      return held.to.fail(
          serial.error().code == Code::kFenced ? Code::kUnknownProducer : serial.error().code,
          serial.error().text);
    offsets->commit.serial = *serial;
    return groups_.handle(held.to, *offsets);
  }
  auto& request = std::get<wire::ProduceRequest>(held.request);
  for (auto& item : request.items) {
    if (item.serial == 0) continue;
    if (!serial.ok()) item.refusal = serial.error();
    item.serial = serial.ok() ? *serial : 0;
  }
  appends_.add_produce(held.to, std::move(request), held.deadline, held.frames);
}

}  // namespace strandlog::broker
