#include "broker/queue/queues.h"

#include <algorithm>

#include "broker/catalog/backup_rows.h"
#include "broker/common/counters.h"
#include "broker/queue/job_indexes.h"
#include "broker/queue/queue_fetches.h"
#include "broker/queue/queue_offsets.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kQueueMetricsMs = 1000;
// Each may start reads that are served from memory in the same turn.
constexpr size_t kQueuePassesPerTurn = 2;

class QueueService final : public Queues {
 public:
  QueueService(const ShardContext& context, PartitionLog& log, EntrySizes& sizes, KeyIndexes& keys,
               JobPool* pool)
      : pages_(context.state_store, context.store.boot_id().value,
               context.config.queues.memory_bytes),
        context_{context, log, keys, pages_, pool},
        indexes_(context_, sizes) {
    context.replicas.trim_gate().set_queue_keeper([this](Replica& replica, Index last) {
      const auto led = replica.stored->queue_entries.list.empty()
                           ? partitions_.find(replica.spec.uid)
                           : partitions_.open(replica);
      return led.queues ? led.queues->keep_state(replica, last) : Result<void>();
    });
    context.replicas.set_before_transfer([this](Replica& replica) {
      if (const auto led = partitions_.find(replica.spec.uid); led.queues)
        led.queues->hand_over(replica);
    });
  }

  void handle(const ReplyTo& to, wire::QueueFetchRequest request, uint32_t deadline_ms,
              std::function<bool()> may_take, FetchScope scope) override {
    fetches_.handle(to, std::move(request), deadline_ms, std::move(may_take), std::move(scope));
  }
  bool has_session(uint64_t session, const FetchScope& scope) const override {
    return fetches_.sessions().has(session, scope);
  }
  void handle(const ReplyTo& to, wire::QueueOffsetsRequest request, uint32_t deadline_ms) override {
    offsets_.handle(to, std::move(request), deadline_ms);
  }

  std::optional<std::string> find_broken_invariant() override {
    for (auto& [uid, partition] : partitions_.all()) {
      auto broken = partition.find_broken_invariant();
      if (broken && !pages_.failure()) return broken;
    }
    return std::nullopt;
  }

  void on_read(const store::ReadDone& event) override {
    const auto load = context_.loads.extract(event.ticket);
    if (load.empty()) return;
    const auto led = partitions_.find(load.mapped());
    if ((led.queues && led.queues->log().on_read(*led.replica, event)) ||
        indexes_.on_read(load.mapped(), event))
      context_.changed.insert(load.mapped());
  }

  void tick() override {
    const bool has_new_catalog = std::exchange(seen_catalog_, context_.catalog.serving_version()) !=
                                 context_.catalog.serving_version();
    if (has_new_catalog) follow_subscriptions();
    for (const auto& [deadline, uid] : context_.deadlines) {
      if (!has_new_catalog && deadline > context_.turn.now) break;
      context_.changed.insert(uid);
    }
    indexes_.tick();
    offsets_.advance(true);
    keep_pages();
    if (context_.turn.now < next_metrics_) return;
    next_metrics_ = context_.turn.now.plus_ms(kQueueMetricsMs);
    update_metrics();
    fetches_.forget_silent_members();
    const auto is_full = [this](const auto& one) { return context_.health.is_full(one.first); };
    if (std::ranges::none_of(context_.catalog.brokers(), is_full)) context_.bytes_on_full_disks = 0;
  }

  void on_event(const ReplicaEvent& event, const Replica* replica) override {
    if (event.kind == ReplicaEvent::Kind::kDurable) return;
    if (replica && event.kind == ReplicaEvent::Kind::kCommitted) indexes_.on_commit(*replica);
    if (const auto led = partitions_.find(event.uid); led.queues) {
      if (event.kind == ReplicaEvent::Kind::kReadReady) led.queues->log().on_read_index(event.read);
      context_.changed.insert(event.uid);
    } else if (replica && replica->leads() &&
               (!replica->stored->queue_entries.list.empty() ||
                context_.queues_of_topics.contains(replica->spec.topic))) {
      partitions_.open(*context_.replicas.find(event.uid));
    }
  }

  void run() override {
    passes_ = 0;
    context_.changed.merge(std::exchange(context_.decoding, {}));
  }

