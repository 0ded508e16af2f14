#include "broker/coordinator/offset_sweeper.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {
constexpr int64_t kOffsetPassMs = 2000;
// For topics that came and went between two checks.
constexpr int64_t kRoutinePassMs = 60'000;
constexpr size_t kOffsetsPerTick = 2000;
constexpr size_t kCostOfGroup = 10;  // in offsets
}  // namespace

void OffsetSweeper::tick() {
  if (!context_.catalog.founding()) return;
  if (phase_ == Phase::kIdle) begin_pass_if_due();
  if (phase_ == Phase::kSweeping) sweep();
}

void OffsetSweeper::begin_pass_if_due() {
  if (context_.turn.now < next_pass_) return;
  next_pass_ = context_.turn.now.plus_ms(kOffsetPassMs);
  const Catalog& catalog = context_.catalog;
  std::map<Uid, Term> terms;
  for (const CoordinatorLogs::Led& log : logs_.all_led()) terms[log.uid] = log.term;
  if (terms.empty() ||
      (terms == swept_terms_ && catalog.applied() == swept_catalog_ && missing_.empty()))
    return;
  for (const auto* stored : {&catalog.topics(), &catalog.deleted_topics()}) {
    for (const auto& [id, topic] : *stored) names_.try_emplace(id, topic.name);
  }
  const bool has_deletions = std::ranges::any_of(names_, [&](const auto& topic) {
    return catalog.stored_topic(topic.first) == nullptr ||
           catalog.is_deleted(topic.first) != announced_.contains(topic.first);
  });
  if (!has_deletions && terms == swept_terms_ && missing_.empty() &&
      context_.turn.now < next_routine_pass_)
    return;
  next_routine_pass_ = context_.turn.now.plus_ms(kRoutinePassMs);
  if (terms != swept_terms_) announced_.clear();
  swept_terms_ = std::move(terms);
  swept_catalog_ = catalog.applied();
  for (const auto& [uid, term] : swept_terms_) logs_left_.push_back(uid);
  for (const auto& [id, topic] : catalog.deleted_topics()) deleted_.insert(id);
  missing_.clear();
  phase_ = Phase::kSweeping;
}

void OffsetSweeper::sweep() {
  for (size_t work = 0; !logs_left_.empty(); logs_left_.pop_back(), last_group_.clear()) {
    const auto log = logs_.led(logs_left_.back());
    if (!log) swept_terms_.erase(logs_left_.back());
    if (!log) continue;
    const auto& groups = log->log->table().groups();
    for (auto at = groups.upper_bound(last_group_); at != groups.end(); last_group_ = at++->first) {
      if (work >= kOffsetsPerTick) return;
      const auto read = sweep_group(*log, at->first);
      if (!read.ok()) {  // the next pass repeats this log
        swept_terms_.erase(log->uid);
        break;
      }
      work += kCostOfGroup + *read;
    }
  }
  end_pass();
}

Result<size_t> OffsetSweeper::sweep_group(const CoordinatorLogs::Led& log,
                                          const std::string& group) {
  const Catalog& catalog = context_.catalog;
  const std::vector<wire::CommittedOffset> offsets = log.log->table().offsets_of(group);
  std::map<TopicId, std::vector<wire::TopicPartition>> orphans;
  for (const wire::CommittedOffset& offset : offsets) {
    if (catalog.topic(offset.where.topic) != nullptr) continue;
    auto& partitions = orphans[offset.where.topic];
    if (partitions.size() < context_.config.max_partitions) partitions.push_back(offset.where);
  }
  for (auto& [id, partitions] : orphans) {
    const bool is_missing = !catalog.is_deleted(id);
    if (is_missing) missing_.insert(id);
    const bool is_due = is_missing ? suspects_.contains(id) && catalog.applied() >= confirmed_index_
                                   : deleted_.contains(id) && !announced_.contains(id);
    if (!is_due) continue;
    // A tombstone must not hide the offsets of a new topic with the same name.
    const auto name = names_.find(id);
    const bool has_name = name != names_.end() && catalog.topic_named(name->second) == nullptr;
    TRY(logs_.propose(*log.replica, wire::groups::DropTopic{group, has_name ? name->second : "",
                                                            std::move(partitions), is_missing}));
  }
  return offsets.size();
}

void OffsetSweeper::end_pass() {
  phase_ = Phase::kIdle;
  announced_ = std::exchange(deleted_, {});
  std::erase_if(names_, [this](const auto& topic) {
    return context_.catalog.stored_topic(topic.first) == nullptr && !missing_.contains(topic.first);
  });
  suspects_.clear();
  if (!missing_.empty()) confirming_.emplace(confirm_missing());
}

Async<> OffsetSweeper::confirm_missing() {
  phase_ = Phase::kAsking;
  auto reading = context_.router.read_catalog_index();
  const Result<Index> confirmed = co_await reading;
  phase_ = Phase::kIdle;
  CO_ASSIGN(confirmed_index_, confirmed);
  suspects_ = missing_;
  co_return {};
}

}  // namespace strandlog::broker
