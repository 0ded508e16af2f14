#include "broker/keys/key_indexes.h"

#include <algorithm>

#include "broker/catalog/key_checks.h"
#include "broker/common/counters.h"
#include "broker/view/topic_expiry.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kFindKeyIndexesMs = 200, kWatchKeysMs = 1000, kCleanKeyIndexesMs = 2000;
constexpr int64_t kFlushKeyIndexesMs = 15'000, kLongKeyWaitMs = 30'000;
constexpr size_t kMaxKeyReports = 4096, kMaxKeyTailBytes = 32u << 20;

std::string partition_name(const Replica& replica) {
  return replica.spec.topic_name + "/" + std::to_string(replica.spec.partition);
}

std::string progress_of(const Replica& replica) {
  const Offset end = replica.stored->next_offset;
  if (!replica.indexed_to) return "has not begun to index the keys of " + partition_name(replica);
  return "has indexed the keys of " + partition_name(replica) + " up to offset " +
         std::to_string(replica.indexed_to->value) + " of " + std::to_string(end.value) +
         (replica.stable().end <= *replica.indexed_to && replica.stable().last < replica.commit
              ? ", and waits for an open transaction"
              : "");
}

}  // namespace

KeyIndexes::KeyIndexes(KeyContext& context, SpaceAccount& space)
    : context_(context), space_(space), sweep_(context.replicas) {
  context_.replicas.trim_gate().set_key_rule(
      [this](const Replica& replica) { return needs_of(replica); });
  auto machines = context_.state_store.machines();
  if (!machines.ok()) return;
  std::ranges::sort(*machines);
  for (const std::string& machine : *machines) {
    if (!machine.starts_with(KeyIndex::kMachinePrefix)) continue;
    auto index = KeyIndex::load(context_.state_store, {context_.state_reader, machine});
    // A crash can bring back one that was discarded. follow() checks whichever is kept.
    if (!index || partitions_.contains(index->head().replica)) {
      context_.state_store.discard(machine);
      continue;
    }
    const Uid uid = index->head().replica;
    partitions_[uid].indexer = std::make_unique<KeyIndexer>(context_, uid, std::move(index));
  }
}

KeyIndexer* KeyIndexes::follow(Replica& replica) {
  const CatalogTopic* topic = context_.catalog.topic(replica.spec.topic);
  if (topic == nullptr || !topic->keys) return nullptr;
  const Uid uid = replica.spec.uid;
  std::unique_ptr<KeyIndexer>& indexer = partitions_[uid].indexer;
  if (!indexer) {
    indexer = std::make_unique<KeyIndexer>(context_, uid, nullptr);
    context_.changed.insert(uid);
  }
  return indexer->follow(replica, *topic) ? indexer.get() : nullptr;
}

Result<KeyView> KeyIndexes::view(Replica& leader, Offset end) {
  const CatalogTopic* topic = context_.catalog.topic(leader.spec.topic);
  if (topic == nullptr || !topic->keys) {
    if (context_.is_catalog_current()) return no_key_index(leader.spec.topic_name);
    return Error{Code::kBusy, "the leader is still loading the catalog: retry"};
  }
  KeyIndexer* indexer = follow(leader);
  if (indexer == nullptr || !indexer->covers(end))
    return Error{Code::kBusy, "the leader " + progress_of(leader) + ": retry"};
  return KeyView(context_, *indexer, leader, *topic, end);
}

