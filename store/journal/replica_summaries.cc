#include "store/journal/replica_summaries.h"

#include <algorithm>
#include <utility>

#include "store/memory/base_image.h"

namespace strandlog::store {
namespace {

bool names_last_entry(ItemKind kind) {
  return kind == ItemKind::kEntries || kind == ItemKind::kSegmentReference;
}

bool has_note(const std::vector<Item>& items) {
  return std::ranges::count(items, ItemKind::kNote, &Item::kind) > 0;
}

uint64_t hash_of(Uid uid, const ReplicaSummary& summary) {
  if (summary.life == Life::kDead) return 0;
  uint64_t hash = 0;
  for (const uint64_t field :
       {uid.value, static_cast<uint64_t>(summary.life), summary.term.value, summary.vote.value,
        summary.end.term.value, summary.end.last.value}) {
    hash += field + 0x9e3779b97f4a7c15U;  // a step of splitmix64
    hash = (hash ^ (hash >> 30)) * 0xbf58476d1ce4e5b9U;
    hash = (hash ^ (hash >> 27)) * 0x94d049bb133111ebU;
    hash ^= hash >> 31;
  }
  return hash;
}

void put_into(Item& item, const ReplicaSummary& summary) {
  item.argument = static_cast<uint16_t>(summary.life);
  item.last = summary.end.last;
  item.term = summary.end.term;
  item.vote = summary.vote;
  item.extra = summary.term.value;
}

}  // namespace

std::optional<ReplicaSummary> ReplicaSummary::in(const Item& item) {
  if (item.kind != ItemKind::kSummary && !names_last_entry(item.kind)) return std::nullopt;
  if (!is_life(item.argument) || item.uid == Uid{}) return std::nullopt;
  return ReplicaSummary{
      static_cast<Life>(item.argument), Term{item.extra}, item.vote, {item.term, item.last}};
}

std::optional<JournalDigest> JournalDigest::in(const std::vector<Item>& items) {
  const auto item = std::ranges::find(items, ItemKind::kDigest, &Item::kind);
  if (item == items.end()) return std::nullopt;
  return JournalDigest{item->extra, item->vote, RoundNumber{item->first.value},
                       RoundNumber{item->last.value}};
}

void ReplicaSummaries::set(Uid uid, const ReplicaSummary& summary) {
  const auto [known, is_new] = all_.try_emplace(uid, summary);
  if (!is_new) sum_ -= hash_of(uid, std::exchange(known->second, summary));
  sum_ += hash_of(uid, summary);
}

SummaryWriter::SummaryWriter(const std::map<Uid, ReplicaState>& replicas, RoundNumber last_note,
                             RoundNumber older_image)
    : last_note_(last_note), older_image_(older_image) {
  for (const auto& [uid, state] : replicas) set(uid, ReplicaSummary::of(state));
}

void SummaryWriter::set(Uid uid, const ReplicaSummary& summary) {
  summaries_.set(uid, summary);
  highest_term_ = std::max(highest_term_, summary.term);
  if (summary.life == Life::kDead) highest_dead_ = std::max(highest_dead_, uid);
}

void SummaryWriter::describe(std::vector<Item>& items, RoundNumber number,
                             RoundNumber older_image) {
  const auto& all = summaries_.all();
  std::vector<Uid> uids(recent_.begin(), recent_.end());
  const bool is_seal = items.size() == 1 && items.front().kind == ItemKind::kSeal;
  for (size_t i = 0; i < items.size(); ++i) {
    const Uid uid = items[i].uid;
    if (uid == Uid{} || belongs_to_image(items[i].kind)) continue;
    uids.push_back(uid);
    if (i + 4 * kRecent < items.size()) continue;
    std::erase(recent_, uid);
    recent_.push_back(uid);
    if (recent_.size() > kRecent) recent_.pop_front();
  }
  std::vector<Uid> dead;
  auto next = all.upper_bound(last_in_turn_);
  const bool names_all = all.size() <= (is_seal ? kInSeal : kRecent + kInTurn);
  const size_t in_turn = names_all ? all.size() : is_seal ? kInSeal - kRecent : kInTurn;
  for (size_t i = 0; i < in_turn; ++i, ++next) {
    if (next == all.end()) next = all.begin();
    uids.push_back(last_in_turn_ = next->first);
    if (next->second.life == Life::kDead && std::ranges::count(recent_, next->first) == 0)
      dead.push_back(next->first);
  }
  describe(items, std::move(uids), number, older_image);
  for (const Uid uid : dead) summaries_.forget(uid);
}

void SummaryWriter::describe_all(std::vector<Item>& items, RoundNumber number,
                                 RoundNumber older_image) {
  std::vector<Uid> uids;
  for (const auto& [uid, summary] : summaries_.all()) uids.push_back(uid);
  describe(items, std::move(uids), number, older_image);
}

// The item with a log's last entry has unused fields, so most replicas need no item of their own.
void SummaryWriter::describe(std::vector<Item>& items, std::vector<Uid> uids, RoundNumber number,
                             RoundNumber older_image) {
  const auto& all = summaries_.all();
  std::vector<Uid> described;
  for (Item& item : items) {
    if (!names_last_entry(item.kind)) continue;
    item.argument = 0;  // the boot commit repeats items
    const auto found = all.find(item.uid);
    if (found == all.end() || found->second.end != LogEnd{item.term, item.last}) continue;
    put_into(item, found->second);
    described.push_back(item.uid);
  }
  std::ranges::sort(described);
  std::ranges::sort(uids);
  uids.erase(std::unique(uids.begin(), uids.end()), uids.end());
  for (const Uid uid : uids) {
    if (std::ranges::binary_search(described, uid)) continue;
    if (const auto found = all.find(uid); found != all.end())
      put_into(items.emplace_back(Item{.kind = ItemKind::kSummary, .uid = uid}), found->second);
  }
  older_image_ = std::max(older_image_, older_image);
  items.push_back(digest());
  if (has_note(items)) last_note_ = number;
}

Item SummaryWriter::digest() const {
  return {.kind = ItemKind::kDigest,
          .first = Index{last_note_.value},
          .last = Index{older_image_.value},
          .vote = highest_dead_,
          .extra = summaries_.sum()};
}

void SummaryWriter::skip(const std::vector<Item>& items, RoundNumber number) {
  if (has_note(items)) last_note_ = number;
  for (const Item& item : items) {
    if (item.kind == ItemKind::kLife && item.argument == static_cast<uint16_t>(Life::kDead))
      summaries_.forget(item.uid);
  }
}

}  // namespace strandlog::store
