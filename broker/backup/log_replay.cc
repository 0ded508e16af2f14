#include "broker/backup/log_replay.h"

#include "base/crc32c.h"
#include "base/endian.h"
#include "base/mutant.h"
#include "broker/catalog/queue_registry.h"
#include "broker/common/task_group.h"
#include "broker/queue/page_entries.h"

namespace strandlog::broker {
namespace {

// Places in a batch's header. The CRC covers all that follows it.
constexpr size_t kBatchCrcAt = 17, kBatchAfterCrc = 21, kBatchProducerIdAt = 43;
// No cluster hands out such an ID. A live producer's batch would otherwise pass for a duplicate.
constexpr uint64_t kRestoredProducer = uint64_t{1} << 62;

Error unexpected_content(const std::string& folder) {
  return {Code::kCorruption, folder + ": the objects do not have what the restore point lists"};
}

}  // namespace

Async<> LogReplay::run() {
  if (point_.needs_objects()) {
    AWAIT_ASSIGN(const store::ArchivedLog archived, context_.list_log(folder_, point_.start));
    CO_ASSIGN(objects_, point_.objects(archived, folder_));
  }
  // This finds an incomplete copy of a bucket. `backup verify` and the scrub check all objects.
  for (const store::RemoteNode& page : point_.remote.nodes)
    AWAIT_TRY(context_.send(store::download_node(point_.remote, page, context_.other_roots())));
  AWAIT_TRY(restore_start());
  AWAIT_TRY(restore_records());
  AWAIT_TRY(abort_transactions());
  AWAIT_TRY(restore_queues());
  AWAIT_TRY(context_.until([this] { return replica_.commit == log_.last; }));
  co_return {};
}

Async<> LogReplay::scan(Choose choose, Visit visit) {
  TaskGroup<store::ObjectResponse> downloads(kObjectsAtOnce);
  std::vector<const store::LogObject*> chosen;
  for (const store::LogObject& one : objects_) {
    if (!choose(one)) continue;
    chosen.push_back(&one);
    downloads.add([this, &one] { return context_.send(one.download(folder_, point_.group)); });
  }
  for (const store::LogObject* one : chosen) {
    auto downloading = downloads.next();
    auto downloaded = co_await downloading;
    // No listing has shown that a pack exists.
    if (!downloaded.ok() && downloaded.error().code == Code::kNotFound)
      co_return Error{Code::kCorruption, downloaded.error().text};
    CO_ASSIGN(const store::ObjectResponse object, std::move(downloaded));
    const std::vector<EntryView> entries = store::entries_in(object.body, point_.group);
    for (const EntryView& entry : entries) {
      if (!room_for(entry.whole.size()).ok()) AWAIT_TRY(await_room(entry.whole.size()));
      CO_TRY(visit(entry, one->is_lost));
    }
  }
  co_return {};
}

Async<> LogReplay::scan(Index first, Index last, Visit visit) {
  return scan(
      [=](const store::LogObject& one) {
        return one.last.index >= first && one.previous.index < last;
      },
      [=, visit = std::move(visit)](const EntryView& entry, bool is_lost) {
        const bool is_inside = entry.header.index >= first && entry.header.index <= last;
        return is_inside && !is_lost ? visit(entry, false) : Result<void>();
      });
}

Async<> LogReplay::await_room(uint64_t bytes) {
  AWAIT_TRY(context_.until([&] {
    const Result<void> room = room_for(bytes);
    return room.ok() || room.error().code != Code::kBusy;
  }));
  co_return room_for(bytes);
}

Result<EntryHeader> LogReplay::append(EntryKind kind, uint32_t offsets, ByteView body,
                                      int64_t time_ms) {
  return context_.replicas.propose(replica_, kind, offsets, body, time_ms);
}

// Loss markers take the offsets below the start, and a trim drops them, together with the parts of
// an interrupted attempt.
Async<> LogReplay::restore_start() {
  AWAIT_TRY(context_.until([this] { return log_.trims.empty(); }));
  const Offset first = std::max(point_.start_offset, point_.remote.end().offset);
  if (first == Offset{} || log_.next_offset > first || log_.prefix) co_return {};
  // Later entries inherit this time. Retention would take any with the time 0 for expired, and all
  // before it.
  const int64_t time_ms = point_.remote.empty() ? 0 : point_.remote.nodes.back().appended_ms;
  while (log_.next_offset < first) {
    AWAIT_TRY(await_room(kEntryHeaderBytes));
    const uint64_t left = first.value - log_.next_offset.value;
    CO_TRY(append(EntryKind::kLossMarker,
                  static_cast<uint32_t>(std::min(left, 2 * kLossMarkerOffsets)), {}, time_ms));
  }
  store::LogStart bare = log_end();
  if (!point_.remote.empty()) {
    store::RemoteLog remote = point_.remote;
    remote.catalog_index = context_.catalog.applied();
    bare.remote = std::make_shared<const store::RemoteLog>(std::move(remote));
  }
  AWAIT_TRY(trim_to(bare, nullptr));
  if (point_.prefix_at == Index{}) co_return {};
  const store::LogStart start = log_end();
  AWAIT_ASSIGN(const store::SharedPrefix prefix, restore_prefix());
  AWAIT_TRY(trim_to(start, prefix));
  co_return {};
}

// It needs no free space, because it may be what frees some.
Async<> LogReplay::trim_to(store::LogStart start, store::SharedPrefix prefix) {
  start.deleted = point_.deleted;
  const TrimGate::Proposal trim{TrimReason::kRestore, log_.start, std::move(start),
                                std::move(prefix)};
  CO_TRY(context_.replicas.trim_gate().propose(replica_, trim));
  AWAIT_TRY(context_.until([this] { return log_.trims.empty(); }));
  co_return {};
}

Async<store::SharedPrefix> LogReplay::restore_prefix() {
  store::SharedPrefix listed;
  AWAIT_TRY(
      scan(point_.prefix_at, point_.prefix_at, [&](const EntryView& entry, bool) -> Result<void> {
        ASSIGN(const store::WantedTrim trim,
               store::decode_trim_entry(entry.header.index, entry.body));
        listed = trim.prefix;
        return {};
      }));
  if (!listed || listed->parts.back().end != point_.start_offset)
    co_return unexpected_content(folder_);
  const auto prefix = std::make_shared<store::CompactedPrefix>(*listed);
  prefix->replaced.clear();
  prefix->pass.reset();
  std::map<Index, Index*> missing;
  int64_t newest_ms =
      0;  // retention drops the whole prefix with the first of its segments that expires
  for (auto& part : prefix->parts) {
    missing[part.index] = &part.index;
    newest_ms = std::max(newest_ms, part.appended_ms);
  }
  const Choose has_part = [&](const store::LogObject& object) {
    return missing.upper_bound(object.previous.index) != missing.upper_bound(object.last.index);
  };
  // Each attempt writes all parts again. So it first makes sure that it can read them.
  AWAIT_TRY(scan(has_part, [](const EntryView&, bool) { return Result<void>(); }));
  AWAIT_TRY(scan(has_part, [&](const EntryView& entry, bool) -> Result<void> {
    const auto part = missing.extract(entry.header.index);
    if (part.empty()) return {};
    ASSIGN(const EntryHeader header, append(EntryKind::kCompacted, 0, entry.body, newest_ms));
    *part.mapped() = header.index;
    return {};
  }));
  if (!missing.empty()) co_return unexpected_content(folder_);
  co_return store::SharedPrefix(prefix);
}

Async<> LogReplay::restore_records() {
  Offset chosen_to = log_.next_offset;
  const Choose has_records = [&](const store::LogObject& object) {
    if (object.end <= chosen_to || chosen_to >= point_.end) return false;
    chosen_to = object.end;
    return true;
  };
  AWAIT_TRY(scan(has_records, [this](const EntryView& entry, bool is_lost) -> Result<void> {
    const EntryHeader& header = entry.header;
    // It would otherwise keep a transaction open for each producer that a link has ever copied.
    const auto marker =
        header.kind == EntryKind::kMarker && !is_lost ? Marker::decode(entry.body) : std::nullopt;
    const bool ends_copied = marker && !marker->rest;
    if ((header.record_count == 0 && !ends_copied) || header.base_offset != log_.next_offset ||
        header.base_offset >= point_.end)
      return {};
    if (!is_lost && header.kind != EntryKind::kLossMarker) return append_batch(entry);
    TRY(append(EntryKind::kLossMarker, header.record_count, is_lost ? ByteView() : entry.body));
    return {};
  }));
  if (log_.next_offset < point_.end) co_return unexpected_content(folder_);
  co_return {};
}

Result<void> LogReplay::append_batch(const EntryView& entry) {
  ByteView body = entry.body;
  ASSIGN(const BatchHeader header, decode_batch_header(body));
  if (header.producer_id >= 0) {
    batch_.assign(body.begin(), body.end());
    body = batch_;
    store_be<uint64_t>(&batch_[kBatchProducerIdAt],
                       static_cast<uint64_t>(header.producer_id) | kRestoredProducer);
    store_be<uint32_t>(&batch_[kBatchCrcAt], crc32c(body.subspan(kBatchAfterCrc)));
  }
  TRY(append(entry.header.kind, entry.header.record_count, body, entry.header.append_time_ms));
  return {};
}

Async<> LogReplay::abort_transactions() {
  const auto& open = log_.producers.transactions().open();
  while (open.lower_bound(kRestoredProducer) != open.end() &&
         !is_mutant(Mutant::kRestoreLeavesTransactionsOpen)) {
    // A link copies only committed records. Its failover has aborted those that it did not keep.
    const auto& [producer, last] = *open.rbegin();
    const Marker marker{producer, last.epoch, 0, Marker::is_copied(producer)};
    const std::vector<uint8_t> body = marker.encode(log_.last_append_time_ms);
    AWAIT_TRY(await_room(body.size()));
    CO_TRY(append(EntryKind::kMarker, marker.commits ? 0 : 1, body));
  }
  co_return {};
}

Async<> LogReplay::load_queues(StateLoader& loader) {
  std::vector<std::pair<EntryKind, Bytes>> entries;
  AWAIT_TRY(scan(point_.queues_from, point_.queues_to, [&](const EntryView& entry, bool) {
    const EntryKind kind = entry.header.kind;
    if (is_queue_state(kind) && kind != EntryKind::kQueuePages)
      entries.emplace_back(kind, Bytes::copy(entry.body));
    return Result<void>();
  }));
  for (const auto& [kind, body] : entries) {
    CO_TRY(loader.apply(kind, body));
    const std::vector<Index> missing = loader.missing_entries();
    const Choose has_pages = [&](const store::LogObject& object) {
      return std::ranges::upper_bound(missing, object.previous.index) !=
             std::ranges::upper_bound(missing, object.last.index);
    };
    AWAIT_TRY(scan(has_pages, [&](const EntryView& entry, bool is_lost) {
      if (!is_lost) loader.add_pages(entry.header.index, entry.body);
      return Result<void>();
    }));
    for (const Index lost : missing) loader.add_pages(lost, {});
  }
  co_return {};
}

// The snapshot's last entry comes last, so an interrupted attempt leaves no state.
Async<> LogReplay::restore_queues() {
  if (point_.queues_to == Index{} || !log_.queue_entries.list.empty()) co_return {};
  const QueueSizes& sizes = context_.config.queues;
  StateLoader loader(nullptr, sizes.page_rows);
  AWAIT_TRY(load_queues(loader));
  std::map<std::string, StateLoader::Loaded> queues = loader.take();
  std::erase_if(queues, [this](const auto& one) {
    return std::ranges::count(point_.subscriptions, one.second.id) == 0 ||
           !find_subscription(context_.catalog, one.first, replica_.spec.topic);
  });
  if (queues.empty()) co_return {};
  PageEntries::States states;
  for (auto& [name, queue] : queues) {
    queue.id = find_subscription(context_.catalog, name, replica_.spec.topic)->id;
    queue.state.origin = {};  // a restore drops links
    if (context_.catalog.feature_level() < kLevelPagedJobs) CO_TRY(queue.state.end_paging());
    for (size_t part = 0; part < kPagedParts; ++part)
      queue.state.paged(part).forget_entries([](Index) { return true; });
    states.push_back(&queue.state);
  }
  PageEntries pages(sizes);
  const PageEntries::Append append_pages = [this](ByteView body) -> Result<Index> {
    ASSIGN(const EntryHeader header, append(EntryKind::kQueuePages, 0, body));
    return header.index;
  };
  for (bool is_done = false; !is_done;) {
    AWAIT_TRY(await_room(2 * sizes.entry_bytes));
    CO_ASSIGN(is_done, pages.write(states, sizes.entry_bytes, append_pages));
  }
  std::vector<QueueUpdate> snapshot;
  for (const auto& [name, queue] : queues)
    release_locks(snapshot.emplace_back(queue.state.whole(name, queue.id)));
  const std::vector<uint8_t> body = encode_queue_updates(snapshot);
  AWAIT_TRY(await_room(body.size()));
  CO_TRY(append(EntryKind::kQueueSnapshot, 0, body));
  co_return {};
}

}  // namespace strandlog::broker
