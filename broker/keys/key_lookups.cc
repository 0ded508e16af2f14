#include "broker/keys/key_lookups.h"

#include <algorithm>

#include "broker/catalog/key_checks.h"
#include "broker/common/counters.h"
#include "broker/replication/entry_runs.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxKeyRequests = 1000, kMaxKeyReads = 64;
constexpr size_t kKeyResponseBytes = 1u << 20;
constexpr int64_t kAwaitIndexMs = 100, kIndexPollMs = 2, kKeyPageMs = 500;

Result<void> check_key_query(const wire::ReadKeysRequest::Item& query, const CatalogTopic& topic) {
  if (query.key.size() > wire::kMaxIndexedKeyBytes)
    return Error{Code::kTooLarge, "the index has only keys of at most " +
                                      std::to_string(wire::kMaxIndexedKeyBytes) + " bytes"};
  if (!topic.keys) return {};
  TRY(check_keys_are_placed(topic));
  if (key_placement_of(topic).partition_of(query.key) == query.where.partition) return {};
  return Error{Code::kStale, "the key belongs in another partition: refresh the metadata"};
}

}  // namespace

KeyLookups::KeyLookups(KeyContext& context, KeyIndexes& indexes)
    : context_(context),
      indexes_(indexes),
      lookups_total_(context.metrics.counters[counter_name("key_lookups_total")]),
      reads_(context.scheduler, kMaxKeyReads) {}

void KeyLookups::handle(const ReplyTo& to, wire::ReadKeysRequest request, Time deadline) {
  if (request.items.size() > wire::ReadKeysRequest::kMaxItems)
    return to.fail(Code::kTooLarge, "a request can look up at most 512 keys");
  if (serving_.size() >= kMaxKeyRequests)
    return to.fail(Code::kBusy, "1000 requests for keys are already waiting: retry");
  lookups_total_ += request.items.size();
  serving_.push_back({to, serve(std::move(request), deadline)});
}

void KeyLookups::respond() {
  std::erase_if(serving_, [](Serving& one) {
    if (!one.task.is_done()) return false;
    PendingResponse response = one.task.take();
    one.to.answer(std::move(response.body), std::move(response.records));
    return true;
  });
}

Task<PendingResponse> KeyLookups::serve(wire::ReadKeysRequest request, Time deadline) {
  std::map<wire::TopicPartition, Task<bool>> confirmations;
  for (const Query& query : request.items) {
    if (confirmations.contains(query.where)) continue;
    if (Replica* leader = context_.locator.leading(query.where).replica)
      confirmations.emplace(query.where, context_.confirm(*leader, deadline));
  }
  std::set<wire::TopicPartition> confirmed;
  for (auto& confirmation : confirmations) {
    const bool is_confirmed = co_await confirmation.second;
    if (is_confirmed) confirmed.insert(confirmation.first);
  }
  Progress progress{deadline};
  std::vector<std::optional<Task<Found>>> lookups(request.items.size());
  for (size_t i = 0; i < lookups.size(); ++i) {
    if (confirmed.contains(request.items[i].where))
      lookups[i].emplace(look_up(request.items[i], progress));
  }
  wire::ReadKeysAnswer answer;
  std::vector<Bytes> frames;
  size_t bytes = 0;
  for (size_t i = 0; i < lookups.size(); ++i) {
    const wire::TopicPartition& where = request.items[i].where;
    Found found{
        {where, to_wire_error({Code::kStale, "no majority has confirmed the leader: retry"})}};
    if (auto& lookup = lookups[i]) {
      Task<Found>& task = *lookup;
      found = co_await task;
    }
    if (found.item.error && is_retriable(found.item.error->code)) {
      const auto located = context_.locator.leading(where);
      if (!located.replica) found.item.error = located.error;
    }
    if (!found.batch.empty() && bytes > 0 &&
        bytes + found.batch.estimated_bytes() > 2 * kKeyResponseBytes)
      found = {{where, {}, true}};
    if (!found.batch.empty()) {
      bytes += found.batch.estimated_bytes() + found.item.records.size() * sizeof(Offset) * 2;
      frames.push_back(Bytes::take(found.batch.build(Codec::kNone).value()));
    }
    answer.items.push_back(std::move(found.item));
  }
  PendingResponse response{{}, std::move(answer), std::move(frames)};
  co_return response;
}

