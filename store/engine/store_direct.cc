// ShardStore: which appends leave the group commit for a direct write, and how they return to it.
#include <algorithm>

#include "store/engine/shard_store.h"

namespace strandlog::store {

std::optional<Index> ShardStore::held_after(Uid uid) const {
  const auto found = direct_.held().find(uid);
  return found == direct_.held().end() ? std::nullopt : std::optional(found->second.journaled);
}

uint64_t ShardStore::direct_threshold() const {
  return options_.direct_bytes > 0 ? options_.direct_bytes : disk_.costs().threshold();
}

// Not in the round of a truncation: a segment that was cut may be started again under its name, and
// the journal counts on the old file until that round is durable.
bool ShardStore::wants_direct_write(const ReplicaLog& log, RoundNumber round) const {
  return has_current_formats_ && log.touched_round == round && log.cut_in < round &&
         log.direct_savings >= direct_threshold() &&
         log.unfiled_bytes() <= DirectWrites::kMaxReplicaBytes;
}

// A replica stays held if enough has arrived for its next write.
void ShardStore::finish_direct_writes(bool may_hold) {
  for (const DirectWrites::Reference& reference : direct_.finish()) {
    touch(reference.item.uid);
    draft_.add(reference.item, reference.payload, table_.buffer);
    figures_.direct_bytes += reference.entry_bytes;
    // Trimmed segments stay on the disk until two checkpoints have passed.
    if (reaper_.has_dropped()) bytes_since_checkpoint_ += reference.entry_bytes;
  }
  for (auto next = direct_.held().begin(); next != direct_.held().end();) {
    const auto& [uid, held] = *next++;
    const bool goes_on = may_hold && !held.has_failed && held.waiting >= direct_threshold() &&
                         held.log->unfiled_bytes() <= DirectWrites::kMaxReplicaBytes &&
                         filer_.idle(uid);
    if (!goes_on) release_held(uid);
  }
}

void ShardStore::hold_large_appends(RoundContent& content) {
  std::vector<ReplicaLog*> logs;
  for (const Uid uid : draft_.touched()) {
    ReplicaLog& log = *table_.find(uid);
    const bool is_free = wants_direct_write(log, gathering()) && log.in_service() &&
                         !settled_.contains(uid) && !checkpoint_.files(uid) && filer_.idle(uid);
    // A truncation may have freed the name of the file that an index is on its way to.
    if (is_free && log.released_in < gathering() && !index_saver_.writes(uid)) logs.push_back(&log);
  }
  direct_.hold(logs, content);
}

void ShardStore::release_held(Uid uid) {
  const DirectWrites::Held* held = direct_.find(uid);
  if (held == nullptr) return;
  const Index first = held->journaled.plus(1);
  direct_.release(uid);
  ReplicaLog& log = touch(uid);
  log.released_in = gathering();
  if (first <= log.state().last) copy_into_round(log, first);
}

void ShardStore::copy_into_round(const ReplicaLog& log, Index first) {
  const ReplicaState& state = log.state();
  uint64_t bytes = 0;
  for (Index at = first; at <= state.last; at = at.plus(1)) bytes += log.entry(at).bytes;
  const RoundBuffer::Place place = table_.buffer.take(bytes);
  uint8_t* to = place.data;
  std::vector<EntryHeader> headers;
  for (Index at = first; at <= state.last; at = at.plus(1)) {
    const EntryRef& entry = log.entry(at);
    headers.push_back(
        decode_entry_header({entry.data, kEntryHeaderBytes}, state.spec.group).value());
    to = std::copy_n(entry.data, entry.bytes, to);
  }
  put_into_round(state.spec.uid, place, headers);
}

}  // namespace strandlog::store
