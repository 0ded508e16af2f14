#include "store/engine/progress_recorder.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "store/journal/side_file.h"

namespace strandlog::store {
namespace {

constexpr uint64_t kEndTicket = ProgressRecorder::kTicket + 1;
constexpr uint64_t kCopyTicket = ProgressRecorder::kTicket + 2;
constexpr uint64_t kLeastGrowth = 256U << 10;  // of the copy, between two rewrites

}  // namespace

void ProgressRecorder::on_replica(Uid uid, RoundNumber round) {
  if (is_enabled_) changed_.insert(uid);
  has_news_ = true;
  changed_in_ = round;
}

void ProgressRecorder::on_note(RoundNumber round) {
  has_news_ = has_new_notes_ = true;
  changed_in_ = round;
}

void ProgressRecorder::on_entries(const ReplicaState& state) {
  if (!state.spec.topic.is_nil()) return;
  catalogs_.try_emplace(state.spec.uid);
  has_news_ = true;
}

// An entry that a segment has needs no further copy.
void ProgressRecorder::add_catalog_entries(const ReplicaLog& log, MetadataFrame& frame) {
  const ReplicaState& state = log.state();
  LogEnd& copied = catalogs_[state.spec.uid];
  if (log.term_at(copied.last) != copied.term) copied = {};
  const Index first = std::max(copied.last, log.filed_to()).plus(1);
  if (first > state.durable || !log.in_memory(first)) return;
  frame.add_catalog_entries(log.copy_of(first, state.durable));
  copied = {log.term_at(state.durable).value_or(Term{}), state.durable};
}

ProgressRecorder::Write ProgressRecorder::next_frame(RoundNumber durable) {
  if (changed_in_ > durable || durable <= copied_) return {};
  if (bytes_ >= rewrite_at_) bytes_ = 0;
  if (bytes_ == 0) {
    catalogs_.clear();
    for (const auto& [uid, state] : table_.states) {
      changed_.insert(changed_.end(), uid);
      on_entries(state);
    }
  }
  MetadataFrame frame;
  for (const Uid uid : std::exchange(changed_, {})) {
    const ReplicaLog* log = table_.find(uid);
    if (log == nullptr || log->state().life == Life::kDead) {
      frame.add_dead(uid);
    } else {
      frame.add_replica(log->state());
    }
  }
  if (std::exchange(has_new_notes_, false) || bytes_ == 0) {
    for (const auto& [name, value] : table_.notes) frame.add_note(name, value);
  }
  std::erase_if(catalogs_, [this](const auto& one) {
    const ReplicaLog* log = table_.find(one.first);
    return log == nullptr || !log->in_service();
  });
  for (const auto& [uid, copied] : catalogs_) add_catalog_entries(*table_.find(uid), frame);
  has_news_ = false;
  if (frame.empty()) return {};
  copied_ = durable;
  Write write{bytes_, frame.encode(store_, durable)};
  if (bytes_ == 0) rewrite_at_ = 2 * write.frame.size() + kLeastGrowth;
  bytes_ += write.frame.size();
  return write;
}

// Both files may be stale, so they are not worth a flush. They bypass the page cache.
void ProgressRecorder::submit(const char* path, uint64_t ticket, Write write) {
  DiskOp op;
  op.lane = DiskOp::Lane::kBackground;
  op.ticket = ticket;
  op.file = open_[ticket] = disk_.open_later(path, OpenMode::kWriteDirect);
  op.position = write.position;
  op.pieces = {std::move(write.frame)};
  disk_.submit(std::move(op));
}

void ProgressRecorder::record(EndRecord end) {
  recorded_ = end.head.fixed.number;
  if (Write write = next_frame(recorded_); !write.frame.empty())
    submit(kMetadataCopyFile, kCopyTicket, std::move(write));
  submit(kEndRecordFile, kEndTicket, {0, encode_end_record(store_, std::move(end))});
}

void ProgressRecorder::on_done(const DiskDone& done) {
  const auto file = open_.extract(done.ticket);
  if (!file) return;
  disk_.close(file.mapped());
  if (done.result.ok()) {
    failing_.erase(done.ticket);
    return;
  }
  if (failing_.insert(done.ticket).second)
    LOG(kWarn, "cannot write a file beside the journal", kv("why", done.result.error().text));
  recorded_ = {};
  if (done.ticket != kCopyTicket) return;
  copied_ = {};
  bytes_ = 0;
}

Result<void> ProgressRecorder::record_now(EndRecord end) {
  Result<void> copied;
  if (const Write write = next_frame(end.head.fixed.number); !write.frame.empty())
    copied = write_side_file(disk_, kMetadataCopyFile, write.position, write.frame);
  if (!copied.ok()) bytes_ = 0;
  end.metadata_bytes = bytes_;
  recorded_ = end.head.fixed.number;
  TRY(write_side_file(disk_, kEndRecordFile, 0, encode_end_record(store_, std::move(end))));
  return copied;
}

}  // namespace strandlog::store
