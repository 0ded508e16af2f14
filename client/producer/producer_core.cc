// ProducerCore: taking, packing and sending batches. What answers do: producer_answers.cc.
#include "client/producer/producer_core.h"

#include <algorithm>

#include "base/endian.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

// Frames of one request; far below what a message may have, and enough for a full request.
constexpr size_t kMaxFrames = 512;
static_assert(kMaxFrames <= wire::kMaxBlobFrames);

// Both have Kafka's numbers.
Codec codec_of(Compression compression) { return static_cast<Codec>(compression); }

// A request with a large record needs time to travel and to be replicated: a second for 2 MiB.
int64_t transfer_ms(const std::vector<Bytes>& batches) {
  const size_t bytes = batches.front().size();
  return bytes > kMostMessageBytes ? static_cast<int64_t>(bytes / 2048) : 0;
}

/// A batch from a log, as this producer would have built it.
strandlog::Result<Bytes> as_own_batch(std::string& stored, const ProducerStamp& stamp) {
  const MutableByteView batch(reinterpret_cast<uint8_t*>(stored.data()), stored.size());
  ASSIGN(const BatchHeader header, decode_batch_header(batch));
  set_base_offset(batch, {});
  set_leader_epoch(batch, -1);
  // The attributes are the first field that the CRC covers.
  store_be(batch.data() + kBatchCrcBegin,
           static_cast<uint16_t>((header.attributes & BatchHeader::kCodecMask) | stamp.attributes));
  return Bytes::take(restamped(batch, stamp));
}

}  // namespace

ProducerCore::ProducerCore(RequestTable& requests, Router& router, AnyBroker& any,
                           BatchSource& source, const ProducerConfig& config, int64_t fence_id,
                           ProducerPace pace)
    : requests_(requests),
      router_(router),
      any_(any),
      source_(source),
      config_(config),
      id_(is_numbered() ? -1 : fence_id),
      pace_(pace) {}

ProducerCore::~ProducerCore() {
  any_.cancel(asks_number_);
  for (const auto& [key, id] : request_ids_) requests_.cancel(id);
}

void ProducerCore::turn(Time now) {
  if (closed_) return;
  now_ = now;
  leave_silent(now);
  for (auto it = active_.begin(); it != active_.end();) {
    Queue& queue = queues_[*it++];  // expire() may take it out of the set
    expire(now, queue);
    restart(now, queue);
  }
  collect(now);
  if (id_ < 0 && !active_.empty()) ask_for_number(now);
  if (id_ >= 0) {
    for (auto& [address, slots] : sendable(now)) send_all(now, address, std::move(slots));
  }
  if (!settled_.empty()) source_.settle(std::exchange(settled_, {}));
}

// What waits for a broker that is silent need not wait for the request's timeout once others lead
// all of it. The link goes with it: nothing of it may arrive late.
void ProducerCore::leave_silent(Time now) {
  for (const auto& [address, requests] : in_flight_) {
    if (requests == 0 || !requests_.is_silent(now, address)) continue;
    size_t gone = 0, left = 0;  // partitions
    for (Slot slot : active_) {
      const Queue& queue = queues_.at(slot);
      if (queue.requests == 0 || queue.leader != address) continue;
      const auto& [topic, partition] = queue.where;
      router_.doubt(topic);
      std::string leader = router_.leader_of(topic, static_cast<uint32_t>(partition));
      ++(leader.empty() || leader == address ? left : gone);
    }
    if (gone > 0 && left == 0)
      requests_.drop(now, address,
                     "the broker stopped responding, and its partitions have new leaders");
  }
}

// ------------------------------------------------------------------------------------- taking

// An open batch leaves when it has waited for linger. Without one: when nothing of this producer is
// under way to its leader, or after kGatherMs, for others may keep that one busy for ever; what is
// stopped or queued already keeps gathering.
bool ProducerCore::may_take_open(Time now, const GatheredBatch& gathered) {
  constexpr int64_t kGatherMs = 10;
  const bool lingers = config_.linger.count() > 0;
  if (!lingers) {
    auto queue = queues_.find(gathered.slot);
    if (queue != queues_.end() && !queue->second.batches.empty()) return false;
    std::string leader =
        router_.leader_of(gathered.where.topic, static_cast<uint32_t>(gathered.where.partition));
    auto busy = in_flight_.find(leader);
    if (busy == in_flight_.end() || busy->second == 0) return true;
  }
  Time due = gathered.opened.plus_ms(lingers ? config_.linger.count() : kGatherMs);
  if (now >= due) return true;
  next_linger_ = std::min(next_linger_, due);
  return false;
}

