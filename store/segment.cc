// Walking, scanning and reading of segment files.
#include "store/segment.h"

#include <algorithm>
#include <cstring>

#include "base/crc32c.h"
#include "base/endian.h"
#include "base/mutant.h"

namespace strandlog::store {
namespace {

// No file is longer; sums below it do not wrap.
constexpr uint64_t kMaxEnd = uint64_t{1} << 62;

constexpr uint64_t page_down(uint64_t position) { return position & ~(kPageBytes - 1); }

SegmentPoint first_point(const SegmentRange& range) {
  return {range.first, range.base_offset, kSegmentHeaderBytes};
}

}  // namespace

// ----------------------------------------------------------------------------------------- walk

SegmentWalk::SegmentWalk(SegmentFile file, const SegmentPoint& from, uint64_t window_bytes)
    : file_(std::move(file)),
      window_bytes_(window_bytes),
      position_(from.position),
      next_index_(from.index) {
  // A range may lie; what comes after its last entry is a number all the same.
  Index& last = file_.range.end.index;
  last = std::min(last, Index{UINT64_MAX - 1});
}

Error SegmentWalk::damaged(const std::string& what) const {
  return {Code::kCorruption, file_.path + " at " + std::to_string(position_) + ", entry " +
                                 std::to_string(next_index_.value) + ": " + what};
}

std::optional<ByteRange> SegmentWalk::wanted() const {
  if (finished()) return std::nullopt;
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
  const auto after = std::upper_bound(file_.terms.begin(), file_.terms.end(), h.index,
                                      [](Index i, const TermStart& t) { return i < t.first; });
  return after == file_.terms.begin() || std::prev(after)->term == h.term;
}

Result<void> SegmentWalk::check_follows(const EntryHeader& h) const {
  if (h.index != next_index_) {
    return damaged("the header there says entry " + std::to_string(h.index.value));
  }
  if (!has_its_term(h)) return damaged("one of term " + std::to_string(h.term.value) + " is there");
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
                   " and are others than those recorded to end at " +
                   std::to_string(range.end_position));
  }
  return {};
}