  void resume() override {
    if (context_.changed.empty() || ++passes_ > kQueuePassesPerTurn) return;
    for (const Uid uid : std::exchange(context_.changed, {})) {
      const auto led = partitions_.find(uid);
      if (led.queues) led.queues->advance(*led.replica);
      fetches_.on_changed(uid);
      if (led.queues) {
        led.queues->advance(*led.replica);  // reads ahead of what the requests have taken
        led.queues->flush(*led.replica);
      }
      indexes_.advance(uid, [&](const std::string& queue) {
        return led.queues ? led.queues->indexed_state(queue) : nullptr;
      });
    }
    offsets_.advance(false);
    wake_starved();
    keep_pages();
  }

  void expire() override { fetches_.expire(); }

  Time next_deadline() const override {
    return context_.changed.empty() ? fetches_.next_deadline() : Time{};
  }

 private:
  void follow_subscriptions() {
    auto& queues_of_topics = context_.queues_of_topics;
    queues_of_topics.clear();
    for (const auto& [queue, topics] : context_.catalog.configs().tables().subscriptions) {
      for (const auto& [id, subscription] : topics) {
        const CatalogTopic* topic = context_.catalog.topic(id);
        if (topic != nullptr && !is_being_restored(*topic)) queues_of_topics[id].push_back(queue);
      }
    }
    for (const auto& [id, queues] : queues_of_topics) {
      for (const CatalogPartition& partition : context_.catalog.topic(id)->partitions) {
        const wire::CatalogReplica* own = partition.on(context_.self.address.broker);
        Replica* replica = own ? context_.replicas.find(own->uid) : nullptr;
        if (replica && replica->leads()) partitions_.open(*replica);
      }
    }
  }

  void keep_pages() {
    if (const std::optional<Error> failure = pages_.failure()) {
      page_problem_ = failure->text;
      partitions_.open_again();
      pages_.recover();
    }
    if (context_.turn.now < spill_again_) return;
    const Result<void> spilled = pages_.spill();
    if (spilled.ok() || spilled.error().code == Code::kBusy) return;
    spill_again_ = context_.turn.now.plus_ms(kQueueMetricsMs);
    report_pages(spilled.error().text);
  }

  void report_pages(const std::string& why) {
    context_.reporter.conditions().raise(condition_kind("queue-index-failing"),
                                         "keeps the pages of its queues in memory: " + why);
  }

  void wake_starved() {
    std::set<Uid>& starved = context_.starved;
    for (uint64_t reads = context_.reads; reads < QueueContext::kMaxReads && !starved.empty();
         ++reads) {
      const auto next = starved.upper_bound(last_woken_);
      last_woken_ = starved.extract(next == starved.end() ? starved.begin() : next).value();
      context_.changed.insert(last_woken_);
    }
  }

  void update_metrics() {
    Metrics& metrics = context_.metrics;
    metrics.queues.clear();
    uint64_t stalled = 0;
    for (const auto& [uid, partition] : partitions_.all()) {
      for (const auto& [name, reader] : partition.readers()) {
        if (!reader.is_active) continue;
        if (const auto counts = reader.counts()) metrics.queues[name].add(*counts);
        if (!reader.is_stalled()) continue;
        ++stalled;
        context_.raise(condition_kind("queue-stalled"), "cannot reach the later jobs", name,
                       partition.spec(), reader.stall_cause());
      }
    }
    if (!page_problem_.empty()) report_pages(page_problem_);
    metrics.counters[counter_name("queue_stalled_partitions")] = stalled;
    metrics.counters[counter_name("queue_parked_partitions")] = fetches_.sessions().partitions();
    metrics.counters[counter_name("queue_window_records")] = context_.window_records;
    metrics.counters[counter_name("queue_cache_bytes")] = context_.cached_bytes;
  }

  PageCache pages_;
  std::string page_problem_;  ///< why it no longer uses the state store
  Time spill_again_;
  QueueContext context_;
  JobIndexes indexes_;
  QueuePartitions partitions_{context_};
  QueueFetches fetches_{context_, partitions_};
  QueueOffsets offsets_{context_, partitions_};
  size_t passes_ = 0;
  Index seen_catalog_;
  Uid last_woken_;
  Time next_metrics_;
};

}  // namespace

std::unique_ptr<Queues> Queues::create(const ShardContext& context, PartitionLog& log,
                                       EntrySizes& sizes, KeyIndexes& keys, JobPool* pool) {
  return std::make_unique<QueueService>(context, log, sizes, keys, pool);
}

}  // namespace strandlog::broker
