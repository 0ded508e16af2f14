// Chunks of page-aligned memory, handed out front to back.
#include "store/memory/round_buffer.h"

#include <algorithm>
#include <utility>

namespace strandlog::store {

std::shared_ptr<Pages> ChunkPool::take(uint64_t bytes) {
  std::unique_ptr<Pages> chunk;
  if (bytes <= chunk_bytes_) {
    std::lock_guard lock(mutex_);
    if (!spare_.empty()) {
      chunk = std::move(spare_.back());
      spare_.pop_back();
    }
  }
  if (!chunk) chunk = Pages::lasting(std::max(bytes, chunk_bytes_));
  return {chunk.release(), [pool = weak_from_this()](Pages* pages) {
            std::unique_ptr<Pages> owned(pages);
            if (auto alive = pool.lock()) alive->give_back(std::move(owned));
          }};
}

void ChunkPool::give_back(std::unique_ptr<Pages> chunk) {
  if (chunk->size() != chunk_bytes_) return;
  std::lock_guard lock(mutex_);
  if (spare_.size() < max_spare_) spare_.push_back(std::move(chunk));
}

namespace {
constexpr size_t kSpareChunks = 16;
}

RoundBuffer::RoundBuffer(uint64_t chunk_bytes)
    : pool_(std::make_shared<ChunkPool>(chunk_bytes, kSpareChunks)),
      copies_(std::make_shared<ChunkPool>(kCopiedBytes, kSpareChunks)) {}

void RoundBuffer::close_piece() {
  last_end_ = nullptr;
  const uint64_t bytes = open_bytes(), padded = page_up(bytes);
  if (bytes == 0) return;
  std::shared_ptr<Pages> memory = chunks_.back().memory;
  uint8_t* begin = memory->data() + round_begin_;
  if (bytes <= kCopiedBytes) {
    memory = copies_->take(padded);
    begin = static_cast<uint8_t*>(std::memcpy(memory->data(), begin, bytes));
  } else {
    used_ = round_begin_ + padded;
  }
  std::memset(begin + bytes, 0, padded - bytes);
  closed_.emplace_back(std::move(memory), ByteView(begin, padded));
  round_closed_bytes_ += padded;
  round_begin_ = used_;
}

void RoundBuffer::skip_to_page() {
  close_piece();
  used_ = round_begin_ = page_up(used_);
}

void RoundBuffer::open_chunk(uint64_t bytes) {
  if (!chunks_.empty()) close_piece();
  chunks_.push_back({pool_->take(bytes), {}});
  bytes_ += chunks_.back().memory->size();
  used_ = 0;
  round_begin_ = 0;
  last_end_ = nullptr;
}

// A round's piece is contiguous, so it ends before such a place.
RoundBuffer::Place RoundBuffer::take_aside(uint64_t bytes) {
  close_piece();
  if (bytes >= kAlignedFrom) skip_to_page();
  if (chunks_.empty() || chunks_.back().memory->size() - used_ < bytes) open_chunk(bytes);
  uint8_t* data = chunks_.back().memory->data() + used_;
  round_begin_ = used_ += bytes;
  return {data, newest(), 0, false};
}

RoundBuffer::Place RoundBuffer::take(uint64_t bytes, bool aside) {
  if (aside) return take_aside(bytes);
  const bool outgrows_copy = round_begin_ % kPageBytes != 0 && open_bytes() + bytes > kCopiedBytes;
  if (bytes >= kAlignedFrom || outgrows_copy) skip_to_page();
  if (chunks_.empty() || chunks_.back().memory->size() - used_ < bytes) open_chunk(bytes);
  uint8_t* data = chunks_.back().memory->data() + used_;
  Place place{data, newest(), static_cast<uint32_t>(round_bytes()), data == last_end_};
  used_ += bytes;
  last_end_ = data + bytes;
  return place;
}

std::vector<Bytes> RoundBuffer::end_round() {
  if (!chunks_.empty()) close_piece();
  round_closed_bytes_ = 0;
  last_end_ = nullptr;
  return std::exchange(closed_, {});
}

Bytes RoundBuffer::slice(uint64_t chunk, const uint8_t* data, uint64_t bytes) const {
  CHECK(chunk >= first_ && chunk - first_ < chunks_.size());
  return Bytes(chunks_[chunk - first_].memory, ByteView(data, bytes));
}

Bytes RoundBuffer::keep_tail(std::vector<uint8_t> entries) {
  struct Tail {
    Tail(std::vector<uint8_t> all, std::shared_ptr<std::atomic<uint64_t>> sum)
        : entries(std::move(all)), total(std::move(sum)) {
      *total += entries.size();
    }
    ~Tail() { *total -= entries.size(); }
    Tail(const Tail&) = delete;
    Tail& operator=(const Tail&) = delete;
    std::vector<uint8_t> entries;
    std::shared_ptr<std::atomic<uint64_t>> total;
  };
  const auto tail = std::make_shared<const Tail>(std::move(entries), tail_bytes_);
  return {tail, tail->entries};
}

void RoundBuffer::drop_oldest() {
  CHECK(chunks_.size() > 1);
  bytes_ -= chunks_.front().memory->size();
  chunks_.pop_front();
  ++first_;
}

}  // namespace strandlog::store
