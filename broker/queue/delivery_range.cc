#include "broker/queue/delivery_range.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "store/codec.h"

namespace strandlog::broker {
namespace {

constexpr uint8_t kRowDiffers = 1, kRowHasLength = 2;
constexpr int kRowGapShift = 2;
constexpr uint64_t kLongRowGap = 63;

// Which fields differ from those of the row before.
constexpr uint8_t kRowFlags = 1, kRowTime = 2, kRowCounts = 4, kRowStatus = 8, kRowDelayBits = 16;
constexpr uint8_t kAllRowFields = 31;

constexpr uint64_t kRowPriorityMask = 3, kRowHasKey = 4, kFirstRowFlag = 8, kMaxRowFlags = 511;
constexpr std::array kRowFlagFields = {
    &DeliveryRange::is_behind,     &DeliveryRange::is_unread,    &DeliveryRange::may_have_started,
    &DeliveryRange::has_own_delay, &DeliveryRange::is_cancelled, &DeliveryRange::is_made_due};

/// The difference of two numbers, with its sign in the lowest bit.
uint64_t signed_step(uint64_t from, uint64_t to) {
  const uint64_t step = to - from;
  return step << 1 ^ (0 - (step >> 63));
}
uint64_t after_step(uint64_t from, uint64_t step) { return from + (step >> 1 ^ (0 - (step & 1))); }

uint64_t flags_of_row(const DeliveryRange& row) {
  uint64_t flags = row.priority | (row.key != 0 ? kRowHasKey : 0), bit = kFirstRowFlag;
  for (const auto field : kRowFlagFields) {
    flags |= row.*field ? bit : 0;
    bit <<= 1;
  }
  return flags;
}

uint8_t differing_fields(const DeliveryRange& row, const DeliveryRange& last) {
  const auto counts = [](const DeliveryRange& one) {
    return std::tuple(one.deliveries, one.excused, one.abandons);
  };
  return (flags_of_row(row) != flags_of_row(last) ? kRowFlags : 0) |
         (row.retry_at_ms != last.retry_at_ms ? kRowTime : 0) |
         (counts(row) != counts(last) ? kRowCounts : 0) |
         (row.status != last.status || row.member != last.member ? kRowStatus : 0) |
         (row.delay_bits != last.delay_bits ? kRowDelayBits : 0);
}

void write_row(store::FieldWriter& writer, const DeliveryRange& row, const DeliveryRange& last) {
  const uint8_t fields = differing_fields(row, last);
  const uint64_t gap = std::min(row.begin.value - last.end.value, kLongRowGap);
  writer.number(static_cast<uint8_t>(gap << kRowGapShift | (row.jobs() != 1 ? kRowHasLength : 0) |
                                     (fields != 0 ? kRowDiffers : 0)));
  if (gap == kLongRowGap) writer.varint(signed_step(last.end.value, row.begin.value));
  if (row.jobs() != 1) writer.varint(row.jobs());
  if (fields != 0) writer.number(fields);
  if ((fields & kRowFlags) != 0) writer.varint(flags_of_row(row));
  if ((fields & kRowTime) != 0)
    writer.varint(signed_step(static_cast<uint64_t>(last.retry_at_ms),
                              static_cast<uint64_t>(row.retry_at_ms)));
  if ((fields & kRowCounts) != 0)
    writer.varint(row.deliveries).varint(row.excused).number(row.abandons);
  if ((fields & kRowStatus) != 0) {
    writer.number(static_cast<uint8_t>(row.status));
    if (row.status == DeliveryRange::Status::kLocked) writer.number(row.member);
  }
  if ((fields & kRowDelayBits) != 0) writer.number(row.delay_bits);
  if (row.key != 0) writer.number(row.key);
}

/// Turns the row before into the next one.
void read_row(store::FieldReader& reader, DeliveryRange& row) {
  using Status = DeliveryRange::Status;
  const auto at_most = [&](uint64_t value, uint64_t max) {
    if (value > max) reader.fail();
    return std::min(value, max);
  };
  const auto head = reader.number<uint8_t>();
  const uint64_t gap = head >> kRowGapShift;
  row.begin =
      gap == kLongRowGap ? Offset{after_step(row.end.value, reader.varint())} : row.end.plus(gap);
  row.end = row.begin.plus((head & kRowHasLength) != 0 ? reader.varint() : 1);
  if (row.begin >= row.end || row.end.value > INT64_MAX) reader.fail();
  const uint64_t fields =
      (head & kRowDiffers) != 0 ? at_most(reader.number<uint8_t>(), kAllRowFields) : 0;
  bool has_key = row.key != 0;
  if ((fields & kRowFlags) != 0) {
    const uint64_t flags = at_most(reader.varint(), kMaxRowFlags);
    row.priority = static_cast<uint8_t>(flags & kRowPriorityMask);
    has_key = (flags & kRowHasKey) != 0;
    uint64_t bit = kFirstRowFlag;
    for (const auto field : kRowFlagFields) {
      row.*field = (flags & bit) != 0;
      bit <<= 1;
    }
  }
  if ((fields & kRowTime) != 0)
    row.retry_at_ms = static_cast<int64_t>(
        at_most(after_step(static_cast<uint64_t>(row.retry_at_ms), reader.varint()),
                store::kMaxNumber - 1));
  if ((fields & kRowCounts) != 0) {
    row.deliveries = static_cast<uint16_t>(at_most(reader.varint(), INT16_MAX - 1));
    row.excused = static_cast<uint16_t>(at_most(reader.varint(), row.deliveries));
    row.abandons = reader.number<uint8_t>();
  }
  if ((fields & kRowStatus) != 0) {
    row.status = static_cast<Status>(
        at_most(reader.number<uint8_t>(), static_cast<uint8_t>(Status::kUnreadablePriority)));
    row.member = row.status == Status::kLocked ? reader.number<uint64_t>() : 0;
  }
  if ((fields & kRowDelayBits) != 0)
    row.delay_bits =
        static_cast<uint8_t>(at_most(reader.number<uint8_t>(), DeliveryRange::kMaxDelayBits));
  row.key = has_key ? reader.number<uint64_t>() : 0;
  if (has_key && (row.key == 0 || row.jobs() != 1)) reader.fail();
}

constexpr DeliveryRange kRowBeforeFirst{{}, {}, DeliveryRange::Status::kRetry};

}  // namespace

std::vector<uint8_t> encode_rows(std::span<const DeliveryRange> rows) {
  store::FieldWriter writer;
  writer.reserve(rows.size() + 32);
  const DeliveryRange* last = &kRowBeforeFirst;
  for (const DeliveryRange& row : rows) write_row(writer, row, *std::exchange(last, &row));
  return writer.take();
}

std::optional<std::vector<DeliveryRange>> decode_rows(ByteView bytes) {
  constexpr size_t kUsualRows = 256;
  std::vector<DeliveryRange> rows;
  rows.reserve(std::min(bytes.size(), kUsualRows));
  DeliveryRange row = kRowBeforeFirst;
  for (store::FieldReader reader(bytes); !reader.finished(); rows.push_back(row)) {
    read_row(reader, row);
    if (!reader.ok()) return std::nullopt;
  }
  return rows;
}

}  // namespace strandlog::broker
