// Journal: overwriting what recycled files still hold of deleted records.
#include <algorithm>
#include <cstring>
#include <utility>

#include "store/journal/journal.h"

namespace strandlog::store {

void Journal::begin_erasure() {
  erasure_sequence_ = next_sequence_;
  for (const auto& file : files_) {
    file->stale_from = 0;
    file->stale_to = std::min(file->used_to, file->bytes);
  }
  if (erasing_) erasing_->end = 0;
}

Journal::Erasure Journal::erase(uint64_t bytes) {
  if (erasing_) return Erasure::kRunning;
  const auto is_stale = [](const auto& file) { return file->is_stale() && !file->is_deleted; };
  const auto next = std::ranges::find_if(files_, [&](const auto& file) {
    return is_stale(file) && !file->in_use && file.get() != active_;
  });
  if (next == files_.end())
    return std::ranges::any_of(files_, is_stale) ? Erasure::kNeedsImages : Erasure::kDone;
  // No group commit may have to wait for this file.
  if (unused_files() < 2) return Erasure::kNeedsImages;
  File& file = **next;
  // The header goes first and alone. A start then ignores the file, instead of finding holes in it.
  const uint64_t from = file.stale_from;
  if (from == 0) {
    // It may have been active since. With those bytes gone too, later erasures can skip the file.
    file.stale_to = std::min(file.used_to, file.bytes);
    file.is_erased_whole = true;
  }
  const uint64_t end =
      from == 0 ? kJournalHeaderBytes : std::min(from + page_up(bytes), page_up(file.stale_to));
  const auto zeroes = std::make_shared<Pages>(end - from);
  std::memset(zeroes->data(), 0, zeroes->size());
  DiskOp write;
  write.lane = DiskOp::Lane::kBackground;
  write.ticket = kTicket | next_ticket_++;
  write.file = file.handle;
  write.position = from;
  write.pieces.emplace_back(zeroes, zeroes->view());
  write.flush_after = true;
  erasing_ = {&file, write.ticket, end};
  disk_.submit(std::move(write));
  return Erasure::kRunning;
}

Result<void> Journal::on_erased(const DiskDone& done) {
  const Erasing erased = std::exchange(erasing_, std::nullopt).value_or(Erasing{});
  if (!done.result.ok()) return done.result.error();
  erased.file->stale_from = erased.end;
  if (erased.file->is_erased_whole && !erased.file->is_stale()) erased.file->used_to = 0;
  return {};
}

}  // namespace strandlog::store