std::shared_ptr<const IdProber> KeyIndexes::prober_for(const wire::TopicPartition& where) {
  Replica* leader = context_.locator.leading(where).replica;
  const KeyIndexer* indexer = leader != nullptr ? follow(*leader) : nullptr;
  if (indexer == nullptr)
    return std::make_shared<const IdProber>([](const RecordKeys&) { return std::nullopt; });
  const KeyHead& head = indexer->index().head();
  const int64_t since_ms =
      context_.turn.append_ms() - message_id_window_ms(*context_.catalog.topic(where.topic));
  std::vector<KeyRun> runs;
  std::ranges::copy_if(head.runs, std::back_inserter(runs),
                       [&](const KeyRun& run) { return run.newest_id_ms >= since_ms; });
  return std::make_shared<const IdProber>(
      [rows = indexer->index().rows(), runs = std::move(runs), end = head.end,
       since_ms](const RecordKeys& keys) -> std::optional<IdProbe> {
        IdProbe probe{end, since_ms};
        for (const RecordKeys::Entry& entry : keys.entries()) {
          const auto last = entry.is_id ? find_last(rows, runs, keys.name_of(entry), end, since_ms)
                                        : std::optional<KeyHit>();
          if (!last.ok()) return std::nullopt;
          probe.last.push_back(*last);
        }
        return probe;
      });
}

Result<void> KeyIndexes::check_keeps_keys(const CatalogTopic& topic) const {
  const auto allowed = topic.settings.find(kKeyExpiryAllowed);
  if (allowed != topic.settings.end() && allowed->second == "true") return {};
  const ExpiryRule rule = configured_retention(
      context_.catalog.settings_of(topic, context_.config.id), context_.config.lifetimes);
  if (rule.ms < 0 && rule.bytes < 0) return {};
  return Error{Code::kInvalidArgument,
               "retention can delete a key's last record from topic \"" + topic.name +
                   "\", so it refuses conditions: set retention.ms=-1 and retention.bytes=-1, or "
                   "cleanup.policy=compact, or key.expiry.allowed=true"};
}

void KeyIndexes::report_misplaced_key(const Replica& leader) {
  constexpr int64_t kMisplacedEventMs = 60'000;
  const auto found = partitions_.find(leader.spec.uid);
  if (found == partitions_.end() || context_.turn.now < found->second.next_misplaced_event) return;
  found->second.next_misplaced_event = context_.turn.now.plus_ms(kMisplacedEventMs);
  context_.reporter.tell_of(leader.spec.uid, events::kMisplacedKeyRefused, {});
}

std::vector<Uid> KeyIndexes::indexing(size_t most) const {
  return {indexing_.begin(),
          std::next(indexing_.begin(), static_cast<ptrdiff_t>(std::min(most, indexing_.size())))};
}

// A topic whose records have no IDs expires and is compacted as it would without the index.
// Compaction would also remove the marker of a loss, which an index that is built later must see.
TrimGate::KeyNeeds KeyIndexes::needs_of(const Replica& replica) {
  constexpr int64_t kForEverMs = int64_t{1} << 60;
  const CatalogTopic* topic = context_.catalog.topic(replica.spec.topic);
  if (topic == nullptr || !topic->keys) return {};
  const int64_t window_ms = message_id_window_ms(*topic);
  KeyIndexer* indexer = follow(*context_.replicas.find(replica.spec.uid));
  const Offset end = replica.stored->next_offset;
  // Records that are not indexed yet may have IDs. Sparing them must not keep a full disk full.
  const bool is_stuck =
      indexer != nullptr ? indexer->lacks_space() : !context_.state_store.abandoned().empty();
  if (!is_stuck && (indexer == nullptr || !indexer->covers(end)))
    return {"key index", window_ms, window_ms};
  if (indexer == nullptr) return {};
  const int64_t since_ms = std::max<int64_t>(context_.turn.expiry_ms() - window_ms, 0);
  const bool has_ids = indexer->tail().has_ids() ||
                       std::ranges::any_of(indexer->index().head().runs, [&](const KeyRun& run) {
                         return run.newest_id_ms > since_ms;
                       });
  const int64_t spared_ms = has_ids ? window_ms : 0;
  const auto loss = KeyView(context_, *indexer, replica, *topic, end).unaccepted_loss({});
  if (loss && !loss->is_corrupt) return {"lost keys", spared_ms, kForEverMs};
  return {has_ids ? "message IDs" : "", spared_ms, spared_ms};
}

