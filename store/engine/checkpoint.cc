// Taking a checkpoint.
#include "store/engine/checkpoint.h"

#include <utility>

#include "base/crc32c.h"
#include "base/log.h"
#include "base/mark.h"

namespace strandlog::store {

void Checkpoint::begin(RoundNumber shows, TailPlan tails, ReplicaTable& table,
                       SegmentFiler& filer) {
  CHECK(phase_ == Phase::kIdle);
  phase_ = Phase::kFiling;
  shows_ = shows;
  tails_ = tails;
  notes_ = table.notes;
  ++number_;
  next_ = Uid{};
  flushed_segments_ = busy_logs_ = 0;
  scan(table, filer);
}

void Checkpoint::scan(ReplicaTable& table, SegmentFiler& filer) {
  if (!next_) return;
  auto at = table.logs.lower_bound(*next_);
  for (size_t left = options_.checkpoint_step; left > 0 && at != table.logs.end(); --left, ++at) {
    preserve(at->second, filer);
  }
  next_ = at == table.logs.end() ? std::nullopt : std::optional(at->first);
}

void Checkpoint::take(ReplicaLog& log, SegmentFiler& filer) {
  log.checkpoint = number_;
  const Uid uid = log.state().spec.uid;
  if (log.unfiled_bytes() >= options_.short_tail_limit()) ++busy_logs_;
  Part& part = parts_[uid];
  part.last = log.state().last;
  part.filed = tails_.take(log, part.last);
  if (log.in_service() && log.filed_to() < part.filed) {
    to_file_[uid].state = log.state();
    filing_order_.emplace(log.entry(log.filed_to().plus(1)).chunk, uid);
  } else {
    capture({log.state(), {}}, log, filer);
  }
}

// Everything the image shows of this log, but for its tail, has been handed over just now, and
// nothing more: the ranges end where the tail begins.
void Checkpoint::capture(ImageReplica part, const ReplicaLog& log, const SegmentFiler& filer) {
  const Uid uid = log.state().spec.uid;
  part.segments = filer.ranges(log);
  Part& kept = parts_.at(uid);
  const Index first = kept.filed.plus(1);
  const bool has_tail = kept.filed == log.filed_to() && log.in_memory(first);
  kept.tail = has_tail ? log.copy_of(first, part.state.last) : std::vector<uint8_t>();
  kept.last_term = part.state.end().term;
  if (!filer.durable_through(uid, kept.filed)) {
    phase_ = Phase::kFiling;  // a cut can come when it was ready
    to_flush_.insert(uid);
    unflushed_.insert(uid);
  }
  keep(part);
}

void Checkpoint::keep(const ImageReplica& part) {
  Part& kept = parts_.at(part.state.spec.uid);
  kept.last = part.state.last;
  const bool whole = end_of_segments(part.state.start, part.segments).index ==
                     (kept.tail.empty() ? kept.last : kept.filed);
  CHECK(whole || part.state.fault);  // the journal before this image will be gone
  kept.encoded = encode_image_replica(part);
  kept.encoded.shrink_to_fit();
}

ImageReplica Checkpoint::reopen(Uid uid) {
  if (auto waiting = to_file_.extract(uid)) return std::move(waiting.mapped());
  return decode_image_replica(parts_.at(uid).encoded).value();
}

Result<void> Checkpoint::advance(ReplicaTable& table, SegmentFiler& filer) {
  if (phase_ != Phase::kFiling) return {};
  scan(table, filer);
  for (size_t left = options_.checkpoint_step; left > 0 && !to_file_.empty(); --left) {
    while (!to_file_.contains(filing_order_.begin()->second))
      filing_order_.erase(filing_order_.begin());
    const Uid uid = filing_order_.begin()->second;
    ImageReplica& part = to_file_.at(uid);
    ReplicaLog& log = *table.find(uid);
    if (log.in_service()) {
      ASSIGN(const bool is_filed, filer.file(log, parts_.at(uid).filed));
      if (!is_filed) return {};
    } else {
      part.state.fault = log.state().fault;
    }
    capture(reopen(uid), log, filer);
  }
  if (!next_ && to_file_.empty()) flush(filer);
  finish_if_done();
  return {};
}

void Checkpoint::flush(SegmentFiler& filer) {
  flushed_segments_ += unflushed_.size();
  if (unflushed_.size() > options_.single_flushes && options_.may_flush_all &&
      disk_.can_flush_all()) {
    mark<"store: a checkpoint flushes all segments at once">();
    return filer.flush_together(std::exchange(unflushed_, {}));
  }
  // A long queue of flushes would block the next submit().
  while (!unflushed_.empty() && to_flush_.size() - unflushed_.size() <= options_.single_flushes) {
    filer.flush(unflushed_.extract(unflushed_.begin()).value());
  }
  flushed_segments_ -= unflushed_.size();
}

void Checkpoint::on_cut(const ReplicaLog& log, const SegmentFiler& filer) {
  const ReplicaState& now = log.state();
  const Uid uid = now.spec.uid;
  if (last_of(uid) <= now.last) return;
  // What was written since the tail was taken is no longer part of it.
  Index& filed = parts_.at(uid).filed;
  filed = std::clamp(filed, log.filed_to(), now.last);
  const bool is_unfiled = log.filed_to() < filed;
  ImageReplica part = reopen(uid);
  part.state.last = now.last;
  part.state.next_offset = now.next_offset;
  part.state.chain = now.chain;
  part.state.last_append_time_ms = now.last_append_time_ms;
  part.state.terms = now.terms;
  part.state.bytes = now.bytes;
  part.state.configurations = now.configurations;
  part.state.producers = now.producers;
  if (is_unfiled) {
    parts_[uid].last = now.last;
    to_file_[uid] = std::move(part);
  } else {
    capture(std::move(part), log, filer);
  }
}

void Checkpoint::on_fault(Uid uid, const std::string& why) {
  if (!parts_.contains(uid) || to_file_.contains(uid)) return;  // advance() sees the fault
  ImageReplica part = reopen(uid);
  part.state.fault = why;
  keep(part);
}

void Checkpoint::on_dead(Uid uid) {
  if (!parts_.contains(uid)) return;
  // Its log is no longer worth filing; the round that ends its life comes after the image.
  ImageReplica part = reopen(uid);
  ReplicaState& s = part.state;
  part.segments.clear();
  parts_.at(uid).tail.clear();
  s.last = s.start.index;
  s.next_offset = s.start.offset;
  s.chain = s.start.chain;
  s.terms.clear();
  s.bytes = 0;
  keep(part);
  to_flush_.erase(uid);
  unflushed_.erase(uid);
  finish_if_done();
}

void Checkpoint::on_filed(Uid uid, const SegmentFiler& filer) {
  if (!to_flush_.contains(uid) || !filer.durable_through(uid, parts_.at(uid).filed)) return;
  to_flush_.erase(uid);
  unflushed_.erase(uid);
  finish_if_done();
}

void Checkpoint::finish_if_done() {
  if (phase_ != Phase::kFiling || next_ || !to_file_.empty() || !to_flush_.empty()) return;
  phase_ = Phase::kReady;
}

Checkpoint::Image Checkpoint::image() const {
  CHECK(phase_ == Phase::kReady);
  Image image;
  std::vector<ByteView> payloads;
  auto add = [&](ItemKind kind, Uid uid, ByteView payload) {
    Item item{.kind = kind, .uid = uid};
    item.position = static_cast<uint32_t>(image.bytes);
    item.bytes = static_cast<uint32_t>(payload.size());
    item.crc = holds_entries(kind) ? crc_of_headers(payload, false).value() : crc32c(payload);
    image.items.push_back(item);
    image.bytes += payload.size();
    payloads.push_back(payload);
  };
  Item begin{.kind = ItemKind::kImageBegin};
  begin.first = Index{shows_.value};
  begin.last = Index{parts_.size() + notes_.size()};
  image.items.push_back(begin);
  for (const auto& [uid, part] : parts_) {
    add(ItemKind::kImageReplica, uid, part.encoded);
    if (part.tail.empty()) continue;
    mark<"store: a checkpoint carries a short tail">();
    add(ItemKind::kImageTail, uid, part.tail);
    image.items.back().first = part.filed.plus(1);
    image.items.back().last = part.last;
    image.items.back().term = part.last_term;
  }
  std::vector<std::vector<uint8_t>> notes;
  for (const auto& [name, value] : notes_) {
    add(ItemKind::kImageNote, Uid{}, notes.emplace_back(encode_note(name, value)));
  }
  auto memory = std::make_shared<Pages>(image.bytes);
  uint8_t* at = memory->data();
  for (const auto& payload : payloads) {
    std::memcpy(at, payload.data(), payload.size());
    at += payload.size();
  }
  std::memset(at, 0, memory->size() - image.bytes);
  image.payload = Bytes(memory, ByteView(memory->data(), memory->size()));
  return image;
}

void Checkpoint::end() {
  image_bytes_ = 0;
  for (const auto& [uid, part] : parts_)
    image_bytes_ += kItemBytes + part.encoded.size() + part.tail.size();
  parts_.clear();
  filing_order_.clear();
  notes_.clear();
  phase_ = Phase::kIdle;
}

}  // namespace strandlog::store
