#include "broker/link/copied_transactions.h"

namespace strandlog::broker {
namespace {

constexpr Offset kAllOffsets{UINT64_MAX};
constexpr int64_t kAwaitMarkersMs = 1500;

/// For each copied producer that has batches to commit, the offset below which they are.
std::map<int64_t, Offset> due_commits(const Catalog& catalog, const Replica& leader) {
  std::map<int64_t, Offset> due;
  const auto& open = leader.stored->producers.transactions().open();
  const CatalogTopic* topic = catalog.topic(leader.spec.topic);
  if (topic == nullptr || open.lower_bound(Marker::kCopiedProducer) == open.end()) return due;
  wire::PartitionCut cut{{topic->id, leader.spec.partition}, kAllOffsets};
  const LinkRow* link = link_of(catalog, *topic);
  const std::string name = link != nullptr ? link->name : "";
  const LinkProgress& progress = progress_of_link(catalog, name);
  if (link != nullptr && progress.cut && link->state != LinkRow::State::kPromoted &&
      !progress.topics.contains(topic->name)) {
    const auto& all = progress.cut->partitions;
    const auto found = std::ranges::lower_bound(all, cut.where, {}, &wire::PartitionCut::where);
    if (found == all.end() || found->where != cut.where) return due;
    cut = *found;
  }
  for (auto one = open.lower_bound(Marker::kCopiedProducer); one != open.end(); ++one)
    due[one->first] = cut.end;
  for (const auto& [producer, first] : cut.open) {
    if (const auto end = due.find(producer | Marker::kCopiedProducer); end != due.end())
      end->second = std::min(end->second, first);
  }
  std::erase_if(due,
                [&](const auto& one) { return one.second <= open.at(one.first).first_offset; });
  return due;
}

bool has_uncommitted_marker(const Replica& leader, int64_t producer) {
  const auto* ended = leader.stored->producers.transactions().last_ended(producer);
  return ended != nullptr && ended->marker_index > leader.commit;
}

/// The first entry that has no offset below this one.
Async<Marker::Position> position_of(LinkContext& context, const Replica& leader, Offset offset) {
  const wire::TopicPartition where{leader.spec.topic, leader.spec.partition};
  offset = std::max({offset, context.replicas.log_start(leader), leader.stored->start.offset});
  const Marker::Position end{leader.stored->last.plus(1), leader.stored->next_offset};
  if (offset >= end.offset) co_return end;
  auto reading = context.read_own(where, offset, 1);
  const auto read = co_await reading;
  // Corrupt records have split their transactions anyway, and must not keep the topic read-only.
  if (!read.ok() && read.error().code == Code::kLost) co_return end;
  CO_TRY(read);
  const EntryHeader& entry = read->first_entry;
  if (entry.next_offset() <= offset) co_return Error{Code::kBusy, "its records are not committed"};
  co_return entry.base_offset == offset
      ? Marker::Position{entry.index, offset}
      : Marker::Position{entry.index.plus(1), entry.next_offset()};
}

// The store can undo only the last marker of a producer.
Result<void> append_copy_marker(LinkContext& context, Replica& leader, const Marker& marker) {
  if (has_uncommitted_marker(leader, marker.producer)) return {};
  const std::vector<uint8_t> body = marker.encode(context.turn.wall_ms);
  TRY(context.store.room_to_follow(kEntryHeaderBytes + body.size()));
  TRY(context.replicas.propose(leader, EntryKind::kMarker, marker.commits ? 0 : 1, body, 0));
  return {};
}

Async<> commit_due(LinkContext& context, Uid uid, Term term) {
  std::map<Offset, Marker::Position> positions;
  const std::map<int64_t, Offset> due = due_commits(context.catalog, *context.led(uid, term));
  for (const auto& one : due) {
    if (!positions.contains(one.second)) {
      AWAIT_ASSIGN(positions[one.second],
                   position_of(context, *context.led(uid, term), one.second));
    }
    Replica* leader = context.led(uid, term);
    if (leader == nullptr) co_return Error{Code::kNoLeader, "its leader here is changing"};
    const auto& open = leader->stored->producers.transactions().open();
    const Marker::Position rest = positions[one.second];
    // Another request may have come first.
    if (!open.contains(one.first) || open.at(one.first).first_offset >= one.second) continue;
    const bool has_rest = context.copied_batches(*leader).end_of(one.first) > rest.offset;
    CO_TRY(append_copy_marker(context, *leader,
                              {.producer = one.first,
                               .commits = true,
                               .rest = has_rest ? std::optional(rest) : std::nullopt}));
    if (!has_rest) context.copied_batches(*leader).ends.erase(one.first);
  }
  co_return {};
}

Result<void> abort_rest(LinkContext& context, Replica& leader) {
  const LinkRow* link = link_of(context.catalog, *context.catalog.topic(leader.spec.topic));
  if (link == nullptr || link->state != LinkRow::State::kFailedOver ||
      !due_commits(context.catalog, leader).empty())
    return Error{Code::kStale, "its transactions cannot be aborted now"};
  auto open = leader.stored->producers.transactions().open();  // a copy, because markers change it
  for (const auto& [producer, one] : std::exchange(open, {})) {
    if (Marker::is_copied(producer))
      TRY(append_copy_marker(
          context, leader, {.producer = producer, .rest = {{one.first_index, one.first_offset}}}));
  }
  return {};
}

}  // namespace

void add_transactions(const LinkContext& context, const Replica& leader, wire::CopyReport& report) {
  const auto* first = leader.stored->producers.transactions().first_undecided(leader.commit);
  if (first == nullptr || !Marker::is_copied(first->producer)) return;
  report.unsettled = std::max<uint64_t>(leader.high_watermark.value - leader.stable().end.value, 1);
  report.is_pending = !due_commits(context.catalog, leader).empty();
  const auto& open = leader.stored->producers.transactions().open();
  report.is_pending |=
      first->marker_index != Index{} || std::ranges::any_of(open, [&](const auto& one) {
        return has_uncommitted_marker(leader, one.first);
      });
}

Async<> settle_transactions(LinkContext& context, wire::TopicPartition where, bool aborts_rest) {
  Replica* leader = context.locator.leading(where).replica;
  if (leader == nullptr || leader->stored->fault || !leader->group->committed_in_term())
    co_return {};
  const Uid uid = leader->spec.uid;
  const Term term = leader->group->term();
  if (aborts_rest) {
    CO_TRY(abort_rest(context, *leader));
  } else {
    AWAIT_TRY(commit_due(context, uid, term));
  }
  const Index last =
      context.led(uid, term) != nullptr ? context.led(uid, term)->stored->last : Index{};
  AWAIT_TRY(context.until(
      [&] { return context.led(uid, term) == nullptr || context.led(uid, term)->commit >= last; },
      context.turn.now.plus_ms(kAwaitMarkersMs)));
  co_return {};
}

}  // namespace strandlog::broker
