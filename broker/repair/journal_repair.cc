#include "broker/repair/journal_repair.h"

#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kWaitForPeersMs = 10'000;
constexpr int64_t kBetweenSearchesMs = 5000;
constexpr Time kNever{INT64_MAX};
}  // namespace

void JournalRepair::tick() {
  if (wanted_.empty()) begin_search();
  if (wanted_.empty() || search_next_file()) return;
  for (const auto& [damage, copies] : std::exchange(wanted_, {})) repair(damage, copies);
  next_search_ = context_.turn.now.plus_ms(kBetweenSearchesMs);
}

void JournalRepair::begin_search() {
  const Time now = context_.turn.now;
  const std::set<wire::DamagedEntries>& damaged = context_.replicas.damaged();
  std::erase_if(due_, [&](const auto& one) { return !damaged.contains(one.first); });
  for (const wire::DamagedEntries& damage : damaged) {
    const Replica* replica = context_.replicas.find(damage.uid);
    if (replica == nullptr || !replica->group || damage.first == damage.end) continue;
    const bool has_peers = replica->group->membership().voters.size() > 1;
    Time& due =
        due_.try_emplace(damage, now.plus_ms(has_peers ? kWaitForPeersMs : 0)).first->second;
    if (now < due || now < next_search_) continue;
    due = kNever;
    wanted_[damage] = {};
  }
  next_file_ = 0;
}

bool JournalRepair::search_next_file() {
  std::vector<Uid> logs;
  for (const auto& [damage, copies] : wanted_) {
    if (logs.empty() || logs.back() != damage.uid) logs.push_back(damage.uid);
  }
  return context_.store.search_journal(next_file_++, logs, [this](Uid uid, const EntryView& entry) {
    const Index index = entry.header.index;
    auto range = wanted_.lower_bound({uid, index.plus(1), {}, {}});
    if (range != wanted_.begin() && (--range)->first.uid == uid && index < range->first.end)
      range->second.try_emplace(index, Bytes::copy(entry.whole));
  });
}

void JournalRepair::repair(const wire::DamagedEntries& damage, const Copies& copies) {
  const Index last = damage.end.previous();
  Replica* replica = context_.replicas.find(damage.uid);
  if (replica == nullptr || !context_.replicas.is_damaged(damage.uid, damage.first, last)) return;
  std::vector<uint8_t> run;
  for (const auto& [index, entry] : copies)
    run.insert(run.end(), entry.view().begin(), entry.view().end());
  const auto verified = store::verify_run(run, replica->spec.group, damage.first);
  if (!verified.ok() || verified->last != last || !context_.store.mend(damage.uid, run).ok())
    return;
  ++context_.metrics.counters[counter_name("mends_total")];
  context_.replicas.forget_damage(damage.uid, damage.first, last);
  replica->lost.erase(damage.first);
  context_.reporter.tell_of(damage.uid, events::kEntriesMended,
                            {kv("first", damage.first), kv("last", last), kv("from", "journal")});
}

}  // namespace strandlog::broker
