// Where the catalog's log begins; see catalog_keeper.h.
#include <algorithm>

#include "base/log.h"
#include "base/mark.h"
#include "broker/cluster/catalog_keeper.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kStuckMs = 2000;  // a part may take as long over a slow link
}  // namespace

Index CatalogKeeper::behind(Index index, const Replica& replica) const {
  const store::ReplicaState& log = context_.store.replicas().at(replica.spec.uid);
  return std::max(index, log.start.index).plus(1);
}

// The log begins behind what was applied here. It does so with a snapshot, which takes the place of
// all that is missing.
void CatalogKeeper::look_for_snapshot(const EntryView& entry) {
  looked_to_ = entry.header.index;
  if (entry.header.kind != EntryKind::kCatalog) return;
  auto command = wire::decode_command(entry.body);
  auto* part = command.ok() ? std::get_if<wire::catalog::SnapshotPart>(&*command) : nullptr;
  auto rows = part ? snapshot_.add(entry.header.index, std::move(*part)) : std::nullopt;
  if (!rows) return;
  auto restored = tables_.restore(*rows, entry.header.index);
  if (!restored.ok() && restored.error().code == Code::kUnsupported) {
    return stop_applying(entry.header.index, restored.error());
  }
  if (!restored.ok()) {
    LOG(kError, "a snapshot of the catalog cannot be read", kv("index", entry.header.index),
        kv("why", restored.error().text));
    return;
  }
  mark<"broker: the catalog is taken from a snapshot">();
  LOG(kInfo, "loaded the catalog from a snapshot", kv("index", entry.header.index));
  context_.catalog = std::move(*restored);
  context_.catalog.note_chain(entry.header.chain);
}

// What did not follow may have come too early, or behind something that got lost on the way.
void CatalogKeeper::search_anew_if_stuck() {
  if (looked_to_ != looked_to_before_) got_on_at_ = context_.now;
  const bool is_slow = context_.now >= got_on_at_.plus_ms(kStuckMs);
  if (looked_to_ > context_.catalog.applied() && is_slow) looked_to_ = {};
  looked_to_before_ = looked_to_;
}

void CatalogKeeper::shorten_log() {
  broker::shorten_log(
      context_, *own(), context_.catalog.applied(),
      [this] { return tables_.rows_of(context_.catalog); },
      [this](const wire::SnapshotPart& part) { return propose(part).ok(); });
}

}  // namespace strandlog::broker
