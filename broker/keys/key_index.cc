#include "broker/keys/key_index.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr const char* kKeyHeadRow = "h";
constexpr size_t kPageBytesPerWrite = 1u << 20;
constexpr size_t kPagesPerErase = 1024;
constexpr size_t kMaxKeyLosses = 4096;
}  // namespace

KeyIndex::Draft::Draft(KeyIndex& index) : index_(index), id_(++index.head_.last_run_id) {
  index_.drafts_.insert(id_);
}

Result<bool> KeyIndex::Draft::store(PageWriter& writer, bool is_whole) {
  std::deque<Bytes>& pages = writer.pages();
  store::StateBatch batch;
  uint32_t count = 0;
  for (; count < pages.size() && batch.byte_count() < kPageBytesPerWrite; ++count)
    batch.put(KeyRows::row_key(id_, pages_ + count), pages[count]);
  if (pages_ + count == 0) return false;
  if (is_whole && count == pages.size()) {
    store::FieldWriter fences;
    for (const uint32_t hash : writer.fences()) fences.number(hash);
    batch.put(KeyRows::row_key(id_, KeyRows::kFencesRow), Bytes::take(fences.take()));
  }
  index_.head_.unused[id_] = pages_ + count;
  TRY(index_.apply(batch, index_.head_));
  pages_ += count;
  pages.erase(pages.begin(), pages.begin() + count);
  return !pages.empty();
}

std::optional<KeyRun> KeyIndex::Draft::take(const PageWriter& writer, Offset begin, Offset end,
                                            Offset misplaced_end) {
  CHECK(pages_ == writer.fences().size());
  if (pages_ == 0) return std::nullopt;
  index_.head_.unused.erase(id_);
  return KeyRun{id_,
                begin,
                begin,
                end,
                writer.bytes(),
                pages_,
                writer.newest_id_ms(),
                misplaced_end,
                std::make_shared<const std::vector<uint32_t>>(writer.fences())};
}

std::unique_ptr<KeyIndex> KeyIndex::load(store::StateStore& store, KeyRows rows) {
  const auto row = store.get(rows.machine, kKeyHeadRow);
  auto head = row.ok() && *row ? KeyHead::decode(row->value()) : std::nullopt;
  if (!head) return nullptr;
  for (KeyRun& run : head->runs) {
    const auto bytes = rows.read(run.id, KeyRows::kFencesRow);
    if (!bytes.ok() || bytes->size() != run.pages * sizeof(uint32_t)) return nullptr;
    store::FieldReader reader(*bytes);
    std::vector<uint32_t> fences(run.pages);
    for (uint32_t& hash : fences) hash = reader.number<uint32_t>();
    run.fences = std::make_shared<const std::vector<uint32_t>>(std::move(fences));
  }
  return std::make_unique<KeyIndex>(store, std::move(rows), std::move(*head));
}

void KeyIndex::cut(Offset from, Offset to) {
  for (KeyRun& run : head_.runs) {
    if (run.end <= from || run.begin >= to) continue;
    CHECK(run.begin >= from);
    run.begin = to;
    if (run.begin >= run.end) head_.unused[run.id] = run.pages;
  }
  std::erase_if(head_.runs, [](const KeyRun& run) { return run.begin >= run.end; });
}

void KeyIndex::insert(std::optional<KeyRun> run) {
  is_changed_ = true;
  if (!run) return;
  const auto place = std::ranges::lower_bound(head_.runs, run->end, {}, &KeyRun::begin);
  CHECK(place == head_.runs.begin() || std::prev(place)->end <= run->begin);
  const Offset begin = run->begin;
  head_.runs.insert(place, std::move(*run));
  if (begin < head_.begin) cut({}, head_.begin);  // the log start has passed it meanwhile
}

void KeyIndex::drop_below(Offset start) {
  CHECK(start > head_.begin);
  is_changed_ = true;
  cut({}, start);
  head_.begin = start;
  head_.end = std::max(head_.end, start);
  head_.stale_begin = std::max(head_.stale_begin, start);
  std::erase_if(head_.losses, [&](const wire::KeyLoss& loss) { return loss.end <= start; });
}

// A refresh that is under way starts over. Otherwise it could keep a value from one pass, and then
// drop the tombstone that a later pass has removed together with that value.
void KeyIndex::set_prefix(Index version, Offset end) {
  is_changed_ = true;
  head_.prefix_version = version;
  head_.stale_begin = head_.begin;
  head_.stale_end = std::min(end, head_.end);
}

void KeyIndex::extend(Offset end, std::optional<KeyRun> run, Index index, Term term) {
  head_.end = std::max(head_.end, end);
  head_.last_index = index;
  head_.last_term = term;
  insert(std::move(run));
}

void KeyIndex::refresh(Offset end, std::optional<KeyRun> run) {
  if (end > head_.stale_begin) cut(head_.stale_begin, end);
  head_.stale_begin = std::max(head_.stale_begin, end);
  insert(std::move(run));
}

void KeyIndex::replace(uint64_t first, uint64_t last, std::optional<KeyRun> run) {
  const auto from = std::ranges::find(head_.runs, first, &KeyRun::id);
  const auto to = std::ranges::find(from, head_.runs.end(), last, &KeyRun::id);
  CHECK(to != head_.runs.end());
  if (run) run->begin = from->begin;  // it may have risen during the merge
  cut(from->begin, to->end);
  insert(std::move(run));
}

void KeyIndex::add_loss(const wire::KeyLoss& loss) {
  auto& losses = head_.losses;
  const auto place = std::ranges::lower_bound(losses, loss.end, {}, &wire::KeyLoss::end);
  if (loss.end <= head_.begin || (place != losses.end() && place->end == loss.end)) return;
  is_changed_ = true;
  losses.insert(place, loss);
  if (losses.size() <= kMaxKeyLosses) return;
  losses[1].begin = losses[0].begin;
  losses.erase(losses.begin());
}

bool KeyIndex::needs_save() const {
  return is_changed_ || std::ranges::any_of(head_.unused, [this](const auto& run) {
           return !drafts_.contains(run.first);
         });
}

Result<void> KeyIndex::save() {
  KeyHead head = head_;
  store::StateBatch batch;
  for (auto run = head.unused.begin();
       run != head.unused.end() && batch.changes().size() < kPagesPerErase;) {
    auto& [id, pages] = *run;
    if (drafts_.contains(id)) {
      ++run;
      continue;
    }
    while (pages > 0 && batch.changes().size() < kPagesPerErase)
      batch.erase(KeyRows::row_key(id, --pages));
    if (pages > 0) break;
    batch.erase(KeyRows::row_key(id, KeyRows::kFencesRow));
    run = head.unused.erase(run);
  }
  TRY(apply(batch, head));
  head_.unused = std::move(head.unused);
  return {};
}

Result<void> KeyIndex::apply(store::StateBatch& batch, const KeyHead& head) {
  batch.put(kKeyHeadRow, head.encode());
  ASSIGN(const Index writes, store_.applied(rows_.machine));
  TRY(store_.apply(rows_.machine, writes.plus(1), batch));
  is_changed_ = false;
  return {};
}

}  // namespace strandlog::broker
