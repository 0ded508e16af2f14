// Walking through a segment file.
#include "store/segment/segment_walk.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/crc32c.h"
#include "base/endian.h"
#include "base/mutant.h"
#include "store/terms.h"

namespace strandlog::store {
namespace {

// No file is longer; sums below it do not wrap.
constexpr uint64_t kMaxEnd = uint64_t{1} << 62;
// It takes a header, or a few entries without records.
constexpr uint64_t kProbeBytes = 512;

}  // namespace

SegmentFile segment_file(const ReplicaLog& log, const SegmentRange& range) {
  const ReplicaSpec& spec = log.state().spec;
  const Terms terms = terms_between(log.state().terms, range.first, range.end.index);
  return {segment_file_path(spec.uid, {range.first, range.term}),
          spec.uid,
          spec.group,
          range,
          {terms.begin(), terms.end()}};
}

SegmentPoint first_point_of(const SegmentRange& range) {
  return {range.first, range.base_offset, kSegmentHeaderBytes};
}

SegmentWalk::SegmentWalk(SegmentFile file, const SegmentPoint& from, uint64_t window_bytes)
    : file_(std::move(file)),
      window_bytes_(window_bytes),
      position_(from.position),
      next_index_(from.index) {
  // A range may lie; what comes after its last entry is a number all the same.
  Index& last = file_.range.end.index;
  last = std::min(last, Index{UINT64_MAX - 1});
}

void SegmentWalk::skip_below(Offset offset, uint64_t bytes) {
  target_ = {offset, std::min(bytes, kSegmentReadBytes)};
  window_bytes_ = kProbeBytes;
}

Error SegmentWalk::damaged(const std::string& what) const {
  return {Code::kCorruption, file_.path + " at " + std::to_string(position_) + ", entry " +
                                 std::to_string(next_index_.value) + ": " + what};
}

std::optional<ByteRange> SegmentWalk::wanted() const {
  if (finished()) return std::nullopt;
  if (target_) return ByteRange{position_, std::max(window_bytes_, needed_)};
  uint64_t begin = page_down(position_);
  uint64_t end = std::max(begin + window_bytes_, page_up(position_ + needed_));
  // Even where the file should have ended, ask for the page: the answer says what is wrong.
  end = std::min(end, std::max(page_up(file_.range.end_position), begin + kPageBytes));
  return ByteRange{begin, end - begin};
}

void SegmentWalk::feed(uint64_t position, ByteView window) {
  auto asked = wanted();
  file_ended_ = asked && position + window.size() < asked->position + asked->bytes;
  window_begin_ = position;
  window_ = window;
  // Unless next() skips an entry, they are small, and probes would take too many reads.
  if (target_) window_bytes_ = std::min(4 * window_bytes_, SegmentIndex::kDistance);
}

Result<std::optional<SegmentWalk::Entry>> SegmentWalk::needs(uint64_t bytes) {
  if (file_ended_) {
    return damaged("the file ends at " + std::to_string(window_begin_ + window_.size()) +
                   ", entries up to " + std::to_string(file_.range.end_position) +
                   " should be in it");
  }
  needed_ = bytes;
  return std::optional<Entry>{};
}

// The rest of a page behind a piece is zero, and never a whole page.
Result<void> SegmentWalk::skip_padding(ByteView rest) {
  uint64_t padding = page_up(position_) - position_;
  if (padding == 0) return damaged("zeroes where an entry should begin");
  rest = rest.first(std::min<size_t>(rest.size(), padding));
  // The first is zero, which brought us here, and each is like the one before it.
  if (std::memcmp(rest.data(), rest.data() + 1, rest.size() - 1) != 0) {
    return damaged("neither an entry nor padding");
  }
  position_ += padding;
  return {};
}

bool SegmentWalk::has_its_term(const EntryHeader& h) const {
  return term_of(file_.terms, h.index).value_or(h.term) == h.term;
}

Result<void> SegmentWalk::check_follows(const EntryHeader& h) const {
  if (h.index != next_index_) {
    return damaged("the header there is that of entry " + std::to_string(h.index.value));
  }
  if (!has_its_term(h))
    return damaged("an entry of term " + std::to_string(h.term.value) + " is there");
  if (!before_) return {};
  if (h.term < before_->term) {
    return damaged("term " + std::to_string(h.term.value) + " after term " +
                   std::to_string(before_->term.value));
  }
  if (h.base_offset != before_->next_offset) {
    return damaged("offset " + std::to_string(h.base_offset.value) + ", expected " +
                   std::to_string(before_->next_offset.value));
  }
  if (h.chain != chain_after(before_->chain, h)) return damaged("it does not continue the chain");
  return {};
}

Result<void> SegmentWalk::check_end() const {
  const SegmentRange& range = file_.range;
  if (!finished()) return {};
  if (before_->chain != range.end.chain || position_ != range.end_position) {
    return damaged("the entries end at " + std::to_string(position_) +
                   " and differ from those recorded to end at " +
                   std::to_string(range.end_position));
  }
  return {};
}

Result<void> SegmentWalk::pass(const EntryHeader& h) {
  before_ = {h.index, h.term, h.next_offset(), h.chain, h.append_time_ms};
  position_ += kEntryHeaderBytes + h.body_bytes;
  next_index_ = next_index_.plus(1);
  needed_ = 0;
  return check_end();
}

Result<std::optional<SegmentWalk::Entry>> SegmentWalk::next() {
  while (!finished()) {
    if (position_ >= file_.range.end_position || file_.range.end_position > kMaxEnd) {
      return damaged("it lies after " + std::to_string(file_.range.end_position) +
                     ", where the entries should end");
    }
    if (position_ < window_begin_ || position_ >= window_begin_ + window_.size()) return needs(1);
    size_t at = static_cast<size_t>(position_ - window_begin_);
    ByteView rest = window_.subspan(at);
    if (rest[0] == 0) {  // no entry begins so
      TRY(skip_padding(rest));
      continue;
    }
    if (position_ + kEntryHeaderBytes > file_.range.end_position) {
      return damaged("no entry has room before " + std::to_string(file_.range.end_position) +
                     ", where the entries should end");
    }
    if (rest.size() < kEntryHeaderBytes) return needs(kEntryHeaderBytes);
    auto decoded = decode_entry_header(rest, file_.group);
    if (!decoded.ok()) return damaged(decoded.error().text);
    const EntryHeader& h = *decoded;
    uint64_t bytes = kEntryHeaderBytes + h.body_bytes;
    TRY(check_follows(h));
    if (position_ + bytes > file_.range.end_position) {
      return damaged("it reaches beyond " + std::to_string(file_.range.end_position) +
                     ", where the entries should end");
    }
    if (rest.size() < bytes && target_ && h.next_offset() <= target_->offset) {
      if (bytes > kProbeBytes) window_bytes_ = kProbeBytes;
      TRY(pass(h));
      continue;
    }
    if (rest.size() < bytes && target_) window_bytes_ = target_->bytes;
    if (rest.size() < bytes) return needs(bytes);
    Entry entry{h, position_, rest.first(bytes)};
    TRY(pass(h));
    return std::optional<Entry>(entry);
  }
  return std::optional<Entry>{};
}

Result<SegmentWalk::Step> SegmentWalk::step() {
  if (!passing_) {
    auto entry = next();
    if (entry.ok()) return Step{*entry, {}};
    if (finished()) return entry.error();
    passing_ = Gap{{}, position_, entry.error()};
  }
  const auto passed = pass_damage();
  if (!passed) return Step{};
  passing_->entries = *passed;
  return Step{{}, std::exchange(passing_, std::nullopt)};
}

// Byte by byte: where an entry ends is in its header, and that may be what is damaged. None while
// the window has no header that is whole.
std::optional<DamagedEntries> SegmentWalk::pass_damage() {
  const SegmentRange& range = file_.range;
  const Index first = next_index_;
  const uint64_t end = std::min(window_begin_ + window_.size(), range.end_position);
  const bool is_possible = range.end_position <= kMaxEnd;  // else next() takes no entry at all
  for (uint64_t at = position_; is_possible && at + kEntryHeaderBytes <= end; ++at) {
    ByteView rest = window_.subspan(static_cast<size_t>(at - window_begin_));
    if (load_le<uint16_t>(rest.data()) != EntryHeader::kMagic) continue;
    auto header = decode_entry_header(rest, file_.group);
    if (!header.ok() || !may_come_next(*header)) continue;
    const uint64_t room = (file_ended_ ? end : range.end_position) - at - kEntryHeaderBytes;
    if (header->body_bytes > room) continue;
    if (header->index != next_index_) before_.reset();
    position_ = at;
    next_index_ = header->index;
    return DamagedEntries{first, next_index_, header->base_offset};
  }
  needed_ = 0;
  if (file_ended_ || !is_possible || end == range.end_position) {
    next_index_ = range.end.index.plus(1);
    return DamagedEntries{first, next_index_, range.end.next_offset};
  }
  position_ = std::max(position_, end - kEntryHeaderBytes);
  return std::nullopt;
}

bool SegmentWalk::may_come_next(const EntryHeader& h) const {
  if (h.index == next_index_) return check_follows(h).ok();
  return h.index > next_index_ && h.index <= file_.range.end.index && has_its_term(h);
}

Result<void> SegmentWalk::check_body(const Entry& entry) const {
  uint32_t actual = crc32c(entry.whole.subspan(kEntryHeaderBytes));
  if (actual == entry.header.body_crc || is_mutant(Mutant::kReadsUnverified)) return {};
  return Error{Code::kCorruption, file_.path + " at " + std::to_string(entry.position) +
                                      ", entry " + std::to_string(entry.header.index.value) +
                                      ": body CRC " + std::to_string(entry.header.body_crc) +
                                      ", computed " + std::to_string(actual)};
}

}  // namespace strandlog::store