void ProducerCore::collect(Time now) {
  next_linger_ = kNoDeadline;
  std::vector<GatheredBatch> gathered;
  source_.collect([&](const GatheredBatch& open) { return may_take_open(now, open); }, gathered);
  for (GatheredBatch& batch : gathered) enqueue(std::move(batch));
}

void ProducerCore::collect_everything() {
  std::vector<GatheredBatch> gathered;
  source_.collect([](const GatheredBatch&) { return true; }, gathered);
  for (GatheredBatch& batch : gathered) enqueue(std::move(batch));
}

void ProducerCore::enqueue(GatheredBatch gathered) {
  Queue& queue = queues_[gathered.slot];
  if (queue.where.topic.empty()) {
    queue.slot = gathered.slot;
    queue.where = gathered.where;
  }
  Batch batch;
  batch.id = gathered.id * kIdsOfBatch;
  const bool is_stored = !gathered.stored.empty();
  batch.records = is_stored ? static_cast<uint32_t>(gathered.callbacks.size())
                            : static_cast<uint32_t>(gathered.builder.record_count());
  batch.memory_bytes = gathered.memory_bytes;
  batch.callbacks = std::move(gathered.callbacks);
  batch.callbacks.shrink_to_fit();
  batch.hashed_for = gathered.hashed_for;
  batch.needs_index = gathered.needs_index;
  batch.condition = gathered.condition;
  batch.expires = gathered.opened.plus_ms(config_.delivery_timeout.count());
  const ProducerStamp stamp = next_stamp(queue, batch.records);
  auto bytes = is_stored ? as_own_batch(gathered.stored, stamp) : packed(gathered.builder, stamp);
  if (bytes.ok()) {
    batch.packed = std::move(*bytes);
  } else {
    batch.state = State::kRefused;
    batch.error = public_error(bytes.error());
  }
  if (gathered.builder.estimated_bytes() <= config_.batch_size) {
    gathered.builder.clear();
    settled_.builders.push_back(std::move(gathered.builder));
  }
  queue.batches.push_back(std::move(batch));
  active_.insert(gathered.slot);
  if (queue.batches.back().state == State::kRefused) advance(queue);
}

strandlog::Result<Bytes> ProducerCore::packed(const BatchBuilder& builder,
                                              const ProducerStamp& stamp) const {
  // Brokers and consumers unpack no more than this by default.
  constexpr size_t kMaxCompressedBytes = 64u << 20;
  const bool compresses = builder.estimated_bytes() <= kMaxCompressedBytes;
  ASSIGN(auto bytes,
         builder.build(compresses ? codec_of(config_.compression) : Codec::kNone, stamp));
  // What does not compress may grow past the limit that the plain batch keeps.
  if (bytes.size() > builder.estimated_bytes()) {
    ASSIGN(bytes, builder.build(Codec::kNone, stamp));
  }
  return Bytes::take(std::move(bytes));
}

// ------------------------------------------------------------------------------------ sending

bool ProducerCore::has_unsent(const Queue& queue) const {
  return std::any_of(queue.batches.begin(), queue.batches.end(),
                     [](const Batch& batch) { return batch.state == State::kUnsent; });
}

// A stopped partition goes on when nothing of it is under way any more.
void ProducerCore::restart(Time now, Queue& queue) {
  if (!queue.stopped || queue.requests > 0 || now < queue.retry_at) return;
  queue.stopped = false;
  ++queue.attempt;
  if (queue.begins_epoch) begin_epoch(queue);
  for (Batch& batch : queue.batches) {
    if (batch.state == State::kSent) batch.state = State::kUnsent;
  }
}