void KeyIndexes::on_event(const ReplicaEvent& event) {
  using Kind = ReplicaEvent::Kind;
  if (event.kind != Kind::kReadReady && partitions_.contains(event.uid))
    context_.changed.insert(event.uid);
}

void KeyIndexes::tick() {
  const Time now = context_.turn.now;
  sweep_.start(now, kFindKeyIndexesMs, context_.catalog.shared_version());
  sweep_.step(now, [this](const Replica& replica) {
    const CatalogTopic* topic = context_.catalog.topic(replica.spec.topic);
    if (topic == nullptr || !topic->keys) return false;
    context_.changed.insert(replica.spec.uid);
    return !replica.stored->trims.empty();
  });
  if (now >= next_clean_up_) clean_up();
}

// It notices what no event tells: a removed replica, or an index that was turned off.
void KeyIndexes::clean_up() {
  const Time now = context_.turn.now;
  next_clean_up_ = now.plus_ms(kCleanKeyIndexesMs);
  uint64_t bytes = 0;
  for (auto next = partitions_.begin(); next != partitions_.end();) {
    auto& [uid, partition] = *next;
    const auto stored = context_.store.replicas().find(uid);
    const bool is_stored =
        stored != context_.store.replicas().end() && stored->second.life != store::Life::kDead;
    const CatalogTopic* topic =
        is_stored ? context_.catalog.stored_topic(stored->second.spec.topic) : nullptr;
    if (is_stored && (topic == nullptr || topic->keys || !context_.is_catalog_current())) {
      bytes += partition.indexer->stored_bytes();
      ++next;
      continue;
    }
    partition.indexer->discard();
    wake(uid, partition, Time{INT64_MAX});
    indexing_.erase(uid);
    if (Replica* replica = context_.replicas.find(uid)) {
      replica->indexed_to.reset();
      replica->is_indexing = false;
    }
    next = partitions_.erase(next);
  }
  context_.metrics.counters[counter_name("key_index_bytes")] = bytes;
  context_.metrics.counters[counter_name("key_indexes_incomplete")] = indexing_.size();
  if (!context_.is_unflushed || now < next_flush_) return;
  context_.is_unflushed = false;
  next_flush_ = now.plus_ms(kFlushKeyIndexesMs);
  context_.state_store.start_flush();
}

void KeyIndexes::resume() {
  while (!timers_.empty() && timers_.begin()->first <= context_.turn.now) {
    const Uid uid = timers_.extract(timers_.begin()).value().second;
    partitions_.at(uid).wakes_at.reset();
    context_.changed.insert(uid);
  }
  shrink_tails();
  context_.room_bytes = space_.room_for_indexes();
  for (const Uid uid : std::exchange(context_.changed, {})) advance(uid);
  space_.reserve_for_indexes(context_.reserved_bytes);
  send_reports();
}

// The largest one is the cause, and other partitions must not wait for its transaction.
void KeyIndexes::shrink_tails() {
  while (context_.tail_bytes > kMaxKeyTailBytes) {
    const auto largest = std::ranges::max_element(
        partitions_, {}, [](const auto& one) { return one.second.indexer->tail().memory_bytes(); });
    KeyIndexer& indexer = *largest->second.indexer;
    indexer.shrink_tail(indexer.tail().memory_bytes() / 2);
  }
}

Result<void> KeyIndexes::check_transaction_size(Replica& leader, int64_t producer) {
  const KeyIndexer* indexer = follow(leader);
  if (indexer == nullptr || !indexer->is_gap_oversized() ||
      indexer->covers(leader.stored->next_offset))
    return {};
  const auto& open = leader.stored->producers.transactions().open();
  const auto own = open.find(producer);
  if (own == open.end() || own->second.first_offset > indexer->index().head().end) return {};
  return Error{
      Code::kInvalidArgument,
      "the partition has got more than 16 MiB of keys and message IDs since this transaction "
      "began, which is the limit for one with IDs: abort it, and use shorter ones"};
}

