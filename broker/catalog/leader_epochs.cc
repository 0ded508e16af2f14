#include "broker/catalog/leader_epochs.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

// Clients accept an epoch that stays the same, so reaching the limit does no harm.
int32_t leader_epoch(uint64_t base, Term term) {
  return static_cast<int32_t>(std::min<uint64_t>(base + term.value, INT32_MAX));
}

}  // namespace

uint64_t epoch_base_at(int64_t time_ms) {
  constexpr int64_t kStartOf2026 = 1'767'225'600, kHighest = 2'000'000'000;
  return static_cast<uint64_t>(std::clamp<int64_t>(time_ms / 1000 - kStartOf2026, 0, kHighest));
}

// A topic that took its name below feature level 18 has no stored base.
LeaderEpochs::LeaderEpochs(const Catalog& catalog, const TopicId& topic) {
  if (const CatalogTopic* stored = catalog.stored_topic(topic))
    base_ = stored->epoch_base != 0 ? stored->epoch_base : epoch_base_at(stored->created_ms);
}

int32_t LeaderEpochs::of(Term term) const { return leader_epoch(base_, term); }

uint64_t epoch_base_after(const Catalog& catalog, const Leaders& leaders,
                          const CatalogTopic& topic) {
  Term highest;
  for (const CatalogPartition& partition : topic.partitions)
    highest = std::max(highest, leaders.term_of(partition.group));
  return LeaderEpochs(catalog, topic.id).base() + highest.value + kUnheardTerms;
}

// The clock and the deleted topics stand in for deletions that have recorded nothing: those below
// feature level 18, those that a forced recovery has lost, and those of another cluster.
uint64_t epoch_base_for(const Catalog& catalog, const Leaders& leaders, const std::string& name,
                        int64_t now_ms) {
  uint64_t base = std::max(catalog.next_epoch_base(), epoch_base_at(now_ms) + kUnheardTerms);
  for (const auto& [id, topic] : catalog.deleted_topics()) {
    if (topic.name == name) base = std::max(base, epoch_base_after(catalog, leaders, topic));
  }
  return base;
}

}  // namespace strandlog::broker