std::string ProducerCore::usable_leader(Time now, Queue& queue) {
  std::string address =
      router_.leader_of(queue.where.topic, static_cast<uint32_t>(queue.where.partition));
  if (!address.empty()) requests_.want(now, address);
  if (!address.empty() && requests_.is_up(address)) {
    queue.refresh_backoff.reset();
    queue.refresh_at = {};
    return address;
  }
  // A link that is only just connecting is worth a moment; no leader at all is not.
  if (queue.refresh_at == Time{}) {
    if (address.empty()) router_.want(queue.where.topic);
    queue.refresh_at = now.plus_ms(queue.refresh_backoff.next_ms());
  } else if (now >= queue.refresh_at) {
    router_.want(queue.where.topic);
    queue.refresh_at = now.plus_ms(queue.refresh_backoff.next_ms());
  }
  return {};
}

std::map<std::string, std::vector<Slot>> ProducerCore::sendable(Time now) {
  std::map<std::string, std::vector<Slot>> by_leader;
  std::vector<Slot> order(active_.lower_bound(rotation_), active_.end());
  order.insert(order.end(), active_.begin(), active_.lower_bound(rotation_));
  for (Slot slot : order) {
    Queue& queue = queues_[slot];
    follow_topic(queue.where.topic);
    refuse_misplaced(queue);
    refuse_unindexed(queue);
    if (auto gone = router_.why_gone(queue.where)) {
      fail_gone(queue, std::move(*gone));
      continue;
    }
    if (queue.stopped || queue.requests >= pace_.requests_per_partition || !has_unsent(queue)) {
      continue;
    }
    std::string address = usable_leader(now, queue);
    if (address.empty()) continue;
    // Batches still under way to another leader: their order there is not ours to rely on.
    if (queue.requests > 0 && queue.leader != address) continue;
    by_leader[address].push_back(slot);
  }
  return by_leader;
}

void ProducerCore::send_all(Time now, const std::string& address, std::vector<Slot> slots) {
  if (throttles_.is_paused(now, address)) return;
  const size_t window = throttles_.needs_caution(now, address) ? 1 : pace_.requests_per_leader;
  while (in_flight_[address] < window && !slots.empty()) {
    Outgoing outgoing;
    outgoing.address = address;
    wire::ProduceRequest request;
    request.acks = static_cast<uint8_t>(config_.acks);
    request.transactional_id = config_.transactional_id;
    request.transaction = transaction_;
    Sent sent{address, {}};
    size_t bytes = 0;
    std::vector<Slot> left;
    for (Slot slot : slots) {
      SentItem item{slot, {}, {}};
      if (pack(slot, outgoing, request, item, bytes)) sent.items.push_back(std::move(item));
      const Queue& queue = queues_[slot];
      if (has_unsent(queue) && queue.requests < pace_.requests_per_partition) left.push_back(slot);
    }
    if (sent.items.empty()) return;
    rotation_ = sent.items.back().slot + 1;
    slots = std::move(left);
    if (!submit(now, std::move(outgoing), std::move(request), std::move(sent))) return;
  }
}