Task<KeyLookups::Found> KeyLookups::look_up(const Query& query, Progress& progress) {
  Slots::Ticket ticket(reads_);
  co_await ticket.granted;
  if (progress.bytes >= kKeyResponseBytes || context_.turn.now >= progress.deadline)
    co_return Found{{query.where, {}, true}};
  Found found{{query.where}};
  auto finding = query.limit == 0 ? find_latest(query, progress.deadline, found)
                                  : find_history(query, progress.deadline, found);
  const Result<void> done = co_await finding;
  if (!done.ok()) co_return Found{{query.where, to_wire_error(done.error())}};
  if (!found.batch.empty()) progress.bytes += found.batch.estimated_bytes();
  co_return found;
}

bool KeyLookups::has_time_left() {
  if (context_.turn.now >= counts_until_) {
    counts_until_ = context_.turn.now.plus_ms(1);
    earlier_reads_ = context_.page_reads;
  }
  return context_.page_reads - earlier_reads_ < KeyContext::kPageReadsPerTurn;
}

Async<KeyView> KeyLookups::view_for(const Query& query) {
  while (!has_time_left()) {
    auto yielding = context_.pause(1);
    co_await yielding;
  }
  std::optional<Offset> end;
  for (const Time until = context_.turn.now.plus_ms(kAwaitIndexMs);;) {
    Replica* leader = context_.locator.leading(query.where).replica;
    if (leader == nullptr || !leader->group->committed_in_term())
      co_return Error{Code::kStale, "the leadership has changed: retry"};
    CO_TRY(check_key_query(query, *context_.catalog.topic(query.where.topic)));
    if (!end) end = std::min(query.to, leader->high_watermark);
    Result<KeyView> view = indexes_.view(*leader, *end);
    if (view.ok() || view.error().code != Code::kBusy || leader->is_indexing ||
        context_.turn.now >= until)
      co_return view;
    auto waiting = context_.pause(kIndexPollMs);
    co_await waiting;
  }
}

Async<> KeyLookups::find_latest(const Query& query, Time deadline, Found& found) {
  AWAIT_ASSIGN(const KeyView view, view_for(query));
  CO_ASSIGN(const std::optional<KeyHit> last, view.last_record(query.key));
  if (!last || (last->is_tombstone && !query.only_offset)) co_return {};
  found.item.last_offset = last->offset;
  if (query.only_offset) co_return {};
  auto reading = read_records(query, {&found.item.last_offset, 1}, deadline, found);
  const Result<Offset> read = co_await reading;
  if (found.item.loss) {
    Replica* leader = context_.locator.leading(query.where).replica;
    if (leader == nullptr) co_return Error{Code::kStale, "the leadership has changed: retry"};
    CO_ASSIGN(const KeyView now, indexes_.view(*leader, {}));
    if (!found.item.loss->is_accepted) co_return now.error_of(*found.item.loss);
    indexes_.follow(*leader)->rebuild({Code::kLost, "it names records whose loss was accepted"});
  } else if (!read.ok()) {
    co_return read.error();
  }
  if (found.batch.empty()) co_return Error{Code::kBusy, "the key's record was just removed: retry"};
  co_return {};
}

Async<> KeyLookups::find_history(const Query& query, Time deadline, Found& found) {
  AWAIT_ASSIGN(const KeyView view, view_for(query));
  const size_t limit = std::min(query.limit, wire::ReadKeysRequest::kMaxRecords);
  CO_ASSIGN(const KeyView::History page, view.history(query.key, query.from, limit));
  const Replica& leader = *context_.locator.leading(query.where).replica;
  wire::ReadKeysAnswer::Item& item = found.item;
  item.log_start = context_.replicas.log_start(leader);
  if (leader.stored->prefix) item.compacted_to = leader.stored->prefix->compacted_end();
  const Time until = context_.turn.now.plus_ms(kKeyPageMs);
  for (std::span<const Offset> rest = page.offsets; !rest.empty();) {
    auto reading = read_records(query, rest, deadline, found);
    const Result<Offset> end = co_await reading;
    item.next = item.loss ? item.loss->end : rest.front();
    if (item.loss || (!end.ok() && !found.batch.empty())) co_return {};
    CO_TRY(end);
    item.next = *end;
    rest = {std::ranges::lower_bound(rest, *end), rest.end()};
    if (!rest.empty() && (found.is_full || context_.turn.now >= until)) co_return {};
  }
  item.loss = page.loss;
  item.next = page.next;
  item.is_end = page.is_end;
  co_return {};
}

