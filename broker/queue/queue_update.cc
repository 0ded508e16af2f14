#include "broker/queue/queue_update.h"

#include <algorithm>

#include "store/codec.h"

namespace strandlog::broker {
namespace {

constexpr uint8_t kWholeUpdate = 1, kExtendedUpdate = 2, kCopiedUpdate = 4, kScheduledUpdate = 8,
                  kPagedUpdate = 16;
constexpr uint8_t kPagesKnowKeys = 1, kPagesKnowPriorities = 2, kPagesAreMixed = 4;
constexpr uint8_t kKeylessSpan = 1, kSpanPrecedesKeyed = 2;
constexpr uint8_t kStatusWithOwnDelay = 6, kStatusWithDelayLength = 7;

Error malformed_queue_entry() { return {Code::kCorruption, "malformed delivery state"}; }

void write_delivery_range(store::FieldWriter& writer, const QueueUpdate& update,
                          const DeliveryRange& range) {
  writer.varint(range.begin.value - update.start.value);
  writer.varint(range.end.value - range.begin.value);
  if (range.delay_bits != 0) {
    writer.number(kStatusWithDelayLength).number(range.delay_bits);
  } else {
    writer.number(range.has_own_delay ? kStatusWithOwnDelay : static_cast<uint8_t>(range.status));
  }
  if (range.status == DeliveryRange::Status::kDone) return;
  writer.varint(range.deliveries).varint(static_cast<uint64_t>(range.retry_at_ms));
  if (range.status == DeliveryRange::Status::kLocked) writer.number(range.member);
  if (update.extension) writer.varint(range.excused).number(range.abandons);
}

void write_extension(store::FieldWriter& writer, const QueueUpdate::Extension& extension) {
  const auto write_offsets = [&](Offset begin, Offset end) {
    writer.varint(begin.value).varint(end.value - begin.value);
  };
  writer.varint(static_cast<uint64_t>(extension.released_ms)).varint(extension.forgotten);
  writer.varint(extension.partitions).varint(extension.growths.size());
  for (const Growth& growth : extension.growths)
    writer.varint(growth.partitions).varint(growth.offset.value);
  writer.varint(extension.spans.size());
  for (const ParkedSpan& span : extension.spans) {
    write_offsets(span.begin, span.end);
    writer.varint(span.count).varint(static_cast<uint64_t>(span.first_ms));
    writer.varint(static_cast<uint64_t>(span.last_ms - span.first_ms));
    writer.number<uint8_t>((span.is_keyless ? kKeylessSpan : 0) |
                           (span.precedes_keyed ? kSpanPrecedesKeyed : 0));
  }
  writer.varint(extension.keys.size());
  for (const ParkedKey& key : extension.keys) {
    write_offsets(key.begin, key.end);
    writer.varint(key.count).number(key.key);
  }
  writer.varint(extension.dead.size());
  for (const auto& [range, is_dead] : extension.dead) {
    write_offsets(range.begin, range.end);
    writer.number<uint8_t>(is_dead ? 1 : 0);
  }
  writer.varint(extension.dead_holds.size());
  for (const DeadHold& hold : extension.dead_holds)
    writer.varint(hold.from.value).varint(static_cast<uint64_t>(hold.until_ms));
}

void write_schedule(store::FieldWriter& writer, const QueueUpdate& update) {
  const ScheduleHead& head = update.schedule;
  writer.number(head.id).number(head.copy_of).varint(head.begin.value).varint(head.end.value);
  writer.varint(head.spans_end.value).varint(static_cast<uint64_t>(head.released.ms));
  writer.varint(head.released.offset.value).varint(static_cast<uint64_t>(head.sweep.ms));
  writer.varint(head.sweep.offset.value)
      .varint(head.count)
      .number<uint8_t>(head.is_ordered ? 1 : 0);
  writer.varint(head.ordered_from.value)
      .varint(head.max_unpacked_bytes)
      .number<uint8_t>(head.has_lost_jobs ? 1 : 0)
      .varint(head.compacted_to.value)
      .varint(update.behind.size());
  for (const OffsetSet::Word& word : update.behind) writer.varint(word.number).number(word.bits);
}

void write_paging(store::FieldWriter& writer, const QueueUpdate& update) {
  const auto& [facts, pages, changes] = *update.paging;
  writer.number<uint8_t>((facts.keys ? kPagesKnowKeys : 0) |
                         (facts.priorities ? kPagesKnowPriorities : 0) |
                         (facts.is_mixed ? kPagesAreMixed : 0));
  const auto write_bytes = [&](ByteView bytes) { writer.varint(bytes.size()).raw(bytes); };
  write_bytes(encode_rows(update.ranges));
  for (size_t part = 0; part < kPagedParts && !update.is_whole; ++part)
    write_bytes(encode_rows(changes[part]));
  for (size_t part = 0; part < kPagedParts && update.is_whole; ++part) {
    writer.varint(pages[part].size());
    Offset at;
    for (const StoredPage& page : pages[part]) {
      writer.varint(page.begin.value - at.value).varint(page.end.value - page.begin.value);
      writer.varint(page.entry.value);
      at = page.end;
      if (page.entry == Index{}) write_bytes(page.bytes);
      if (page.entry != Index{}) writer.number(page.crc);
    }
  }
}

/// After a malformed field, it reads no further list items.
class UpdateReader {
 public:
  explicit UpdateReader(ByteView body) : reader_(body) {}

