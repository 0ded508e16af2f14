#include "tests/sim/bank_workload.h"

#include <algorithm>

#include "client/admin/log_trim.h"

namespace strandlog::sim {
namespace {

using client::milliseconds;

constexpr const char* kTransfers = "transfers";
constexpr const char* kLedger = "ledger";
constexpr const char* kBalances = "balances";
constexpr const char* kBankGroup = "bank";
constexpr const char* kDoomed = "doomed";
constexpr int64_t kTransfersPerWorker = 4000;
constexpr uint32_t kFirstBankClient = 2000;
constexpr int64_t kBankRecoveryMs = 120'000;

/// Moves one unit between two accounts. Most accounts are rarely used, so their last balance gets
/// old. A balance of 0 is a tombstone.
std::pair<std::string, std::string> accounts_of(int64_t transfer) {
  Dice dice(static_cast<uint64_t>(transfer));
  const auto account = [&] { return "a" + std::to_string(dice.below(dice.percent(70) ? 4 : 60)); };
  std::string from = account();
  return {std::move(from), account()};
}

std::map<std::string, std::string> balances_after(int64_t transfers) {
  std::map<std::string, int64_t> amounts;
  for (int64_t i = 0; i < transfers; ++i) {
    const auto [from, to] = accounts_of(i);
    --amounts[from];
    ++amounts[to];
  }
  std::map<std::string, std::string> balances;
  for (const auto& [account, amount] : amounts) {
    if (amount != 0) balances[account] = std::to_string(amount);
  }
  return balances;
}

client::ConsumerConfig bank_consumer(const std::string& group = {}) {
  client::ConsumerConfig config;
  config.group_id = group;
  config.enable_auto_commit = false;
  return config;
}

}  // namespace

BankWorkload::BankWorkload(SimCluster& cluster, uint64_t seed, uint32_t replication,
                           int64_t pause_ms)
    : cluster_(cluster), dice_(seed), pause_ms_(pause_ms) {
  const std::map<std::string, std::string> kept = {{"retention.ms", "-1"},
                                                   {"retention.bytes", "-1"}};
  const std::map<std::string, std::string> compacted = {
      {"cleanup.policy", "compact"},
      {"segment.ms", "2000"},
      {"min.cleanable.dirty.ratio", "0.1"},
      {"delete.retention.ms", "4000"},
      {"min.compaction.lag.ms", dice_.percent(30) ? "3000" : "0"}};
  for (const char* topic : {kTransfers, kLedger, kBalances}) {
    const auto created = cluster_.admin().create_topic(
        {topic, 2, replication, topic == kBalances ? compacted : kept});
    if (!created.ok())
      cluster_.violated(std::string("creating ") + topic + " failed: " + created.error().text);
  }
  const Process& writer = start([this](Process& process) { write_input(process); });
  if (!cluster_.wait_for(kBankRecoveryMs, [&] { return writer.has_ended; }))
    cluster_.violated("the transfers were not written");
  for (int32_t partition = 0; partition < 2; ++partition) {
    Worker& worker = workers_.at(static_cast<size_t>(partition));
    worker.partition = partition;
    worker.process = &start([this, &worker](Process&) { work(worker); });
  }
  start([this](Process& process) { audit(process); });
}

BankWorkload::~BankWorkload() {
  is_over_ = true;
  processes_.clear();
}

BankWorkload::Process& BankWorkload::start(const std::function<void(Process&)>& program) {
  const auto number = kFirstBankClient + static_cast<uint32_t>(processes_.size());
  Process& process = processes_.emplace_back(cluster_, dice_.fork(), number);
  process.start(program);
  return process;
}

void BankWorkload::write_input(Process& process) {
  auto producer = process.client.producer({}).value();
  for (int64_t i = 0; i < 2 * kTransfersPerWorker; ++i)
    (void)producer.send({kTransfers, static_cast<int32_t>(i % 2), {}, "", {}, {}}).ok();
  const auto closed = producer.close(milliseconds(kBankRecoveryMs));
  if (!closed.ok() || closed->acked != 2 * kTransfersPerWorker)
    cluster_.violated("not all transfers were acknowledged");
}

void BankWorkload::work(Worker& worker) {
  client::ProducerConfig config;
  config.transactional_id = "bank-" + std::to_string(worker.partition);
  config.transaction_timeout = milliseconds(8000);
  config.max_block = config.delivery_timeout = milliseconds(10'000);
  std::optional<client::Producer> previous;
  while (!is_over_) {
    auto producer = worker.process->client.producer(config).value();
    if (!producer.init_transactions().ok()) {
      worker.process->runtime->pause(200);
      continue;
    }
    if (previous) expect_fenced(*previous);
    previous.reset();
    if (!is_stopping_) {
      live(worker, producer);
      previous = std::move(producer);
    } else if (const auto offset = restore(worker)) {
      worker.acknowledged = *offset;
      return;
    }
    worker.process->runtime->pause(dice_.percent(5) ? 10'000 : 100);  // sometimes until the timeout
  }
}

void BankWorkload::expect_fenced(client::Producer& zombie) {
  (void)zombie.begin_transaction().ok();  // unless one is open
  if (!zombie.send({kLedger, 0, {}, kDoomed, {}, {}}).ok()) return;
  if (zombie.commit_transaction().ok()) cluster_.violated("I34: a fenced producer has committed");
}

void BankWorkload::live(Worker& worker, client::Producer& producer) {
  const auto committed = restore(worker);
  if (!committed) return;
  const client::TopicPartition input{kTransfers, worker.partition};
  auto consumer = worker.process->client.consumer(bank_consumer()).value();
  if (!consumer.assign({{input, client::Position::at(*committed)}}).ok()) return;
  for (int64_t offset = *committed; !is_over_ && !is_stopping_ && !dice_.percent(4);) {
    const auto polled = consumer.poll(1 + dice_.below(4));
    if (!polled.ok()) return;
    if (polled->records.empty()) continue;
    const int64_t next = polled->records.back().offset + 1;
    if (dice_.percent(15)) {
      if (!transact(worker, producer, *polled, next, true) || dice_.percent(20)) return;
      if (!producer.abort_transaction().ok()) return;
      if (!consumer.seek(input, client::Position::at(offset)).ok()) return;
      continue;
    }
    if (!transact(worker, producer, *polled, next, false)) return;
    auto done = producer.commit_transaction();
    while (!done.ok() && done.error().retry == client::Retry::kSafe && !is_over_ &&
           dice_.percent(70))
      done = producer.commit_transaction();
    if (!done.ok()) return;
    worker.acknowledged = offset = next;
    ++worker.commits;
    ++commits_;
    worker.process->runtime->pause(dice_.between(0, 2 * pause_ms_));
  }
}

bool BankWorkload::transact(Worker& worker, client::Producer& producer, const client::Polled& input,
                            int64_t next, bool is_doomed) {
  if (!producer.begin_transaction().ok()) return false;
  const Balances balances = balances_after(next);
  bool is_sent = true;
  const auto send = [&](const char* topic, int32_t partition, const std::string& key,
                        const std::optional<std::string>& value) {
    is_sent =
        is_sent && producer.send({topic, partition, key, is_doomed ? kDoomed : value, {}, {}}).ok();
  };
  for (const client::ConsumedRecord& transfer : input.records) {
    for (const int32_t partition : {0, 1})
      send(kLedger, partition, std::to_string(worker.partition), std::to_string(transfer.offset));
    const auto [from, to] = accounts_of(transfer.offset);
    for (const std::string& account : {from, to}) {
      const auto balance = balances.find(account);
      send(kBalances, worker.partition, account,
           balance == balances.end() ? std::nullopt : std::optional(balance->second));
    }
  }
  is_sent =
      is_sent && producer.send_offsets({{{kTransfers, worker.partition}, next}}, {kBankGroup}).ok();
  if (is_doomed && dice_.percent(70)) (void)producer.flush(milliseconds(2000)).ok();
  return is_sent;
}

// init_transactions() has waited for the markers, so nothing is pending.
std::optional<int64_t> BankWorkload::restore(Worker& worker) {
  const auto offsets =
      worker.process->client.consumer(bank_consumer(kBankGroup)).value().committed({kTransfers});
  if (!offsets.ok()) return std::nullopt;
  const auto found = offsets->find({kTransfers, worker.partition});
  const int64_t committed = found == offsets->end() ? 0 : found->second;
  if (committed < worker.acknowledged) {
    cluster_.violated("I34: the bank's offset is " + std::to_string(committed) + " after " +
                      std::to_string(worker.acknowledged) + " was committed");
  }
  // A reader that takes longer than delete.retention.ms may miss a tombstone, and nothing else.
  const Balances expected = balances_after(committed);
  for (int attempt = 0; attempt < 3; ++attempt) {
    const auto balances = read_balances(worker);
    if (!balances) return std::nullopt;
    if (*balances == expected) {
      ++restores_;
      return committed;
    }
    if (!std::includes(balances->begin(), balances->end(), expected.begin(), expected.end())) break;
  }
  cluster_.violated("I35: balances/" + std::to_string(worker.partition) +
                    " does not have the last values after " + std::to_string(committed) +
                    " transfers");
  return std::nullopt;
}

std::optional<BankWorkload::Balances> BankWorkload::read_balances(Worker& worker) {
  const client::TopicPartition where{kBalances, worker.partition};
  auto consumer = worker.process->client.consumer(bank_consumer()).value();
  const auto ends = consumer.ends({where});
  if (!ends.ok() || !consumer.assign({{where, client::Position::at(0)}}).ok()) return std::nullopt;
  Balances balances;
  while (consumer.position(where).value() < ends->at(where).end) {
    const auto polled = consumer.poll();
    if (!polled.ok() || is_over_) return std::nullopt;
    for (const client::ConsumedRecord& record : polled->records) {
      if (record.value == kDoomed) cluster_.violated("I34: an aborted balance was read");
      if (record.value) {
        balances[*record.key] = *record.value;
      } else {
        balances.erase(*record.key);
      }
    }
    for (const client::ConsumerEvent& event : polled->events) {
      if (event.error.retry != client::Retry::kSafe)
        cluster_.violated("I35: reading balances: " + event.error.text);
      return std::nullopt;
    }
  }
  return balances;
}

void BankWorkload::audit(Process& process) {
  auto consumer = process.client.consumer(bank_consumer()).value();
  const auto start = client::Position::at(0);
  while (!is_over_ && !consumer.assign({{{kLedger, 0}, start}, {{kLedger, 1}, start}}).ok())
    process.runtime->pause(200);
  while (!is_over_) {
    const auto polled = consumer.poll(500, milliseconds(5000));
    if (!polled.ok()) return;
    compare_prefixes();
    for (const client::ConsumedRecord& record : polled->records) audit(record);
    for (const client::ConsumerEvent& event : polled->events) {
      if (event.error.retry != client::Retry::kSafe)
        cluster_.violated("I34: reading the ledger: " + event.error.text);
    }
  }
}

void BankWorkload::audit(const client::ConsumedRecord& record) {
  if (record.value == kDoomed) return cluster_.violated("I34: an aborted ledger record was read");
  int64_t& next = workers_.at(record.key == "0" ? 0 : 1)
                      .audited.at(static_cast<size_t>(record.where.partition));
  if (record.value != std::to_string(next))
    cluster_.violated("I34: the ledger has transfer " + *record.value + " where " +
                      std::to_string(next) + " belongs");
  next = std::stoll(*record.value) + 1;
}

void BankWorkload::audit(Restored& restored) {
  for (const int32_t worker : {0, 1}) {
    const int64_t committed = restored.offsets[kBankGroup][{kTransfers, worker}];
    for (const int32_t partition : {0, 1}) {
      int64_t next = 0;
      for (const auto& [offset, record] : restored.partitions[{kLedger, partition}].records) {
        if (record.key == std::to_string(worker) && record.value != std::to_string(next++))
          return restored.problems.push_back("the ledger has a wrong record at " +
                                             std::to_string(offset));
      }
      if (next != committed)
        restored.problems.push_back("the ledger has " + std::to_string(next) +
                                    " transfers, and the offset is " + std::to_string(committed));
    }
    Balances balances;
    for (const auto& [offset, record] : restored.partitions[{kBalances, worker}].records) {
      balances.erase(record.key.value_or(""));
      if (record.value) balances[record.key.value_or("")] = *record.value;
    }
    if (balances != balances_after(committed))
      restored.problems.emplace_back("the balances do not fit the offset");
  }
}

void BankWorkload::compare_prefixes() {
  std::vector<const store::ReplicaState*> logs;
  for (const auto& broker : cluster_.brokers()) {
    if (!broker->is_up()) continue;
    for (const auto& [uid, log] : broker->store().replicas()) {
      if (log.spec.topic_name == kBalances && !log.fault) logs.push_back(&log);
    }
  }
  for (const auto* one : logs) {
    for (const auto* other : logs) {
      const bool must_agree = one->prefix && one->spec.group == other->spec.group &&
                              one->start == other->start && other->last >= one->prefix_listed_at;
      if (must_agree && (!other->prefix || *other->prefix != *one->prefix))
        return cluster_.violated("I35: replica " + std::to_string(other->spec.uid.value) +
                                 " lacks the compacted prefix of its log start");
    }
  }
}

void BankWorkload::finish() {
  const auto wait_for_all = [&](const char* otherwise,
                                const std::function<bool(const Worker&)>& is_done) {
    const auto are_done = [&] {
      return !cluster_.violations().empty() ||
             std::all_of(workers_.begin(), workers_.end(), is_done);
    };
    if (!cluster_.wait_for(kBankRecoveryMs, are_done)) cluster_.violated(otherwise);
  };
  for (Worker& worker : workers_) worker.commits = 0;
  wait_for_all("I24: a bank worker commits nothing after healing", [](const Worker& worker) {
    return worker.commits > 0 || worker.acknowledged == kTransfersPerWorker;
  });
  // The workers go on, and may write faster than a throttled cleaner may read.
  for (const auto& one : cluster_.brokers()) one->unthrottle_compaction();
  const auto is_compacted = [&] {
    return client::compact_logs(cluster_.port(), {{kBalances, 0}, {kBalances, 1}}, 5000, 30'000)
        .ok();
  };
  // Healing does not set the clocks, and a leader compacts nothing until its time is confirmed.
  const auto is_time_unknown = [&] {
    return std::any_of(cluster_.brokers().begin(), cluster_.brokers().end(), [](const auto& one) {
      return one->is_up() && !one->shard().cluster_clock().is_confirmed();
    });
  };
  if (!cluster_.wait_for(kBankRecoveryMs, is_compacted) && !is_time_unknown())
    cluster_.violated("I24: the balances cannot be compacted after healing");
  is_stopping_ = true;
  wait_for_all("I24: a bank worker cannot restore its state",
               [](const Worker& worker) { return worker.process->has_ended; });
  wait_for_all("I34: the ledger does not end at the committed offsets", [](const Worker& worker) {
    return worker.audited[0] == worker.acknowledged && worker.audited[1] == worker.acknowledged;
  });
  is_over_ = true;
  processes_.clear();
}

}  // namespace strandlog::sim
