#include "broker/keys/key_view.h"

#include <algorithm>

#include "broker/catalog/key_checks.h"
#include "broker/common/accepted_corruption.h"

namespace strandlog::broker {
namespace {

Error in_open_transaction(const KeyName& name) {
  return {Code::kBusy, std::string(name.is_id ? "the message ID" : "the key") +
                           " has a record in an open transaction: retry"};
}

}  // namespace

KeyView::Outcome KeyView::outcome_of(const KeyedBatch& batch) const {
  if (!batch.producer) return Outcome::kCommitted;
  const store::TransactionTable& transactions = leader_.stored->producers.transactions();
  const auto open = transactions.open().find(*batch.producer);
  if (open != transactions.open().end() && open->second.first_offset <= batch.base)
    return Outcome::kOpen;
  const auto* ended = transactions.last_ended(*batch.producer);
  if (ended != nullptr && ended->marker_index > leader_.commit && ended->first_index != Index{} &&
      ended->first_offset <= batch.base)
    return Outcome::kOpen;
  const auto aborted = transactions.aborted_in(batch.base, batch.base.plus(1));
  return std::ranges::count(aborted, *batch.producer,
                            &store::TransactionTable::Transaction::producer) > 0
             ? Outcome::kAborted
             : Outcome::kCommitted;
}

Error KeyView::failed(const Error& error) const {
  indexer_.rebuild(error);
  return {Code::kBusy, "the index of keys cannot be read, and is being built again: retry"};
}

Result<std::optional<KeyHit>> KeyView::last_in_tail(const KeyName& name, Offset end,
                                                    std::optional<int64_t> producer) const {
  const Offset indexed = indexer_.index().head().end;
  std::optional<KeyHit> found;
  bool is_open = false;
  if (indexed >= end) return found;
  indexer_.tail().search(name, [&](const KeyedBatch& batch, const KeyHit& hit) {
    if (hit.offset < indexed) return false;
    const Outcome outcome = hit.offset < end ? outcome_of(batch) : Outcome::kAborted;
    if (outcome == Outcome::kAborted) return true;
    is_open = outcome == Outcome::kOpen && batch.producer != producer;
    found = hit;
    return false;
  });
  if (is_open) return in_open_transaction(name);
  return found;
}

Result<std::optional<KeyHit>> KeyView::last_kept(std::string_view key, Offset end) const {
  const KeyName name = KeyName::of(key);
  end = std::min(end, end_);
  ASSIGN(const std::optional<KeyHit> found, last_in_tail(name, end, std::nullopt));
  if (found) return found;
  const KeyIndex& index = indexer_.index();
  context_.page_reads += index.head().runs.size();
  const auto indexed = find_last(index.rows(), index.head().runs, name, end);
  if (!indexed.ok()) return failed(indexed.error());
  return *indexed;
}

Result<std::optional<KeyHit>> KeyView::last_record(std::string_view key) const {
  ASSIGN(const std::optional<KeyHit> found, last_kept(key, end_));
  if (const auto loss = unaccepted_loss(found ? found->offset.plus(1) : Offset{}))
    return error_of(*loss);
  return found;
}

Result<std::optional<KeyHit>> KeyView::find_id(const RecordKeys& keys, size_t entry,
                                               const IdProbe* probe,
                                               std::optional<int64_t> producer) const {
  const KeyName name = keys.name_of(keys.entries()[entry]);
  const int64_t since_ms = context_.turn.append_ms() - message_id_window_ms(topic_);
  const KeyIndex& index = indexer_.index();
  ASSIGN(std::optional<KeyHit> found, last_in_tail(name, end_, producer));
  if (probe != nullptr && probe->since_ms > since_ms) probe = nullptr;
  if (!found) {
    std::span<const KeyRun> runs = index.head().runs;
    while (probe != nullptr && !runs.empty() && runs.front().end <= probe->end)
      runs = runs.subspan(1);
    context_.page_reads += runs.size();
    const auto indexed = find_last(index.rows(), runs, name, end_, since_ms);
    if (!indexed.ok()) return failed(indexed.error());
    found = *indexed || probe == nullptr ? *indexed : probe->last[entry];
  }
  if (found && (found->append_ms <= since_ms || found->offset < index.head().begin)) found.reset();
  return found;
}

Result<KeyView::History> KeyView::history(std::string_view key, Offset from, size_t limit) const {
  const KeyName name = KeyName::of(key);
  const KeyIndex& index = indexer_.index();
  const KeyHead& head = index.head();
  from = std::max(from, head.begin);
  History page{.next = std::max(from, end_), .is_end = true};
  Offset to = end_;
  const auto loss = std::ranges::upper_bound(head.losses, from, {}, &wire::KeyLoss::end);
  if (from < end_ && loss != head.losses.end() && loss->begin < end_) {
    to = std::max(from, loss->begin);
    page = {{}, *loss, loss->end, loss->end >= end_};
    page.loss->is_accepted = context_.log.is_loss_accepted(leader_, loss->end);
  }
  if (from >= to) return page;
  context_.page_reads += head.runs.size();
  if (const auto found = find_all(index.rows(), head.runs, name, from, to, limit + 1, page.offsets);
      !found.ok())
    return failed(found.error());
  std::optional<Offset> first_open;
  if (page.offsets.size() <= limit && head.end < to) {
    std::vector<Offset> newer;
    indexer_.tail().search(name, [&](const KeyedBatch& batch, const KeyHit& hit) {
      if (hit.offset < std::max(from, head.end)) return false;
      const Outcome outcome = hit.offset < to ? outcome_of(batch) : Outcome::kAborted;
      if (outcome == Outcome::kCommitted) newer.push_back(hit.offset);
      if (outcome != Outcome::kOpen) return true;
      first_open = hit.offset;
      newer.clear();
      return true;
    });
    page.offsets.insert(page.offsets.end(), newer.rbegin(), newer.rend());
  }
  if (page.offsets.size() <= limit && !first_open) return page;
  if (page.offsets.empty()) return in_open_transaction(name);
  page.offsets.resize(std::min(page.offsets.size(), limit));
  const Offset next = page.offsets.back().plus(1);
  return History{std::move(page.offsets), {}, next};
}

std::optional<wire::KeyLoss> KeyView::unaccepted_loss(Offset from) const {
  for (const wire::KeyLoss& loss : indexer_.index().head().losses) {
    if (loss.end > from && loss.begin < end_ && !context_.log.is_loss_accepted(leader_, loss.end))
      return loss;
  }
  return std::nullopt;
}

Error KeyView::error_of(const wire::KeyLoss& loss) const {
  constexpr size_t kMaxNamedPartitions = 100;
  const uint32_t partition = leader_.spec.partition;
  // A forced recovery's loss ends at the offset floor. So every broker advises the same command.
  SettingMap settings = topic_.settings;
  for (uint32_t other = 0, named = 0;
       !loss.is_corrupt && other < topic_.partitions.size() && named < kMaxNamedPartitions;
       ++other) {
    const Offset floor = topic_.partitions[other].offset_floor;
    if (floor == Offset{} || accepts_corruption(settings, other, floor.previous())) continue;
    std::string more = with_accepted_corruption(settings, other, floor.previous());
    settings[kAcceptedCorruption] = std::move(more);
    ++named;
  }
  return {Code::kLost,
          "offsets " + std::to_string(loss.begin.value) + " to " + std::to_string(loss.end.value) +
              " of " + topic_.name + "/" + std::to_string(partition) +
              (loss.is_corrupt ? " are corrupt" : " are lost") +
              ", and may have had a key's last record; to accept that, run `strandlog topic set " +
              topic_.name + " " + kAcceptedCorruption + "=" +
              with_accepted_corruption(settings, partition, loss.end.previous()) + "`"};
}

}  // namespace strandlog::broker
