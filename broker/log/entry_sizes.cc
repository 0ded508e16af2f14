#include "broker/log/entry_sizes.h"

#include <array>
#include <deque>

#include "broker/replication/entry_runs.h"
#include "store/codec.h"

namespace strandlog::broker {
namespace {

// Rows: store/format.md, "State".
constexpr std::string_view kSizesMachine = "sizes";
constexpr size_t kSizesPrefixBytes = 24;
constexpr size_t kSizesPerRow = 256;
constexpr size_t kSizesScanBytes = 2048;
constexpr size_t kMaxUnsavedSizesBytes = 4u << 20;
constexpr int64_t kPruneSizesMs = 30'000;

std::string big_endian_text(uint64_t value) {
  std::array<uint8_t, 8> bytes{};
  store_be(bytes.data(), value);
  return std::string(text_of(bytes));
}

std::string sizes_prefix(Uid uid, const GroupId& source) {
  return big_endian_text(uid.value) + std::string(text_of(source.bytes));
}

}  // namespace

Offset EntrySizes::Row::end() const {
  Offset end = begin;
  for (const Entry& entry : entries) end = end.plus(entry.offsets);
  return end;
}

uint64_t EntrySizes::Row::log_bytes() const {
  uint64_t bytes = 0;
  for (const Entry& entry : entries) bytes += entry.bytes;
  return bytes;
}

Bytes EntrySizes::Row::encode() const {
  store::FieldWriter writer;
  writer.varint(first.value).varint(begin.value);
  for (const Entry& entry : entries) writer.varint(entry.bytes).varint(entry.offsets);
  return Bytes::take(writer.take());
}

std::optional<EntrySizes::Row> EntrySizes::Row::decode(ByteView bytes) {
  store::FieldReader reader(bytes);
  Row row{Index{reader.varint()}, Offset{reader.varint()}, {}};
  while (reader.ok() && !reader.finished())
    row.entries.push_back({reader.varint(), reader.varint()});
  return reader.ok() ? std::optional(std::move(row)) : std::nullopt;
}

void EntrySizes::keep(Uid uid, std::optional<Offset> from) {
  if (!from) {
    logs_.erase(uid);
    unneeded_.insert(uid);
    return;
  }
  const auto [log, is_new] = logs_.try_emplace(uid);
  log->second.kept_from = *from;
  if (is_new) grown_.insert(uid);
}

void EntrySizes::add(const std::string& prefix, const EntryHeader& header, Row& row,
                     store::StateBatch& batch) {
  if (row.next() != header.index || row.entries.size() == kSizesPerRow) close(prefix, row, batch);
  if (row.entries.empty()) row = {header.index, header.base_offset, {}};
  row.entries.push_back({kEntryHeaderBytes + header.body_bytes, header.record_count});
}

void EntrySizes::close(const std::string& prefix, Row& row, store::StateBatch& batch) {
  if (!row.entries.empty() && batch.byte_count() < kMaxUnsavedSizesBytes)
    batch.put(prefix + big_endian_text(row.next().value), row.encode());
  row.entries.clear();
}

void EntrySizes::close_open_row(Uid uid, Log& log) {
  if (const Replica* replica = context_.replicas.find(uid))
    close(sizes_prefix(uid, replica->spec.group), log.open, unsaved_);
}

void EntrySizes::follow(const Replica& replica, Log& log) {
  const Uid uid = replica.spec.uid;
  const uint64_t first = std::max(log.followed_to, replica.stored->start.index).value + 1;
  if (first > replica.commit.value) return;
  uint64_t in_memory = replica.commit.value + 1;
  for (uint64_t low = first; low < in_memory;) {
    const uint64_t middle = low + (in_memory - low) / 2;
    if (context_.store.is_in_memory(uid, Index{middle})) {
      in_memory = middle;
    } else {
      low = middle + 1;
    }
  }
  log.followed_to = replica.commit;
  const std::string prefix = sizes_prefix(uid, replica.spec.group);
  store::ReadResult result;
  for (Index next{in_memory}; next <= replica.commit && context_.store.is_in_memory(uid, next);
       next = result.last.plus(1)) {
    const auto is_read = context_.store.read({uid, next, replica.commit}, 0, result);
    if (!is_read.ok() || !*is_read || result.last < next) return;
    for_each_entry(result.pieces, replica.spec.group, [&](const EntryView& entry) {
      add(prefix, entry.header, log.open, unsaved_);
      return true;
    });
  }
}

bool EntrySizes::add_object(Uid uid, const GroupId& source, const Bytes& entries) {
  if (!logs_.contains(uid)) return false;
  const std::string prefix = sizes_prefix(uid, source);
  Row row;
  for_each_entry({entries}, source, [&](const EntryView& entry) {
    add(prefix, entry.header, row, unsaved_);
    return true;
  });
  close(prefix, row, unsaved_);
  return true;
}

// Rows may overlap. Their keys have their ends, so each that can continue the walk comes later.
std::optional<store::ObjectRequest::Range> EntrySizes::find(Uid uid, const GroupId& source,
                                                            const store::LogObject& object,
                                                            Offset from, uint64_t max_bytes) {
  const auto log = logs_.find(uid);
  if (log == logs_.end()) return std::nullopt;
  if (log->second.open.first <= object.last.index) close_open_row(uid, log->second);
  save();
  const std::string prefix = sizes_prefix(uid, source);
  Index next = object.previous.index.plus(1);
  store::ObjectRequest::Range range;
  const auto found = [&] { return range.size > 0 ? std::optional(range) : std::nullopt; };
  for (std::string after = prefix + big_endian_text(next.value);;) {
    const auto page = context_.state_store.scan(kSizesMachine, prefix, after, kSizesScanBytes);
    if (!page.ok()) return found();
    for (const auto& [key, value] : page->rows) {
      after = key;
      const std::optional<Row> row = Row::decode(value);
      if (!row || row->first > next.plus(kSizesPerRow)) return found();
      Index index = row->first.previous();
      Offset end = row->begin;
      for (const Row::Entry& entry : row->entries) {
        index = index.plus(1);
        end = end.plus(entry.offsets);
        if (index != next) continue;
        if (range.size > 0 && range.size + entry.bytes > max_bytes) return range;
        (end <= from ? range.offset : range.size) += entry.bytes;
        if (std::exchange(next, next.plus(1)) == object.last.index) return found();
      }
    }
    if (!page->more) return found();
  }
}

void EntrySizes::tick() {
  for (const Uid uid : std::exchange(grown_, {})) {
    const Replica* replica = context_.replicas.find(uid);
    if (replica && replica->group && logs_.contains(uid)) follow(*replica, logs_.at(uid));
  }
  if (!pruned_to_ && context_.turn.now >= next_pass_) {
    next_pass_ = context_.turn.now.plus_ms(kPruneSizesMs);
    pruned_to_.emplace();
    for (auto& [uid, log] : logs_) close_open_row(uid, log);
    std::erase_if(unneeded_, [this](Uid uid) { return !context_.store.replicas().contains(uid); });
  }
  if (save() && pruned_to_) prune();
}

// After a restart, a log with queues keeps its rows until keep() has been called for it.
bool EntrySizes::is_needed(Uid uid, Offset end) const {
  const auto stored = context_.store.replicas().find(uid);
  if (stored == context_.store.replicas().end() || stored->second.life == store::Life::kDead)
    return false;
  const auto log = logs_.find(uid);
  if (log == logs_.end())
    return !unneeded_.contains(uid) && !stored->second.queue_entries.list.empty();
  return end >= std::min(log->second.kept_from, stored->second.start.offset);
}

// An object can begin before the first offset that is needed, and its walk needs those rows too. So
// a row is erased only when the rows after it that are not needed either would fill two objects.
void EntrySizes::prune() {
  constexpr int kRowsPerTick = 4096;
  std::deque<std::pair<std::string, uint64_t>> spared;
  uint64_t spared_bytes = 0;
  std::string after = *pruned_to_;
  for (int rows = 0; rows < kRowsPerTick || !spared.empty();) {
    const auto page = context_.state_store.scan(kSizesMachine, {}, after, kSizesScanBytes);
    if (!page.ok() || page->rows.empty()) return pruned_to_.reset();
    for (const auto& [key, value] : page->rows) {
      after = key;
      ++rows;
      const std::optional<Row> row =
          key.size() > kSizesPrefixBytes ? Row::decode(value) : std::nullopt;
      const Uid uid{row ? load_be<uint64_t>(view_of(key).data()) : 0};
      if (row && is_needed(uid, row->end())) {
        spared.clear();
        spared_bytes = 0;
        pruned_to_ = after = key.substr(0, kSizesPrefixBytes) + big_endian_text(UINT64_MAX);
        break;
      }
      const uint64_t bytes = row ? row->log_bytes() : 0;
      spared.emplace_back(key, bytes);
      spared_bytes += bytes;
      const uint64_t margin = logs_.contains(uid) ? 2 * context_.config.archive.object_bytes : 0;
      for (; !spared.empty() && spared_bytes - spared.front().second >= margin;
           spared.pop_front()) {
        spared_bytes -= spared.front().second;
        pruned_to_ = spared.front().first;
        unsaved_.erase(*pruned_to_);
        if (rows >= kRowsPerTick) return;
      }
    }
  }
}

bool EntrySizes::save() {
  if (unsaved_.changes().empty()) return true;
  const auto saves = context_.state_store.applied(kSizesMachine);
  if (!saves.ok() || !context_.state_store.apply(kSizesMachine, saves->plus(1), unsaved_).ok())
    return false;
  unsaved_ = {};
  return true;
}

uint64_t EntrySizes::stored_bytes() const { return context_.state_store.size(kSizesMachine); }

}  // namespace strandlog::broker
