// Scanning and reading of segment files.
#include "store/segment/segment.h"

#include <algorithm>

namespace strandlog::store {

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
    : walk_(file, first_point_of(file.range)), on_damage_(on_damage) {
  bool is_empty = file.range.end.index < file.range.first;
  if (on_damage == OnDamage::kPass && !is_empty) index_.add(first_point_of(file.range));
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
  return on_damage_ == OnDamage::kEnd ? take_whole() : take_around_damage();
}

Result<void> SegmentScan::take_whole() {
  while (true) {
    ASSIGN(const auto entry, walk_.next());
    if (!entry) return {};
    TRY(walk_.check_body(*entry));
    add(*entry);
  }
}

Result<void> SegmentScan::take_around_damage() {
  while (true) {
    ASSIGN(const auto step, walk_.step());
    if (!step) return {};
    if (step.gap) index_.add_gap(step.gap->entries);
    if (step.entry) add(*step.entry);
  }
}

void SegmentScan::add(const SegmentWalk::Entry& entry) {
  const EntryHeader& h = entry.header;
  index_.add({h.index, h.base_offset, entry.position, h.append_time_ms});
  end_ = {h.index, h.term, h.next_offset(), h.chain, h.append_time_ms};
  end_position_ = entry.position + entry.whole.size();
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
  if (const auto* offset = std::get_if<Offset>(&wish.from); offset && wish.is_exact)
    walk_.skip_below(*offset, wish.max_bytes);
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
        if (wish_.takes_rot && result_.bytes == 0 && may_lose_body(entry->header.kind)) {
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
