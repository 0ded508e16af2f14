#include "store/engine/direct_writes.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/crc32c.h"
#include "base/mark.h"
#include "base/mutant.h"
#include "store/memory/segment_reference.h"

namespace strandlog::store {
namespace {

// An item's payload lies within one piece.
ByteView payload_of(const Item& item, const std::vector<Bytes>& pieces) {
  if (item.bytes == 0) return {};
  uint64_t position = item.position;
  for (const Bytes& piece : pieces) {
    if (position < piece.size()) return piece.view().subspan(position, item.bytes);
    position -= piece.size();
  }
  CHECK(false);
  return {};
}

RoundContent packed(const std::vector<std::pair<Item, ByteView>>& items) {
  RoundContent content;
  for (const auto& [item, payload] : items) content.payload_bytes += payload.size();
  auto memory = std::make_shared<Pages>(content.payload_bytes);
  uint32_t position = 0;
  for (auto [item, payload] : items) {
    if (!payload.empty()) {
      std::memcpy(memory->data() + position, payload.data(), payload.size());
      item.position = position;
      position += item.bytes;
    }
    content.items.push_back(item);
  }
  std::memset(memory->data() + position, 0, memory->size() - position);
  content.payload.emplace_back(memory, ByteView(memory->data(), memory->size()));
  return content;
}

}  // namespace

bool DirectWrites::has_room_for(const ReplicaLog& log) const {
  return writes_.size() < kMaxReplicas && log.unfiled_bytes() <= kMaxReplicaBytes &&
         bytes_ + log.unfiled_bytes() <= kMaxBytes;
}

Result<void> DirectWrites::add(ReplicaLog& log, Index first) {
  const ReplicaState& state = log.state();
  const uint64_t bytes = log.unfiled_bytes();
  TRY(filer_.write_through(log, DiskOp::direct_lane(writes_.size())));
  bytes_ += bytes;
  std::vector<uint8_t> summaries;
  for (Index index = first; index <= state.last; index = index.plus(1)) {
    const ByteView entry(log.entry(index).data, log.entry(index).bytes);
    append_summary(decode_entry_header(entry, state.spec.group).value(), entry, summaries);
  }
  // The list reaches back over the previous reference, so that recovery can do without that one.
  std::vector<uint8_t> payload =
      encode_segment_reference({filer_.ranges(log, log.referenced[0]), summaries});
  log.referenced = {log.referenced[1], state.last};
  const Item item{.kind = ItemKind::kSegmentReference,
                  .crc = crc32c(payload),
                  .bytes = static_cast<uint32_t>(payload.size()),
                  .uid = state.spec.uid,
                  .first = first,
                  .last = state.last,
                  .term = log.end().term};
  writes_.push_back({item, std::move(payload)});
  return {};
}

bool DirectWrites::is_durable(const Write& write) const {
  if (is_mutant(Mutant::kReferenceBeforeFlush)) return filer_.idle(write.item.uid);
  return filer_.durable_through(write.item.uid, write.item.last);
}

bool DirectWrites::is_done() const {
  return std::all_of(writes_.begin(), writes_.end(), [this](const Write& write) {
    return is_durable(write) || filer_.is_refused(write.item.uid);
  });
}

uint64_t DirectWrites::finish(RoundContent& content, ReplicaTable& table) {
  std::vector<Write> writes = std::exchange(writes_, {});
  bytes_ = 0;
  std::erase_if(writes, [&](const Write& write) {
    if (is_durable(write)) return false;
    mark<"store: a direct write falls back to the journal">();
    table.find(write.item.uid)->referenced = {};
    return true;
  });
  if (writes.empty()) return 0;
  mark<"store: a group commit refers to entries in segments">();
  uint64_t replaced = 0;
  std::vector<std::pair<Item, ByteView>> items;
  for (const Item& item : content.items) {
    const auto write = std::find_if(writes.begin(), writes.end(),
                                    [&](const Write& one) { return one.item.uid == item.uid; });
    if (write == writes.end() || item.kind != ItemKind::kEntries) {
      items.emplace_back(item, payload_of(item, content.payload));
      continue;
    }
    replaced += item.bytes;
    if (item.last == write->item.last) items.emplace_back(write->item, write->payload);
  }
  content = packed(items);
  return replaced;
}

}  // namespace strandlog::store
