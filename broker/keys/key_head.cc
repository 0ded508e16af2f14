#include "broker/keys/key_head.h"

#include <algorithm>

#include "store/codec.h"

namespace strandlog::broker {
namespace {
constexpr uint8_t kKeyHeadVersion = 1;
}  // namespace

bool KeyHead::has_misplaced_key() const {
  return std::ranges::any_of(runs, [](const KeyRun& run) { return run.misplaced_end > run.begin; });
}

uint64_t KeyHead::bytes() const {
  uint64_t sum = 0;
  for (const KeyRun& run : runs) sum += run.bytes;
  return sum;
}

Bytes KeyHead::encode() const {
  store::FieldWriter writer;
  writer.number(kKeyHeadVersion).id(replica);
  writer.number(static_cast<uint8_t>(placement.partitioner)).number(placement.partitions);
  writer.id(begin).id(end).id(last_index).id(last_term).id(prefix_version);
  writer.id(stale_begin).id(stale_end).number(last_run_id).varint(runs.size());
  for (const KeyRun& run : runs) {
    writer.number(run.id).id(run.written_from).id(run.begin).id(run.end).number(run.bytes);
    writer.number(run.pages).number(static_cast<uint64_t>(run.newest_id_ms)).id(run.misplaced_end);
  }
  writer.varint(losses.size());
  for (const wire::KeyLoss& loss : losses)
    writer.id(loss.begin).id(loss.end).varint(loss.is_corrupt ? 1 : 0);
  writer.varint(unused.size());
  for (const auto& [id, pages] : unused) writer.number(id).number(pages);
  return Bytes::take(writer.take());
}

std::optional<KeyHead> KeyHead::decode(ByteView bytes) {
  store::FieldReader reader(bytes);
  if (reader.number<uint8_t>() != kKeyHeadVersion) return std::nullopt;
  const auto offset = [&] { return reader.id<Offset>(); };
  KeyHead head{
      reader.id<Uid>(),   {wire::Partitioner{reader.number<uint8_t>()}, reader.number<uint32_t>()},
      offset(),           offset(),
      reader.id<Index>(), reader.id<Term>(),
      reader.id<Index>(), offset(),
      offset(),           reader.number<uint64_t>()};
  Offset covered = head.begin;
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const KeyRun& run = head.runs.emplace_back(KeyRun{
        reader.number<uint64_t>(), offset(), offset(), offset(), reader.number<uint64_t>(),
        reader.number<uint32_t>(), static_cast<int64_t>(reader.number<uint64_t>()), offset()});
    if (run.begin < std::max(covered, run.written_from) || run.end <= run.begin || run.pages == 0 ||
        run.id > head.last_run_id)
      reader.fail();
    covered = run.end;
  }
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left)
    head.losses.push_back({offset(), offset(), reader.varint() != 0});
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const auto id = reader.number<uint64_t>();
    head.unused[id] = reader.number<uint32_t>();
  }
  if (!reader.finished() || covered > head.end) return std::nullopt;
  return head;
}

}  // namespace strandlog::broker
