// Writing and reading index pages.
#include "store/segment/index_pages.h"

#include "base/crc32c.h"
#include "store/codec.h"

namespace strandlog::store {
namespace {

constexpr uint64_t kIndexMagic = 0x327865646e696773u;  // "sgindex2"
constexpr size_t kIndexAtCrc = 8;
constexpr size_t kCheckedFrom = 12;
constexpr size_t kHeadBytes = 64;
constexpr size_t kPointBytes = 32;

/// Magic, no CRC yet, and whose index it is.
FieldWriter head(Uid uid, const SegmentRange& range, size_t points) {
  FieldWriter w;
  w.number(kIndexMagic).number<uint32_t>(0).number(static_cast<uint32_t>(points)).id(uid);
  w.id(range.first).id(range.term);
  w.id(range.end.index).number(range.end_position).number(range.end.chain);
  return w;
}

Error damaged_index(const char* what) {
  return {Code::kCorruption, std::string("index pages: ") + what};
}

bool follows(const SegmentIndex& index, const SegmentPoint& point, const SegmentRange& range) {
  const auto& points = index.points();
  if (points.empty()) {
    return point == SegmentPoint{range.first, range.base_offset, kSegmentHeaderBytes};
  }
  return point.index > points.back().index && point.offset >= points.back().offset &&
         point.append_time_ms >= points.back().append_time_ms &&
         point.position >= points.back().position + SegmentIndex::kDistance &&
         point.index <= range.end.index && point.position < range.end_position;
}

}  // namespace

ByteRange index_pages(const SegmentRange& range) {
  const uint64_t most_points = range.end_position / SegmentIndex::kDistance + 1;
  return {page_up(range.end_position), page_up(kHeadBytes + kPointBytes * most_points)};
}

void encode_index_pages(Uid uid, const SegmentRange& range, const SegmentIndex& index,
                        MutableByteView pages) {
  FieldWriter w = head(uid, range, index.points().size());
  for (const SegmentPoint& point : index.points()) {
    w.id(point.index).id(point.offset).number(point.position).number(point.append_time_ms);
  }
  const std::vector<uint8_t> fields = w.take();
  CHECK(fields.size() <= pages.size());
  std::memset(pages.data(), 0, pages.size());
  std::memcpy(pages.data(), fields.data(), fields.size());
  store_le(pages.data() + kIndexAtCrc, crc32c(ByteView(fields).subspan(kCheckedFrom)));
}

Result<SegmentIndex> decode_index_pages(Uid uid, const SegmentRange& range, ByteView pages) {
  if (pages.size() < kHeadBytes) return damaged_index("too short");
  const auto crc = load_le<uint32_t>(pages.data() + kIndexAtCrc);
  const size_t count = load_le<uint32_t>(pages.data() + kCheckedFrom);
  std::vector<uint8_t> expected = head(uid, range, count).take();
  store_le(expected.data() + kIndexAtCrc, crc);
  if (!std::equal(expected.begin(), expected.end(), pages.begin()))
    return damaged_index("they belong to another log");
  if (count == 0 || count > (pages.size() - kHeadBytes) / kPointBytes)
    return damaged_index("invalid number of index points");
  const ByteView points = pages.subspan(kHeadBytes, count * kPointBytes);
  if (crc32c(pages.subspan(kCheckedFrom, kHeadBytes - kCheckedFrom + points.size())) != crc) {
    return damaged_index("wrong CRC");
  }
  FieldReader r(points);
  SegmentIndex index;
  while (!r.finished()) {
    const auto entry = r.id<Index>();
    const auto offset = r.id<Offset>();
    const auto position = r.number<uint64_t>();
    const SegmentPoint point{entry, offset, position, r.number<int64_t>()};
    if (!follows(index, point, range)) return damaged_index("index points are out of order");
    index.add(point);
  }
  return index;
}

}  // namespace strandlog::store
