#include "broker/log/partition_log.h"

#include "broker/common/accepted_corruption.h"
#include "broker/log/offset_jump.h"
#include "broker/log/remote_reader.h"
#include "broker/replication/entry_runs.h"

namespace strandlog::broker {
namespace {

// Other entries lie between the parts, and so may the parts of other offsets.
std::vector<Bytes> select_parts(const store::ReadResult& result,
                                const store::CompactedPrefix& prefix, Offset& end) {
  size_t part = prefix.find(end);
  Index index = result.first.previous();
  return select_entries(result.pieces, [&](EntryKind) {
    index = index.plus(1);
    if (part == prefix.parts.size() || prefix.parts[part].index != index) return false;
    end = prefix.parts[part++].end;
    return true;
  });
}

Offset end_of_entries(ByteView entries, const GroupId& group) {
  for (;;) {
    const size_t size = kEntryHeaderBytes + load_le<uint32_t>(entries.data() + kEntryAtBodyBytes);
    if (size == entries.size()) return decode_entry_header(entries, group).value().next_offset();
    entries = entries.subspan(size);
  }
}

}  // namespace

std::optional<uint64_t> PartitionLog::count_deleted(const Replica& replica, Offset from) const {
  const Offset start = replicas_.log_start(replica);
  if (from >= start) return 0;
  uint64_t deleted = start.value - from.value;
  if (const auto jump = restored_end(catalog_, replica.spec.topic, replica.spec.partition)) {
    const Offset jump_end = RestoredTopic::of(catalog_, replica.spec.topic).min_offset;
    deleted -= wire::offsets_between(from, *jump, std::min(start, jump_end));
  }
  if (deleted > kLossMarkerOffsets) return std::nullopt;
  return deleted;
}

PartitionLog::Location PartitionLog::locate(const Replica& replica, Offset offset) const {
  if (const Offset start = replicas_.log_start(replica); offset < start)
    return is_dropped_jump(catalog_, replica.spec, offset, start) ? Location::kSkipped
                                                                  : Location::kDeleted;
  const store::ReplicaState& log = *replica.stored;
  if (offset >= log.start.offset) return Location::kLocal;
  if (log.start.has_remote()) return Location::kRemote;
  return log.prefix ? Location::kCompacted : Location::kDeleted;
}

PartitionLog::Outcome PartitionLog::read(const Replica& replica, const Query& query) {
  DiskRead begun{replicas_.new_ticket(), replica.spec.uid, query};
  store::ReadRequest request{begun.uid, query.from, query.last, query.max_bytes};
  request.is_exact = query.is_exact;
  request.read_class = store::ReadClass::kConsumer;
  switch (locate(replica, query.from)) {
    case Location::kSkipped:
      if (!query.is_of_copy) {
        const Bytes seal = seal_toward(replica, query.from, replicas_.log_start(replica));
        return Run{Location::kSkipped, {seal}, end_of_entries(seal, replica.spec.group)};
      }
      [[fallthrough]];
    case Location::kDeleted:
      return Error{Code::kExpired, "offset " + std::to_string(query.from.value) +
                                       " is before the log start offset " +
                                       std::to_string(replicas_.log_start(replica).value)};
    case Location::kRemote:
      return read_remote(replica, query);
    case Location::kCompacted: {
      begun.prefix = replica.stored->prefix;
      const size_t first = begun.prefix->find(query.from);
      request.from = begun.prefix->parts[first].index;
      request.last = begun.prefix->last_in_order(first, query.max_bytes).index;
      break;
    }
    case Location::kLocal:
      break;
  }
  store::ReadResult result;
  ASSIGN(const bool is_ready, store_.read(request, begun.ticket, result));
  if (is_ready) return run_of(replica, begun, result);
  return begun;
}

PartitionLog::Outcome PartitionLog::read_remote(const Replica& replica, const Query& query) {
  auto run = remote_->read(replica, {.from = query.from,
                                     .max_bytes = query.max_bytes,
                                     .reads_ahead = query.reads_ahead,
                                     .is_exact = query.is_exact});
  if (!run.ok()) return run.error().code == Code::kBusy ? Download{} : Download{run.error()};
  if (run->entries.empty())
    return Lost{run->end, "the records were corrupt on every replica before their upload"};
  if (!query.lists_aborted) run->aborted.clear();
  return Run{Location::kRemote, std::move(run->entries), run->end, true, std::move(run->aborted)};
}

// Compacted entries lie between the others, and a reader wants only one of the two kinds.
PartitionLog::Run PartitionLog::run_of(const Replica& replica, const DiskRead& begun,
                                       const store::ReadResult& result) const {
  const Query& query = begun.query;
  Run run{.end = query.from, .is_cut = true};
  if (begun.prefix) {
    run.location = Location::kCompacted;
    run.entries = select_parts(result, *begun.prefix, run.end);
    return run;
  }
  // A trim during the read may have dropped aborted transactions from the table.
  if (query.lists_aborted && query.from < replica.stored->start.offset) return run;
  run.is_cut = result.last < query.last;
  run.entries = select_entries(result.pieces, [](EntryKind kind) {
    return kind != EntryKind::kCompacted && !is_queue_state(kind);
  });
  if (run.entries.empty()) return run;
  run.end = end_of_entries(run.entries.back(), replica.spec.group);
  if (!query.lists_aborted) return run;
  for (const auto& one : replica.stored->producers.transactions().aborted_in(query.from, run.end))
    run.aborted.push_back({one.producer, one.epoch, one.first_offset, one.marker_offset});
  return run;
}

PartitionLog::Outcome PartitionLog::finish(const DiskRead& begun,
                                           const store::ReadDone& event) const {
  const Replica* replica = replicas_.find(begun.uid);
  const Query& query = begun.query;
  if (event.result.ok())
    return replica ? run_of(*replica, begun, *event.result) : Run{.end = query.from};
  if (event.result.error().code == Code::kBusy) return event.result.error();
  const std::string& why = event.result.error().text;
  std::optional<Offset> end;
  if (replica && replica->group && event.damaged)
    end = query.is_of_copy ? event.damaged->next : end_of_loss(*replica, event);
  if (end && begun.prefix) end = begun.prefix->parts[begun.prefix->find(query.from)].end;
  if (!end || *end <= query.from) return Error{Code::kFaulty, why};
  const char* who = query.is_of_copy ? "this replica does not have the records: "
                                     : "no replica has the records: ";
  return Lost{*end, who + why};
}

// If another replica has the entries, it is going to lead.
std::optional<Offset> PartitionLog::end_of_loss(const Replica& replica,
                                                const store::ReadDone& event) const {
  if (!event.damaged || !replica.leads()) return std::nullopt;
  const bool awaits_repair = !config_.archive.url.empty() &&
                             event.damaged->first < event.damaged->end &&
                             !is_unrepairable(replica, event.damaged->first);
  return awaits_repair ? std::nullopt : health_.behind_lost(replica, event.damaged->first);
}

bool PartitionLog::is_corrupt_on(const Replica& leader, BrokerId broker) const {
  return std::ranges::any_of(leader.group->membership().voters, [&](const raft::Member& one) {
    return one.broker == broker && health_.is_damaged({one.uid, one.broker, one.store});
  });
}

bool PartitionLog::is_loss_accepted(const Replica& replica, Offset end) const {
  const CatalogTopic* topic = catalog_.topic(replica.spec.topic);
  return topic != nullptr &&
         accepts_corruption(topic->settings, replica.spec.partition, end.previous());
}

void PartitionLog::set_unrepairable(const Replica& leader, Index first) {
  unrepairable_.emplace(leader.spec.uid, leader.group->term(), first);
}

bool PartitionLog::is_unrepairable(const Replica& leader, Index first) const {
  return unrepairable_.contains({leader.spec.uid, leader.group->term(), first});
}

Result<Offset> PartitionLog::seek(const Replica& replica, Offset from,
                                  const std::function<bool(const Summary&)>& wants) {
  const Location location = locate(replica, from);
  if (location == Location::kRemote) {
    return remote_->seek(replica, from, [&](const store::RemoteNode& node) {
      return wants({node.begin.offset, node.max_timestamp_ms, node.appended_ms});
    });
  }
  if (location != Location::kCompacted) return from;
  const store::CompactedPrefix& prefix = *replica.stored->prefix;
  size_t next = prefix.find(from);
  for (; next < prefix.parts.size(); ++next) {
    const store::CompactedPrefix::Part& part = prefix.parts[next];
    if (wants({prefix.begin_of(next), part.records > 0 ? part.max_timestamp_ms : -1,
               part.appended_ms}))
      break;
  }
  return std::max(from, prefix.begin_of(next));
}

// A compacted entry keeps only the append time of its newest record.
Result<Offset> PartitionLog::seek_appended(const Replica& replica, Offset from, int64_t ms) {
  ASSIGN(from, seek(replica, from, [ms](const Summary& one) { return one.appended_ms >= ms; }));
  if (locate(replica, from) != Location::kRemote) return from;
  ASSIGN(const RemoteReader::Run run, remote_->read(replica, {from, 1, ms}));
  return run.begin;
}

Offset PartitionLog::seek_records(const Replica& replica, Offset from) {
  const store::SharedPrefix& prefix = replica.stored->prefix;
  if (!prefix) return from;
  size_t part = prefix->find(from);
  while (part < prefix->parts.size() && prefix->parts[part].records == 0) ++part;
  return std::max(from, prefix->begin_of(part));
}

void PartitionLog::tick() {
  constexpr int64_t kCleanupMs = 10'000;
  if (turn_.now < next_cleanup_) return;
  next_cleanup_ = turn_.now.plus_ms(kCleanupMs);
  const auto term_as_leader = [this](Uid uid) {
    const Replica* replica = replicas_.find(uid);
    return replica && replica->leads() ? replica->group->term() : Term{};
  };
  std::erase_if(searches_, [&](const auto& one) { return term_as_leader(one.first) == Term{}; });
  std::erase_if(probe_reads_, [this](const auto& one) { return !searches_.contains(one.second); });
  std::erase_if(unrepairable_, [&](const auto& one) {
    return term_as_leader(std::get<Uid>(one)) != std::get<Term>(one);
  });
}

std::map<Uid, uint64_t> PartitionLog::take_remote_failures() {
  return remote_ ? remote_->cache.take_failures() : std::map<Uid, uint64_t>();
}

}  // namespace strandlog::broker