  bool ok() const { return is_valid_ && reader_.ok(); }
  bool finished() const { return reader_.finished(); }

  QueueUpdate update() {
    QueueUpdate update{std::string(text_of(reader_.blob())), Index{reader_.varint()}, false, {}};
    const uint8_t flags =
        byte(kWholeUpdate | kExtendedUpdate | kCopiedUpdate | kScheduledUpdate | kPagedUpdate);
    update.is_whole = (flags & kWholeUpdate) != 0;
    update.start = Offset{number()};
    update.dead = reader_.varint();
    const bool is_extended = (flags & kExtendedUpdate) != 0;
    update.ranges = list([&] { return range(update.start, is_extended); });
    if (is_extended) update.extension = extension();
    if ((flags & kCopiedUpdate) != 0) {
      update.origin = {reader_.varint(), byte(1) != 0};
      is_valid_ &= update.is_whole && update.origin.link != 0;
    }
    if ((flags & kScheduledUpdate) != 0) {
      update.schedule = schedule();
      update.behind = list([this] {
        return OffsetSet::Word{number(), reader_.number<uint64_t>()};
      });
      is_valid_ &= is_extended && update.schedule.id != 0;
    }
    if ((flags & kPagedUpdate) != 0) {
      is_valid_ &= is_extended && update.extension->dead.empty() && update.ranges.empty();
      read_paging(update);
    }
    return update;
  }

 private:
  uint64_t number(uint64_t max = store::kMaxNumber - 1) {
    const uint64_t value = reader_.varint();
    is_valid_ &= value <= max;
    return std::min(value, max);
  }
  int64_t time() { return static_cast<int64_t>(number()); }
  uint8_t byte(uint8_t max) {
    const auto value = reader_.number<uint8_t>();
    is_valid_ &= value <= max;
    return std::min(value, max);
  }
  wire::JobRange offsets() {
    const Offset begin{number()};
    return {begin, begin.plus(number())};
  }
  template <class Read>
  std::vector<std::invoke_result_t<Read>> list(Read read) {
    std::vector<std::invoke_result_t<Read>> items;
    for (uint64_t left = reader_.varint(); left > 0 && ok(); --left) items.push_back(read());
    return items;
  }

  DeliveryRange range(Offset start, bool is_extended) {
    using Status = DeliveryRange::Status;
    const auto [begin, end] = offsets();
    is_valid_ &= begin < end;
    const uint8_t status =
        byte(is_extended ? kStatusWithDelayLength : static_cast<uint8_t>(Status::kLocked));
    DeliveryRange range{start.plus(begin.value), start.plus(end.value)};
    range.has_own_delay = status >= kStatusWithOwnDelay;
    if (status == kStatusWithDelayLength) {
      range.delay_bits = byte(DeliveryRange::kMaxDelayBits);
      is_valid_ &= range.delay_bits != 0;
    }
    range.status = range.has_own_delay ? Status::kRetry : static_cast<Status>(status);
    if (range.status == Status::kDone) return range;
    range.deliveries = static_cast<uint16_t>(number(INT16_MAX - 1));
    range.retry_at_ms = time();
    if (range.status == Status::kLocked) range.member = reader_.number<uint64_t>();
    if (!is_extended) return range;
    range.excused = static_cast<uint16_t>(number(range.deliveries));
    range.abandons = byte(UINT8_MAX);
    return range;
  }

  ParkedSpan span() {
    const auto [begin, end] = offsets();
    ParkedSpan span{begin, end, number(), time()};
    span.last_ms = span.first_ms + time();
    const uint8_t flags = byte(kKeylessSpan | kSpanPrecedesKeyed);
    span.is_keyless = (flags & kKeylessSpan) != 0;
    span.precedes_keyed = (flags & kSpanPrecedesKeyed) != 0;
    is_valid_ &= span.count == 0 || begin < end;
    return span;
  }

