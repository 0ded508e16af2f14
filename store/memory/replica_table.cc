// Replicas and notes in memory.
#include "store/memory/replica_table.h"

namespace strandlog::store {

ReplicaLog& ReplicaTable::add(const ReplicaSpec& spec) {
  ReplicaState& state = states[spec.uid];
  state.spec = spec;
  ReplicaLog& log = logs.try_emplace(spec.uid, state).first->second;
  by_uid_.set(spec.uid, log);
  return log;
}

void ReplicaTable::erase(Uid uid) {
  by_uid_.erase(uid);
  logs.erase(uid);
  states.erase(uid);
}

void ReplicaTable::note_chunk(ReplicaLog& log, uint64_t chunk) {
  if (log.noted_chunk == chunk) return;
  log.noted_chunk = chunk;
  buffer.note_user(log.state().spec.uid);
}

RoundBuffer::Place ReplicaTable::add_run(ReplicaLog& log, ByteView run,
                                         const std::vector<EntryHeader>& headers, bool aside) {
  RoundBuffer::Place place = buffer.take(run.size(), aside);
  std::memcpy(place.data, run.data(), run.size());
  note_chunk(log, place.chunk);
  const uint8_t* at = place.data;
  for (const EntryHeader& header : headers) {
    log.add(header, at, place.chunk);
    at += kEntryHeaderBytes + header.body_bytes;
  }
  return place;
}

void ReplicaTable::set_fault(Uid uid, const std::string& why) {
  ReplicaLog* log = find(uid);
  if (!log) {
    ReplicaSpec unknown;
    unknown.uid = uid;
    log = &add(unknown);
  }
  if (!log->in_service()) return;
  log->state().fault = why;
}

}  // namespace strandlog::store
