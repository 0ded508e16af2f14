#include "store/journal/metadata_copy.h"

#include "base/crc32c.h"
#include "store/journal/side_file.h"
#include "store/memory/base_image.h"

namespace strandlog::store {
namespace {

void apply_copied_item(const Item& item, const Bytes& payload, MetadataCopy& copy) {
  if (item.kind == ItemKind::kMade && is_life(item.argument)) {
    if (auto made = decode_made(payload); made.ok())
      copy.replicas[item.uid] = {made->spec, static_cast<Life>(item.argument), made->configuration};
  } else if (item.kind == ItemKind::kLife) {
    copy.replicas[item.uid].life = Life::kDead;
  } else if (item.kind == ItemKind::kNote) {
    if (auto note = decode_note(payload); note.ok()) copy.notes[note->first] = note->second;
    copy.notes_as_of = copy.as_of;
  } else if (item.kind == ItemKind::kEntries) {
    copy.catalog_entries.push_back(payload);
  }
}

}  // namespace

// The frames that a rewrite has left beyond its end have lower numbers.
MetadataCopy read_metadata_copy(Disk& disk, const StoreId& store) {
  MetadataCopy copy;
  const auto file = read_whole_file(disk, kMetadataCopyFile);
  while (file.ok()) {
    const ByteView rest = file->view().subspan(copy.bytes);
    const auto head = decode_frame(store, rest);
    if (!head.ok() || head->fixed.number <= copy.as_of) break;
    copy.as_of = head->fixed.number;
    copy.bytes += head->fixed.total_bytes;
    for (const Item& item : head->items)
      apply_copied_item(item, Bytes(file->owner(), item_payload(item, head->fixed, rest)), copy);
  }
  return copy;
}

void MetadataFrame::add(Item item, ByteView payload) {
  item.crc = holds_entries(item.kind) ? crc_of_headers(payload, false).value() : crc32c(payload);
  item.position = static_cast<uint32_t>(payload_.size());
  item.bytes = static_cast<uint32_t>(payload.size());
  head_.items.push_back(item);
  payload_.insert(payload_.end(), payload.begin(), payload.end());
}

void MetadataFrame::add_replica(const ReplicaState& state) {
  if (state.configurations.empty()) return;  // it is faulty
  auto at_start = state.configurations.begin();
  while (std::next(at_start) != state.configurations.end() &&
         std::next(at_start)->index <= state.start.index)
    ++at_start;
  add({.kind = ItemKind::kMade,
       .argument = static_cast<uint16_t>(state.life),
       .uid = state.spec.uid},
      encode_made(state.spec, at_start->value));
}

void MetadataFrame::add_dead(Uid uid) {
  add({.kind = ItemKind::kLife, .argument = static_cast<uint16_t>(Life::kDead), .uid = uid}, {});
}

void MetadataFrame::add_note(const std::string& name, ByteView value) {
  add({.kind = ItemKind::kNote}, encode_note(name, value));
}

void MetadataFrame::add_catalog_entries(ByteView run) {
  if (crc_of_headers(run)) add({.kind = ItemKind::kEntries}, run);
}

Bytes MetadataFrame::encode(const StoreId& store, RoundNumber as_of) {
  head_.fixed.number = as_of;
  return encode_frame(store, std::move(head_), payload_);
}

}  // namespace strandlog::store