  ParkedKey key() {
    const auto [begin, end] = offsets();
    const uint64_t count = number();
    is_valid_ &= count == 0 || begin < end;
    return {reader_.number<uint64_t>(), begin, end, count};
  }

  ScheduleHead schedule() {
    return {reader_.number<uint64_t>(),
            reader_.number<uint64_t>(),
            Offset{number()},
            Offset{number()},
            Offset{number()},
            DuePosition{time(), Offset{number()}},
            DuePosition{time(), Offset{number()}},
            number(),
            byte(1) != 0,
            Offset{number()},
            number(UINT32_MAX),
            byte(1) != 0,
            Offset{number()}};
  }

  ByteView bytes() { return reader_.raw(reader_.varint()); }
  std::vector<DeliveryRange> rows() {
    auto rows = decode_rows(bytes());
    is_valid_ &= rows.has_value();
    return std::move(rows).value_or(std::vector<DeliveryRange>());
  }

  StoredPage page(Offset& at) {
    const auto [gap, end] = offsets();
    StoredPage page{at.plus(gap.value), at.plus(end.value), Index{number()}};
    is_valid_ &= gap < end && page.end.value < store::kMaxNumber;
    at = page.end;
    if (page.entry != Index{}) {
      page.crc = reader_.number<uint32_t>();
    } else {
      const ByteView own = bytes();
      page.bytes.assign(own.begin(), own.end());
    }
    return page;
  }

  void read_paging(QueueUpdate& update) {
    update.paging = QueueUpdate::Paging{};
    QueueUpdate::Paging& paging = *update.paging;
    const uint8_t facts = byte(kPagesKnowKeys | kPagesKnowPriorities | kPagesAreMixed);
    paging.facts = {(facts & kPagesKnowKeys) != 0, (facts & kPagesKnowPriorities) != 0,
                    (facts & kPagesAreMixed) != 0};
    update.ranges = rows();
    for (size_t part = 0; part < kPagedParts; ++part) {
      Offset at;
      if (update.is_whole) paging.pages[part] = list([&] { return page(at); });
      if (!update.is_whole) paging.changes[part] = rows();
      is_valid_ &= std::ranges::all_of(paging.changes[part], [](const DeliveryRange& row) {
        return row.status <= DeliveryRange::Status::kRetry && row.end.value < store::kMaxNumber;
      });
    }
  }

  QueueUpdate::Extension extension() {
    const auto partitions = [this] { return static_cast<uint32_t>(number(UINT32_MAX)); };
    return {time(),
            number(),
            partitions(),
            list([&] {
              return Growth{partitions(), Offset{number()}};
            }),
            list([this] { return span(); }),
            list([this] { return key(); }),
            list([this] {
              return QueueUpdate::DeadChange{offsets(), byte(1) != 0};
            }),
            list([this] {
              return DeadHold{Offset{number()}, time()};
            })};
  }

  store::FieldReader reader_;
  bool is_valid_ = true;
};

}  // namespace

std::vector<uint8_t> encode_queue_updates(const std::vector<QueueUpdate>& updates) {
  store::FieldWriter writer;
  for (const QueueUpdate& update : updates) {
    writer.blob(view_of(update.queue)).varint(update.id.value);
    writer.number<uint8_t>(
        (update.is_whole ? kWholeUpdate : 0) | (update.extension ? kExtendedUpdate : 0) |
        (update.origin.link != 0 ? kCopiedUpdate : 0) |
        (update.schedule.id != 0 ? kScheduledUpdate : 0) | (update.paging ? kPagedUpdate : 0));
    writer.varint(update.start.value).varint(update.dead);
    writer.varint(update.paging ? 0 : update.ranges.size());
    for (size_t i = 0; i < update.ranges.size() && !update.paging; ++i)
      write_delivery_range(writer, update, update.ranges[i]);
    if (update.extension) write_extension(writer, *update.extension);
    if (update.origin.link != 0)
      writer.varint(update.origin.link).number<uint8_t>(update.origin.is_taken_over ? 1 : 0);
    if (update.schedule.id != 0) write_schedule(writer, update);
    if (update.paging) write_paging(writer, update);
  }
  return writer.take();
}

Result<std::vector<QueueUpdate>> decode_queue_updates(ByteView body) {
  std::vector<QueueUpdate> updates;
  for (UpdateReader reader(body); !reader.finished();) {
    updates.push_back(reader.update());
    if (!reader.ok()) return malformed_queue_entry();
  }
  return updates;
}

}  // namespace strandlog::broker
