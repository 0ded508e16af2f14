#include "broker/controller/catalog_log_builder.h"

#include "broker/replication/log_snapshot.h"
#include "broker/replication/replicas.h"
#include "wire/codec.h"

namespace strandlog::broker {

Result<void> build_catalog_log(store::Store& store, const Catalog& catalog,
                               std::vector<std::string> rows, const wire::CatalogReplica& self,
                               std::string_view marker_body) {
  constexpr uint64_t kMoreTermsThanWereLost = 1'000'000;  // as in any forced election
  CHECK(catalog.term() != Term{} && !store.replicas().contains(self.uid));
  uint64_t bytes = 0;
  for (const std::string& row : rows) bytes += row.size();
  TRY(store.room_at_last(bytes));
  if (!store.may_trim()) return Error{Code::kBusy, "a checkpoint is being written"};

  const CatalogPartition& own = *catalog.partition(kCatalogPartition);
  // If a crash keeps only the beginning of this log, its replica must not vote.
  const Bytes as_learner = wire::encode(wire::Configuration{own.replicas, {}, {self}});
  store.make({self.uid, own.group, {}, kCatalogName, 0, own.creation}, as_learner);
  store.set_life(self.uid, store::Life::kLive);
  store.install(self.uid, {catalog.applied(), catalog.term(), {}, catalog.chain()},
                {catalog.applied(), as_learner}, {});
  const Term term = catalog.term().plus(kMoreTermsThanWereLost);
  store.set_hard_state(self.uid, term, self.uid);
  for (wire::SnapshotPart& part : in_parts(std::move(rows))) {
    const Bytes body = wire::encode(wire::catalog::Command(std::move(part)));
    store.append(self.uid, {EntryKind::kCatalog, term, 0, 0, body});
  }
  store.append(self.uid,
               {EntryKind::kLossMarker, term, offsets_given_up({}), 0, view_of(marker_body)});
  const Bytes as_voter = wire::encode(wire::Configuration{{self}, {}, {}});
  store.append(self.uid, {EntryKind::kConfiguration, term, 0, 0, as_voter});
  return {};
}

}  // namespace strandlog::broker