Async<Offset> KeyLookups::read_records(const Query& query, std::span<const Offset> offsets,
                                       Time deadline, Found& found) {
  const Replica* leader = context_.locator.leading(query.where).replica;
  if (leader == nullptr) co_return Error{Code::kStale, "the leadership has changed: retry"};
  const Uid uid = leader->spec.uid;
  const GroupId group = leader->spec.group;
  auto reading = context_.read(
      uid, {.from = offsets.front(), .last = leader->commit, .is_exact = true}, deadline);
  const PartitionLog::Outcome outcome = co_await reading;
  leader = context_.replicas.find(uid);
  if (const auto* error = std::get_if<Error>(&outcome)) co_return Error{Code::kBusy, error->text};
  if (const auto* lost = std::get_if<PartitionLog::Lost>(&outcome)) {
    found.item.loss = {offsets.front(), lost->end, true,
                       leader != nullptr && context_.log.is_loss_accepted(*leader, lost->end)};
    co_return Error{Code::kLost, lost->why};
  }
  const auto& run = std::get<PartitionLog::Run>(outcome);
  if (run.end <= offsets.front()) co_return Error{Code::kBusy, "the log has changed: retry"};
  std::vector<EntryView> entries;
  for_each_entry(run.entries, group, [&](const EntryView& entry) {
    const EntryContent content = classify(entry.header, entry.body);
    if (!entry.body.empty() &&
        (content == EntryContent::kRecords || content == EntryContent::kCompactedRecords))
      entries.push_back(entry);
    return true;
  });
  const std::span<const Offset> wanted(offsets.begin(), std::ranges::lower_bound(offsets, run.end));
  for (const EntryView& entry : entries) {
    auto unpacking = unpack({uid, entry.header.base_offset, entry.header.body_crc}, entry.body,
                            run.entries, wanted);
    const auto batch = co_await unpacking;
    CO_TRY(batch);
    const std::vector<RecordView>& records = batch.value()->records;
    const bool has_times = entry.header.kind == EntryKind::kData;
    for (const Offset offset : wanted) {
      const auto place = std::ranges::lower_bound(records, offset, {}, &RecordView::offset);
      if (place == records.end()) break;
      const RecordView& record = *place;
      if (record.offset != offset || !record.key || text_of(*record.key) != query.key) continue;
      found.is_full =
          !found.batch.empty() && found.batch.estimated_bytes_with(record) > kKeyResponseBytes;
      if (found.is_full) co_return record.offset;
      CO_TRY(found.batch.add(record));
      found.item.records.push_back({record.offset, has_times ? entry.header.append_time_ms : 0});
    }
  }
  co_return std::min(run.end, wanted.back().plus(1));
}

Async<std::shared_ptr<const UnpackedBatch>> KeyLookups::unpack(BatchCache::Name name, ByteView body,
                                                               const std::vector<Bytes>& owners,
                                                               std::span<const Offset> offsets) {
  constexpr int32_t kMaxCachedRecords = 16'384;
  const BatchCache::Found cached = batches_.find(name);
  if (cached.batch) co_return cached.batch;
  CO_ASSIGN(const BatchHeader header, decode_batch_header(body));
  const bool keeps_all = cached.is_repeated && header.record_count <= kMaxCachedRecords &&
                         body.size() < BatchCache::kMaxBytes / 8;
  const auto batch = std::make_shared<UnpackedBatch>();
  if (keeps_all) {  // the entries may share a much larger buffer
    batch->body = Bytes::copy(body);
    body = batch->body;
    batch->records.reserve(static_cast<size_t>(std::max(header.record_count, 0)));
  }
  const std::function<Result<void>()> job =
      [batch, owners, body, keeps_all, wanted = std::vector(offsets.begin(), offsets.end()),
       limit = std::max<size_t>(context_.config.max_unpacked_bytes, body.size())] {
        return visit_records(body, limit, batch->scratch, [&](const RecordView& record) {
          if (keeps_all || (record.offset >= wanted.front() &&
                            std::ranges::binary_search(wanted, record.offset)))
            batch->records.push_back(record);
          return keeps_all || record.offset < wanted.back();
        });
      };
  auto unpacking = context_.compute(scan_cost(body), job);
  const Result<void> visited = co_await unpacking;
  CO_TRY(visited);
  if (keeps_all) batches_.keep(name, batch);
  co_return std::shared_ptr<const UnpackedBatch>(batch);
}

}  // namespace strandlog::broker