Time KeyIndexes::next_deadline() const {
  if (!context_.changed.empty()) return {};
  return timers_.empty() ? Time{INT64_MAX} : timers_.begin()->first;
}

void KeyIndexes::wake(Uid uid, Partition& partition, Time at) {
  if (partition.wakes_at == at) return;
  if (partition.wakes_at) timers_.erase({*std::exchange(partition.wakes_at, std::nullopt), uid});
  if (at != Time{INT64_MAX}) timers_.emplace(partition.wakes_at.emplace(at), uid);
}

void KeyIndexes::advance(Uid uid) {
  Replica* replica = context_.replicas.find(uid);
  KeyIndexer* indexer = replica != nullptr ? follow(*replica) : nullptr;
  const auto found = partitions_.find(uid);
  if (found == partitions_.end()) return;
  Partition& partition = found->second;
  const CatalogTopic* topic = replica ? context_.catalog.topic(replica->spec.topic) : nullptr;
  if (topic == nullptr || !topic->keys) {
    partition.indexer->suspend();
    indexing_.erase(uid);
    return;
  }
  const bool is_watched = watch_leader(*replica, partition, indexer);
  Time next = indexer != nullptr ? indexer->advance(*replica) : Time{INT64_MAX};
  if (is_watched || indexer == nullptr)
    next = std::min(next, context_.turn.now.plus_ms(kWatchKeysMs));
  wake(uid, partition, next);
  if (replica->is_indexing) {
    indexing_.insert(uid);
  } else {
    indexing_.erase(uid);
  }
}

bool KeyIndexes::watch_leader(Replica& leader, Partition& partition, KeyIndexer* indexer) {
  const Time now = context_.turn.now;
  const Offset end = leader.stored->next_offset;
  const bool is_incomplete =
      leader.leads() &&
      (indexer == nullptr ? leader.is_indexing
                          : !indexer->covers(std::min(end, leader.high_watermark)));
  if (!is_incomplete) partition.incomplete_since.reset();
  if (!leader.leads()) return false;
  Conditions& conditions = context_.reporter.conditions();
  if (is_incomplete &&
      now >= partition.incomplete_since.emplace(partition.incomplete_since.value_or(now))
                 .plus_ms(kLongKeyWaitMs))
    conditions.raise(condition_kind("key-index-incomplete"), progress_of(leader));
  if (indexer == nullptr) return is_incomplete;

  const CatalogTopic& topic = *context_.catalog.topic(leader.spec.topic);
  const wire::KeyChecks& checks = topic.keys.value();
  const wire::TopicPartition where{topic.id, leader.spec.partition};
  const std::optional<bool> has_misplaced = indexer->verdict(leader, checks.since);
  const wire::ReportKeyChecks::Item report{where, checks.since, has_misplaced.value_or(false)};
  const bool reports = has_misplaced && is_news(context_.catalog, report);
  if (reports && reports_.size() < kMaxKeyReports) reports_[where] = report;
  if (report.has_misplaced)
    conditions.raise(condition_kind("keys-misplaced"),
                     "leads " + partition_name(leader) +
                         ", which has keys of other partitions: replay the topic into a new one "
                         "with key.index=true, or set key.partitioner");
  const KeyView view(context_, *indexer, leader, topic, end);
  const auto loss = view.unaccepted_loss({});
  if (loss)
    conditions.raise(condition_kind("keys-lost"), "has found that " + view.error_of(*loss).text);
  return is_incomplete || reports || report.has_misplaced || loss;
}

// A report that is lost is made again, for as long as the catalog lacks it.
void KeyIndexes::send_reports() {
  if (reports_.empty() || is_reporting_) return;
  wire::ReportKeyChecks request;
  for (const auto& [where, report] : std::exchange(reports_, {})) request.items.push_back(report);
  is_reporting_ = context_.router
                      .send_to_leader(kCatalogPartition, {{}, std::move(request)},
                                      [this](const Router::Response&) { is_reporting_ = false; })
                      .ok();
}

}  // namespace strandlog::broker