// Adds the partition's next batches to the request, as far as there is room.
bool ProducerCore::pack(Slot slot, Outgoing& outgoing, wire::ProduceRequest& request,
                        SentItem& item, size_t& bytes) {
  Queue& queue = queues_[slot];
  const TopicRoute* route = router_.topic(queue.where.topic);
  if (route == nullptr) return false;
  wire::ProduceRequest::Item packed_item{
      {route->id, static_cast<uint32_t>(queue.where.partition)}, 0, queue.attempt};
  size_t place = 0;
  for (Batch& batch : queue.batches) {
    if (is_numbered() && place++ >= wire::kProducerWindow) break;
    if (batch.state != State::kUnsent) {
      if (is_numbered() && !item.batches.empty()) break;  // those of an item follow one another
      continue;
    }
    // A broker of an earlier version would ignore its condition.
    if (batch.needs_index && !route->key_partitioner) break;
    bool fits = bytes == 0 || bytes + batch.packed.size() <= config_.max_request_size;
    if (!fits || outgoing.blobs.size() >= kMaxFrames) break;
    // Several large ones at once would exceed the broker's limit on a connection's backlog.
    if (batch.packed.size() > kMostMessageBytes &&
        (bytes > 0 || in_flight_[outgoing.address] > 0)) {
      bytes += config_.max_request_size;  // others would keep the leader busy for ever
      break;
    }
    bool alone = batch.id < queue.alone_until;
    if (alone && (!item.batches.empty() || queue.requests > 0)) break;
    batch.state = State::kSent;
    restamp(batch);
    packed_item.needs_index |= batch.needs_index;
    if (batch.condition)
      packed_item.conditions.push_back(
          {packed_item.frames, *batch.condition == kNoRecord
                                   ? wire::kAbsentKey
                                   : Offset{static_cast<uint64_t>(*batch.condition)}});
    ++packed_item.frames;
    bytes += batch.packed.size();
    outgoing.blobs.push_back(batch.packed);
    item.batches.push_back({batch.id, batch.records});
    if (alone) break;
  }
  if (item.batches.empty()) return false;
  item.topic = route->id;
  // Without a response, it would never learn of a new term.
  if (config_.acks != Acks::kNone) follow_term(queue, *route);
  packed_item.term = queue.term;
  item.names_term = queue.term != Term{};
  request.items.push_back(std::move(packed_item));
  ++queue.requests;
  queue.leader = outgoing.address;
  return true;
}

void ProducerCore::count_sending(const Sent& sent) {
  ++settled_.requests;
  for (const SentItem& item : sent.items) {
    Queue& queue = queues_[item.slot];
    for (const SentBatch& one : item.batches) {
      Batch* batch = find(queue, one.id);
      ++settled_.sent_batches;
      if (batch->maybe_written && !is_numbered()) settled_.possible_duplicates += batch->records;
    }
  }
}

bool ProducerCore::submit(Time now, Outgoing outgoing, wire::ProduceRequest request, Sent sent) {
  count_sending(sent);
  outgoing.body = std::move(request);
  outgoing.deadline = now.plus_ms(config_.request_timeout.count() + transfer_ms(outgoing.blobs));
  if (config_.acks == Acks::kNone) {
    bool accepted = requests_.send_only(now, std::move(outgoing));
    for (const SentItem& item : sent.items) {
      Queue& queue = queues_[item.slot];
      --queue.requests;
      if (accepted) {
        written(queue, item, nullptr);
      } else {
        failed(
            queue, item,
            public_error(strandlog::Code::kBusy, "the send queue to " + sent.address + " is full"),
            false, false);
      }
      advance(queue);
      if (queue.batches.empty()) next_linger_ = now;  // what gathered behind them waits for nobody
    }
    return accepted;
  }
  outgoing.drop_link_on_timeout = true;
  ++in_flight_[sent.address];
  uint64_t key = next_key_++;
  sent_[key] = std::move(sent);
  uint64_t id = requests_.send(now, std::move(outgoing),
                               [this, key](Reply reply) { on_reply(key, std::move(reply)); });
  request_ids_[key] = id;
  if (!requests_.has_failed(id)) return true;
  // It never left. Nothing may go before it: its partitions stop here, not when the reply is told.
  for (const SentItem& item : sent_[key].items) stop(now, queues_[item.slot]);
  return false;
}

// Until what is under way is answered; then the partition begins anew.
void ProducerCore::stop(Time now, Queue& queue) {
  if (queue.stopped) return;
  queue.stopped = true;
  queue.retry_at = now.plus_ms(queue.backoff.next_ms(false));
}

Time ProducerCore::next_deadline() const {
  if (closed_) return kNoDeadline;
  if (!settled_.empty()) return Time{0};
  Time next = std::min(next_linger_, throttles_.next_deadline(now_));
  if (id_ < 0 && asks_number_ == 0 && !active_.empty()) next = std::min(next, asks_again_);
  for (Slot slot : active_) {
    const Queue& queue = queues_.at(slot);
    next = std::min(next, queue.batches.front().expires);
    if (queue.stopped && queue.requests == 0) next = std::min(next, queue.retry_at);
    if (!queue.stopped && queue.refresh_at != Time{} && has_unsent(queue)) {
      next = std::min(next, queue.refresh_at);
    }
  }
  return next;
}

}  // namespace strandlog::client
