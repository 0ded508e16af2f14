#include "broker/cluster/catalog_follower.h"

#include "base/log.h"
#include "base/mark.h"
#include "broker/catalog/feature_level.h"
#include "broker/catalog/loss_marker.h"
#include "broker/cluster/catalog_news.h"
#include "broker/common/counters.h"
#include "wire/codec.h"

namespace strandlog::broker {

void CatalogFollower::begin(const wire::FoundingDocument& document) {
  document_ = document;
  std::optional<Index> durable;
  if (const Replica* replica = own()) {
    durable = known_at_start_ = store_.replicas().at(replica->spec.uid).durable;
  }
  catalog_ = tables_.load(document, durable);
  metrics_.counters[counter_name("catalog_entries_replayed")] = 0;
  StateMachine& machine = *this;
  applier_.emplace(turn_, broker_state_, store_, replicas_, reporter_, machine,
                   LogApplier::Log{kCatalogName, group(), std::nullopt});
}

bool CatalogFollower::leads() const {
  const Replica* replica = own();
  return replica && replica->leads();
}

bool CatalogFollower::needs_fetch() const {
  const Replica* replica = own();
  if (!replica || !replica->group || replica->group->leader() == Uid{}) return true;
  return replica->commit < catalog_.applied();
}

std::optional<wire::RegisterReport> CatalogFollower::registration() const {
  const auto& brokers = catalog_.brokers();
  auto found = brokers.find(self_.address.broker);
  if (found != brokers.end() && found->second.address == self_.address &&
      found->second.boot_epoch >= self_.boot_epoch) {
    return std::nullopt;
  }
  return wire::RegisterReport{self_.address, self_.boot_epoch, self_.software};
}

void CatalogFollower::ask_for_news(BrokerId broker) {
  if (!begun()) return;
  if (asked_.size() >= Peers::kMostPeers) asked_.clear();
  Time& next = asked_[broker];
  if (turn_.now < next) return;
  next = turn_.now.plus_ms(DutyTimer::kIntervalMs);
  fetch_from(broker);
}

void CatalogFollower::on_entries(const wire::CatalogEntries& entries,
                                 const std::vector<Bytes>& frames, bool from_leader) {
  if (!begun()) return;
  bool is_beyond = entries.first == Index{} && entries.commit < catalog_.applied();
  if (is_beyond && from_leader) return applier_->reset();
  if (known_at_start_ == Index{}) known_at_start_ = entries.commit;
  if (applier_->apply(frames, entries.commit, from_leader)) duty_.wake();  // there may be more
}

void CatalogFollower::retry() {
  applier_->restart_stuck_search();
  applier_->advance();
  if (tables_.behind()) tables_.save(catalog_);
}

Result<void> CatalogFollower::apply(const EntryView& entry) {
  const Index index = entry.header.index;
  const bool is_replay = index <= known_at_start_;
  if (is_replay) ++metrics_.counters[counter_name("catalog_entries_replayed")];
  if (entry.header.kind == EntryKind::kLossMarker) {
    catalog_.lose(index, wire::archive_use_in(strandlog::text_of(entry.body)),
                  forced_recovery_in(entry.body));
  } else if (entry.header.kind != EntryKind::kCatalog) {
    TRY(check_kind_is_known(entry.header));
    catalog_.skip(index);
  } else {
    ASSIGN(const auto command, wire::decode_command(entry.body));
    if (const auto* raised = std::get_if<wire::catalog::SetFeatureLevel>(&command)) {
      TRY(check_feature_level(raised->level, self_.software.supported_level));
    }
    apply_and_tell(catalog_, self_, reporter_, index, command, is_replay);
    observer_.on_command(command);
  }
  catalog_.note_entry(entry.header);
  return {};
}

std::optional<wire::SnapshotPart> CatalogFollower::snapshot_part(const EntryView& entry) const {
  if (entry.header.kind != EntryKind::kCatalog) return std::nullopt;
  auto command = wire::decode_command(entry.body);
  auto* part = command.ok() ? std::get_if<wire::SnapshotPart>(&*command) : nullptr;
  return part ? std::optional(std::move(*part)) : std::nullopt;
}

Result<void> CatalogFollower::restore(const std::vector<std::string>& rows,
                                      const EntryHeader& last) {
  ASSIGN(catalog_, tables_.restore(rows, last.index));
  catalog_.note_entry(last);
  ++replacements_;
  mark<"broker: the catalog is taken from a snapshot">();
  LOG(kInfo, "loaded the catalog from a snapshot", kv("index", last.index));
  return {};
}

// Only a forced recovery leads here, so the wait for the state store's disk is acceptable.
void CatalogFollower::reset() {
  catalog_ = tables_.drop("entry " + std::to_string(catalog_.applied().value) +
                          " was replaced after the catalog lost its majority");
  constexpr int64_t kReplayMs = 30'000;
  broker_state_.replays_catalog_until = turn_.now.plus_ms(kReplayMs);
  ++replacements_;
  duty_.wake();
}

void CatalogFollower::finish_run() {
  observer_.on_catalog_changed();  // first, because saving forgets what has changed
  tables_.save(catalog_);
  if (registration()) duty_.wake();
}

}  // namespace strandlog::broker
