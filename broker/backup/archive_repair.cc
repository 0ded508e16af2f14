#include "broker/backup/archive_repair.h"

#include "broker/backup/remote_objects.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kRepairRetryMs = 1000;
}  // namespace

void ArchiveRepair::tick() {
  if (repairing_ || context_.config.archive.url.empty() || context_.turn.now < retry_at_) return;
  const std::set<wire::DamagedEntries>& all = context_.replicas.damaged();
  for (auto next = all.upper_bound(std::exchange(damage_, {})); next != all.end(); ++next) {
    Replica* replica = context_.replicas.find(next->uid);
    if (!replica || !replica->leads() || replica->stored->fault || next->first == next->end ||
        log_.is_unrepairable(*replica, next->first) ||
        !context_.health.behind_lost(*replica, next->first))
      continue;
    damage_ = *next;
    term_ = replica->group->term();
    repairing_.emplace(repair(*replica));
    return;
  }
}

void ArchiveRepair::run() {
  if (!repairing_) return;
  if (Replica* replica = context_.led(damage_.uid, term_)) {
    if (!repairing_->is_done()) return;
    const Result<bool> repaired = repairing_->take();
    if (!repaired.ok()) retry_at_ = context_.turn.now.plus_ms(kRepairRetryMs);
    if (repaired.ok() && !*repaired) log_.set_unrepairable(*replica, damage_.first);
  }
  repairing_.reset();
}

std::string ArchiveRepair::folder_of(const Replica& replica) const {
  return context_.archive().logs() + store::log_folder(replica.spec.creation, replica.spec.group);
}

Async<bool> ArchiveRepair::repair(Replica& replica) {
  const CatalogTopic* topic = context_.catalog.topic(replica.spec.topic);
  if (topic == nullptr || !is_archived(*topic) || context_.archive().id.empty()) co_return false;
  const Index last = damage_.end.previous();
  AWAIT_ASSIGN(const auto is_own, chain_test(replica));
  AWAIT_TRY(context_.identity.check_before());
  AWAIT_ASSIGN(store::ArchivedLog archived,
               context_.list_log(folder_of(replica), damage_.first.previous()));
  AWAIT_ASSIGN(const auto newest, context_.load_newest(context_.archive(), context_.row().point));
  if (const auto* point =
          newest.point.find(replica.spec.topic, replica.spec.partition, replica.spec.group)) {
    for (const store::LogObject& slice : point->tail) archived.add(slice);
  }
  for (const auto& one : archived.connected()) {
    if (one.second.previous.index >= last || one.first.index < last) continue;
    AWAIT_ASSIGN(const std::vector<uint8_t> run, download(replica, archived, one.first));
    if (run.empty() || !is_own(store::entries_in(run, replica.spec.group).back().header.chain))
      continue;
    if (!context_.replicas.is_damaged(damage_.uid, damage_.first, last)) co_return true;
    if (!context_.store.mend(damage_.uid, run).ok()) co_return false;
    context_.replicas.forget_damage(damage_.uid, damage_.first, last);
    replica.lost.erase(damage_.first);
    context_.reporter.tell_of(damage_.uid, events::kEntriesRestored,
                              {kv("first", damage_.first), kv("last", last)});
    co_return true;
  }
  AWAIT_TRY(context_.identity.check_after());
  co_return false;
}

// A clone's entries can have the same indexes and terms.
Async<std::function<bool(uint64_t)>> ArchiveRepair::chain_test(const Replica& replica) {
  using Test = std::function<bool(uint64_t)>;
  for (const store::LogPiece& piece : context_.store.pieces(damage_.uid)) {
    if (piece.end.index.plus(1) == damage_.end)
      co_return Test([own = piece.end.chain](uint64_t chain) { return chain == own; });
  }
  store::ReadRequest request{damage_.uid, damage_.end, damage_.end, 1};
  request.takes_rot = true;
  auto reading = context_.read(request);
  const Result<store::ReadResult> entry = co_await reading;
  if (!entry.ok() && entry.error().code == Code::kBusy) co_return entry.error();
  if (!entry.ok()) co_return Test([](uint64_t) { return false; });
  CO_ASSIGN(const EntryHeader next, decode_entry_header(entry->pieces.front(), replica.spec.group));
  co_return Test([next](uint64_t chain) { return chain_after(chain, next) == next.chain; });
}

Async<std::vector<uint8_t>> ArchiveRepair::download(const Replica& replica,
                                                    const store::ArchivedLog& archived,
                                                    store::LogLink head) {
  const std::string folder = folder_of(replica);
  CO_ASSIGN(const std::vector<store::LogObject> path, archived.path_to(head, folder));
  std::vector<uint8_t> run;
  for (const store::LogObject& object : path) {
    auto downloading = context_.send(object.download(folder, replica.spec.group));
    const Result<store::ObjectResponse> content = co_await downloading;
    if (!content.ok() && !is_missing_or_corrupt(content.error())) co_return content.error();
    if (!content.ok() || object.is_lost || run.size() > kMaxEntryBytes)
      co_return std::vector<uint8_t>();
    for (const EntryView& entry : store::entries_in(content->body, replica.spec.group)) {
      if (entry.header.index >= damage_.first && entry.header.index < damage_.end)
        run.insert(run.end(), entry.whole.begin(), entry.whole.end());
    }
  }
  co_return run;
}

}  // namespace strandlog::broker
