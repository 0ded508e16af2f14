#include "broker/coordinator/transaction_rows.h"

#include <algorithm>

#include "wire/codec.h"

namespace strandlog::broker {
namespace {

constexpr const char* kTransactionRows = "t";
constexpr const char* kPendingOffsetRows = "p";
// A verified commit arrives within its deadline, which is far shorter.
constexpr int64_t kRememberEndedMs = 900'000;

bool is_forgotten(const wire::PendingOffsets& pending, int64_t now_ms) {
  return pending.ended_ms != 0 && now_ms - pending.ended_ms > kRememberEndedMs;
}

// Replicas forget at different moments, so the answer must not depend on whether they have.
bool has_passed(const wire::PendingOffsets& pending, uint64_t serial, int64_t now_ms) {
  if (is_forgotten(pending, now_ms)) return false;
  return pending.serial > serial || (pending.serial == serial && pending.ended_ms != 0);
}

}  // namespace

const wire::TransactionState* TransactionRows::find(const std::string& id) const {
  const auto found = states_.find(id);
  return found == states_.end() ? nullptr : &found->second;
}

std::vector<wire::TopicPartition> TransactionRows::unstable(const std::string& group) const {
  std::set<wire::TopicPartition> partitions;
  for (auto at = offsets_.lower_bound({group, INT64_MIN});
       at != offsets_.end() && at->first.first == group; ++at) {
    for (const wire::CommittedOffset& offset : at->second.offsets) partitions.insert(offset.where);
  }
  return {partitions.begin(), partitions.end()};
}

std::vector<wire::WriteMarkersRequest> TransactionRows::aborts_of_pending_offsets() const {
  std::vector<wire::WriteMarkersRequest> markers;
  for (const auto& [key, pending] : offsets_) {
    if (!pending.offsets.empty())
      markers.push_back(
          {.producer = pending.producer, .serial = pending.serial, .group = pending.group});
  }
  return markers;
}

void TransactionRows::set(const wire::TransactionState& state) {
  changed_states_.insert(state.id);
  if (const wire::TransactionState* before = find(state.id))
    idle_.erase({before->updated_ms, state.id});
  if (state.is_active()) {
    active_.insert(state.id);
  } else {
    active_.erase(state.id);
  }
  if (state.phase == wire::TransactionPhase::kDead) {
    states_.erase(state.id);
  } else {
    states_[state.id] = state;
    if (!state.is_active()) idle_.emplace(state.updated_ms, state.id);
  }
}

void TransactionRows::retire_producers() {
  for (auto& [id, state] : states_) {
    state.retire_producer();
    changed_states_.insert(id);
  }
}

bool TransactionRows::add_offsets(const wire::groups::Commit& commit, int64_t now_ms) {
  const OffsetsKey key{commit.group, commit.producer};
  wire::PendingOffsets& pending = offsets_[key];
  if (has_passed(pending, commit.serial, now_ms)) return false;
  if (pending.serial != commit.serial || pending.ended_ms != 0)
    pending = {commit.group, commit.producer, commit.serial};
  int64_t latest = 0;
  for (auto at = offsets_.lower_bound({commit.group, INT64_MIN});
       at != offsets_.end() && at->first.first == commit.group; ++at) {
    for (const auto& offset : at->second.offsets) latest = std::max(latest, offset.time_ms);
  }
  std::map<wire::TopicPartition, wire::CommittedOffset> merged;
  for (const wire::CommittedOffset& offset : pending.offsets) merged[offset.where] = offset;
  for (const wire::CommittedOffset& offset : commit.items)
    merged[offset.where] = {offset.where, offset.offset, offset.metadata,
                            std::max(now_ms, latest + 1), offset.leader_epoch};
  size_t bytes = 0;
  for (const auto& [where, offset] : merged)
    bytes += wire::kPendingOffsetBytes + offset.metadata.size();
  if (bytes > wire::kMaxPendingBytes) return false;
  pending.offsets.clear();
  for (auto& [where, offset] : merged) pending.offsets.push_back(std::move(offset));
  changed_offsets_.insert(key);
  return true;
}

std::vector<wire::CommittedOffset> TransactionRows::end_offsets(
    const wire::WriteMarkersRequest& marker, int64_t now_ms) {
  forget_ended(now_ms);
  const OffsetsKey key{marker.group, marker.producer};
  wire::PendingOffsets& pending = offsets_[key];
  if (has_passed(pending, marker.serial, now_ms)) return {};
  changed_offsets_.insert(key);
  wire::PendingOffsets ended = std::exchange(
      pending, {marker.group, marker.producer, marker.serial, std::max<int64_t>(now_ms, 1)});
  if (ended.serial != marker.serial) return {};
  return std::move(ended.offsets);
}

std::vector<wire::CommittedOffset> TransactionRows::pending_offsets(
    const wire::WriteMarkersRequest& marker) const {
  const auto found = offsets_.find({marker.group, marker.producer});
  if (found == offsets_.end() || found->second.serial != marker.serial) return {};
  return found->second.offsets;
}

void TransactionRows::supersede(const std::string& group, const wire::TopicPartition& where,
                                int64_t sent_ms) {
  const auto is_older = [&](const wire::CommittedOffset& offset) {
    return offset.where == where && offset.time_ms < sent_ms;
  };
  for (auto at = offsets_.lower_bound({group, INT64_MIN});
       at != offsets_.end() && at->first.first == group; ++at) {
    if (std::erase_if(at->second.offsets, is_older) > 0) changed_offsets_.insert(at->first);
  }
}

void TransactionRows::drop_offsets(const std::string& group) {
  for (auto at = offsets_.lower_bound({group, INT64_MIN});
       at != offsets_.end() && at->first.first == group; ++at) {
    if (!std::exchange(at->second.offsets, {}).empty()) changed_offsets_.insert(at->first);
  }
}

void TransactionRows::forget_ended(int64_t now_ms) {
  if (now_ms - forgotten_ms_ < kRememberEndedMs) return;
  forgotten_ms_ = now_ms;
  std::erase_if(offsets_, [&](const auto& entry) {
    if (!is_forgotten(entry.second, now_ms)) return false;
    changed_offsets_.insert(entry.first);
    return true;
  });
}

std::vector<Bytes> TransactionRows::pending_offset_rows() const {
  std::vector<Bytes> rows;
  rows.reserve(offsets_.size());
  for (const auto& [key, pending] : offsets_) rows.push_back(wire::encode_transaction_row(pending));
  return rows;
}

void TransactionRows::add(const wire::TransactionRow& row) {
  const auto* pending = std::get_if<wire::PendingOffsets>(&row);
  if (pending == nullptr) return set(std::get<wire::TransactionState>(row));
  offsets_[{pending->group, pending->producer}] = *pending;
  changed_offsets_.emplace(pending->group, pending->producer);
}

Result<void> TransactionRows::load(const StagedRows& rows) {
  for (const char* prefix : {kTransactionRows, kPendingOffsetRows}) {
    for (const auto& [key, bytes] : rows.scan(prefix)) {
      ASSIGN(const wire::TransactionRow row, wire::decode_transaction_row(bytes));
      add(row);
    }
  }
  changed_states_.clear();
  changed_offsets_.clear();
  return {};
}

void TransactionRows::stage(StagedRows& rows) {
  const auto stage_one = [&](const std::string& name, const auto& map, const auto& key) {
    const auto found = map.find(key);
    if (found == map.end()) return rows.erase(name);
    rows.put(name, wire::encode_transaction_row(found->second));
  };
  for (const std::string& id : std::exchange(changed_states_, {}))
    stage_one(kTransactionRows + id, states_, id);
  for (const OffsetsKey& key : std::exchange(changed_offsets_, {}))
    stage_one(kPendingOffsetRows + std::to_string(key.second) + "/" + key.first, offsets_, key);
}

}  // namespace strandlog::broker