Result<std::optional<SegmentWalk::Entry>> SegmentWalk::next() {
  while (!finished()) {
    if (position_ >= file_.range.end_position || file_.range.end_position > kMaxEnd) {
      return damaged("it lies behind " + std::to_string(file_.range.end_position) +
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
    if (rest.size() < bytes) return needs(bytes);
    Entry entry{h, position_, rest.first(bytes)};
    before_ = {h.index, h.term, h.next_offset(), h.chain, h.append_time_ms};
    position_ += bytes;
    next_index_ = next_index_.plus(1);
    needed_ = 0;
    TRY(check_end());
    return std::optional<Entry>(entry);
  }
  return std::optional<Entry>{};
}

// Where an entry ends is in its header, and that may be what is damaged.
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

// --------------------------------------------------------------------------------------- header

SegmentHeader header_of(const ReplicaSpec& spec, const SegmentName& name, Offset base_offset,
                        uint64_t chain_before) {
  return {.uid = spec.uid,
          .group = spec.group,
          .topic_name = spec.topic_name.substr(0, kMaxTopicName),
          .partition = spec.partition,
          .first = name.first,
          .term = name.term,
          .base_offset = base_offset,
          .chain_before = chain_before};
}

Result<SegmentHeader> check_segment_header(const SegmentFile& file, ByteView page) {
  auto header = decode_segment_header(page);
  if (!header.ok()) {
    return Error{header.error().code, file.path + " at 0, entry " +
                                          std::to_string(file.range.first.value) + ": " +
                                          header.error().text};
  }
  if (header->uid != file.uid || header->group != file.group || header->first != file.range.first ||
      header->term != file.range.term || header->base_offset != file.range.base_offset) {
    return Error{Code::kWrongIdentity,
                 file.path + ": its header names replica " + std::to_string(header->uid.value) +
                     " of group " + header->group.text() + ", entry " +
                     std::to_string(header->first.value) + " of term " +
                     std::to_string(header->term.value) + ", not the ones recorded"};
  }
  return header;
}

// ----------------------------------------------------------------------------------------- scan

SegmentScan::SegmentScan(SegmentFile file, OnDamage on_damage)
    : walk_(file, first_point(file.range)), on_damage_(on_damage) {
  bool is_empty = file.range.end.index < file.range.first;
  if (on_damage == OnDamage::kPass && !is_empty) index_.add(first_point(file.range));
}

std::optional<ByteRange> SegmentScan::wanted() const {
  if (!header_seen_) {
    uint64_t end = std::max(page_up(walk_.file().range.end_position), kSegmentHeaderBytes);
    return ByteRange{0, std::min(end, kSegmentHeaderBytes + kSegmentReadBytes)};
  }
  return walk_.wanted();
}

Result<void> SegmentScan::take_header(ByteView page) {
  ASSIGN(const SegmentHeader header, check_segment_header(walk_.file(), page));
  if (header.chain_before == 0 && header.first > Index{1}) return {};  // written anew without it
  Index before = header.first.value > 0 ? header.first.previous() : Index{0};
  walk_.continue_from({before, Term{0}, header.base_offset, header.chain_before, 0});
  return {};
}

Result<void> SegmentScan::take(ByteView window) {
  uint64_t position = wanted() ? wanted()->position : 0;
  if (!header_seen_) {
    auto header = take_header(window);
    bool may_pass = on_damage_ == OnDamage::kPass && window.size() >= kSegmentHeaderBytes;
    if (!header.ok() && (!may_pass || header.error().code != Code::kCorruption)) return header;
    header_seen_ = true;
    window = window.subspan(kSegmentHeaderBytes);
    position = kSegmentHeaderBytes;
  }
  walk_.feed(position, window);
  while (true) {
    if (in_gap_ && !pass_gap()) return {};
    auto next = walk_.next();
    in_gap_ = !next.ok() && on_damage_ == OnDamage::kPass && walk_.wanted();
    if (in_gap_) continue;
    ASSIGN(auto entry, std::move(next));
    if (!entry) return {};
    if (on_damage_ == OnDamage::kEnd) TRY(walk_.check_body(*entry));
    const EntryHeader& h = entry->header;
    index_.add({h.index, h.base_offset, entry->position, h.append_time_ms});
    end_ = {h.index, h.term, h.next_offset(), h.chain, h.append_time_ms};
    end_position_ = entry->position + entry->whole.size();
  }
}

bool SegmentScan::pass_gap() {
  auto gap = walk_.pass_damage();
  if (gap) index_.add_gap(*gap);
  return gap.has_value();
}

Result<SegmentIndex> scan_segment(Disk& disk, const SegmentFile& file,
                                  SegmentScan::OnDamage on_damage) {
  ASSIGN(FileHandle handle, disk.open(file.path, OpenMode::kRead));
  SegmentScan scan(file, on_damage);
  Result<void> result;
  std::vector<uint8_t> window;
  while (auto range = scan.wanted()) {
    window.resize(range->bytes);
    auto got = disk.read(handle, range->position, window);
    result = got.ok() ? scan.take(ByteView(window).first(*got)) : Result<void>(got.error());
    if (!result.ok()) break;
  }
  disk.close(handle);
  if (!result.ok()) return result.error();
  return scan.index();
}

// --------------------------------------------------------------------------------------- reader

namespace {

const SegmentPoint& start_of(const SegmentIndex& index, const SegmentReader::Wish& wish) {
  const SegmentPoint& wanted = index.find(wish.from);
  const SegmentPoint& least = index.find(wish.least);
  return wanted.index < least.index ? least : wanted;
}

// Enough for the way from the point to the wanted entry and for what is wanted of it.
uint64_t window_for(uint64_t max_bytes) {
  uint64_t way = SegmentIndex::kDistance + kPageBytes;
  return max_bytes >= kSegmentReadBytes ? kSegmentReadBytes
                                        : std::min(page_up(way + max_bytes), kSegmentReadBytes);
}

}  // namespace

SegmentReader::SegmentReader(const SegmentFile& file, const SegmentIndex& index, const Wish& wish)
    : wish_(wish), walk_(file, start_of(index, wish), window_for(wish.max_bytes)) {
  result_.first = Index{1};
}

ReadResult SegmentReader::result() && {
  join_pieces(result_.pieces, kMaxReadPieces);
  return std::move(result_);
}

std::optional<ByteRange> SegmentReader::wanted() const {
  if (done_) return std::nullopt;
  return walk_.wanted();
}

bool SegmentReader::wants(const EntryHeader& h) const {
  if (auto* index = std::get_if<Index>(&wish_.from)) return h.index >= *index;
  if (result_.bytes > 0) return true;
  if (auto* offset = std::get_if<Offset>(&wish_.from)) return h.next_offset() > *offset;
  return h.append_time_ms >= std::get<AppendedAt>(wish_.from).ms && h.index >= wish_.least;
}

void SegmentReader::keep(const Bytes& window, const SegmentWalk::Entry& entry) {
  if (result_.bytes == 0) result_.first = entry.header.index;
  result_.last = entry.header.index;
  result_.bytes += entry.whole.size();
  size_t begin = static_cast<size_t>(entry.whole.data() - window.data());
  if (piece_open_) {
    Bytes& piece = result_.pieces.back();
    size_t piece_begin = static_cast<size_t>(piece.data() - window.data());
    if (piece_begin + piece.size() == begin) {
      piece = window.slice(piece_begin, piece.size() + entry.whole.size());
      return;
    }
  }
  result_.pieces.push_back(window.slice(begin, entry.whole.size()));
  piece_open_ = true;
}

Result<void> SegmentReader::take(const Bytes& window) {
  auto range = wanted();
  CHECK(range.has_value());
  piece_open_ = false;
  walk_.feed(range->position, window);
  // What is whole before the damage is served: a read that begins there tells of it.
  auto ends_with = [this](const Error& damage) -> Result<void> {
    if (result_.bytes == 0) return damage;
    done_ = true;
    return {};
  };
  while (!done_) {
    auto next = walk_.next();
    if (!next.ok()) return ends_with(next.error());
    const auto& entry = *next;
    if (!entry) {
      done_ = result_.bytes > 0 && result_.bytes >= wish_.max_bytes / 2;
      return {};
    }
    if (entry->header.index > wish_.last) {
      done_ = true;
    } else if (wants(entry->header)) {
      done_ = result_.bytes > 0 && result_.bytes + entry->whole.size() > wish_.max_bytes;
      if (done_) return {};
      if (auto body = walk_.check_body(*entry); !body.ok()) {
        if (wish_.takes_rot && result_.bytes == 0 && entry->header.kind == EntryKind::kData) {
          keep(window, *entry);
          done_ = result_.is_rotten = true;
          return {};
        }
        const EntryHeader& h = entry->header;
        damaged_body_ = {h.index, h.index.plus(1), h.next_offset()};
        return ends_with(body.error());
      }
      keep(window, *entry);
    }
  }
  return {};
}

}  // namespace strandlog::store
