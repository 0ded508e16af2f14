#include "tests/sim/key_workload.h"

#include <algorithm>

#include "strandlog/admin.h"
#include "strandlog/replay.h"
#include "wire/keys/placement.h"

namespace strandlog::sim {
namespace {

using client::milliseconds;
using KeyOutcome = KeyOperations::Write::Outcome;

constexpr uint32_t kFirstKeyClient = 7000;
constexpr int64_t kKeyWindowMs = 8000, kKeyRecoveryMs = 120'000;
constexpr uint64_t kHotKeys = 4, kAllKeys = 12;

int32_t partition_of_key(const std::string& key) {
  return static_cast<int32_t>(
      wire::KeyPlacement{.partitions = KeyWorkload::kPartitions}.partition_of(key));
}

client::Record record_of_write(const KeyOperations::Write& write) {
  return {.topic = KeyWorkload::kTopic,
          .key = write.key,
          .value = write.is_tombstone ? std::nullopt : std::optional(write.name),
          .headers = {{"name", write.name}},
          .id = write.id};
}

client::ProducerConfig key_producer() {
  client::ProducerConfig config;
  config.max_block = config.delivery_timeout = milliseconds(12'000);
  config.request_timeout = milliseconds(2000);
  return config;
}

}  // namespace

KeyWorkload::KeyWorkload(SimCluster& cluster, uint64_t seed, const Options& options)
    : cluster_(cluster),
      dice_(seed),
      options_(options),
      // Clocks drift a little in every run.
      operations_(kKeyWindowMs - 500, options.trusts_time) {
  std::map<std::string, std::string> settings = options.settings;
  settings.insert({{"key.index", "true"},
                   {"message.id.window.ms", std::to_string(kKeyWindowMs)},
                   {"retention.ms", options.cleanup == Cleanup::kExpiry ? "2000" : "-1"},
                   {"retention.bytes", "-1"},
                   {"segment.ms", "1000"}});
  if (options.cleanup == Cleanup::kExpiry) settings["key.expiry.allowed"] = "true";
  if (options.cleanup == Cleanup::kCompaction)
    settings.insert({{"cleanup.policy", "compact"},
                     {"min.cleanable.dirty.ratio", "0.1"},
                     {"delete.retention.ms", "1000"}});
  const auto created =
      cluster_.admin().create_topic({kTopic, kPartitions, options.replication, settings});
  if (!created.ok())
    cluster_.violated("creating the indexed topic failed: " + created.error().text);
  start_clients();
}

KeyWorkload::~KeyWorkload() {
  is_stopping_ = true;
  processes_.clear();
}

void KeyWorkload::start_clients() {
  is_stopping_ = false;
  for (int i = 0; i < 3; ++i) start([this](ClientProcess& process) { race(process); });
  start([this](ClientProcess& process) { transact(process); });
  start([this](ClientProcess& process) { follow(process); });
  if (options_.cleanup == Cleanup::kExpiry)
    start([this](ClientProcess& process) { trim(process); });
}

ClientProcess& KeyWorkload::start(const std::function<void(ClientProcess&)>& program) {
  ClientProcess& process =
      processes_.emplace_back(cluster_, dice_.fork(), kFirstKeyClient + clients_++);
  process.start(program);
  return process;
}

// Most keys are rarely written, so their last records get old.
std::string KeyWorkload::any_key() {
  return "k" + std::to_string(dice_.below(dice_.percent(93) ? kHotKeys : kAllKeys));
}

int64_t KeyWorkload::log_start(const std::string& key) {
  const auto partition = static_cast<uint32_t>(partition_of_key(key));
  int64_t& highest = log_starts_.at(partition);
  if (options_.cleanup != Cleanup::kExpiry) return highest;
  const auto raise = [&](Offset start) {
    highest = std::max(highest, static_cast<int64_t>(start.value));
  };
  for (const auto& broker : cluster_.brokers()) {
    if (!broker->is_up()) continue;
    for (const auto& [uid, log] : broker->store().replicas()) {
      if (log.spec.topic_name != kTopic || log.spec.partition != partition) continue;
      raise(log.start.first_readable());
      for (const store::WantedTrim& trim : log.trims) raise(trim.start.first_readable());
    }
  }
  return highest;
}

KeyOperations::Write& KeyWorkload::new_write(const std::string& key, bool may_have_id) {
  Write write{"w" + std::to_string(++writes_), key, partition_of_key(key), dice_.percent(15)};
  write.began = now();
  // IDs hold compaction and expiry back, so they come in phases.
  const int64_t seconds = now().us / 1'000'000;
  if (may_have_id && seconds % 40 < 15 && dice_.percent(50))
    write.id = key + "/" + std::to_string(seconds / 40) + "/" + std::to_string(dice_.below(12));
  return operations_.add(std::move(write));
}

void KeyWorkload::complete(const std::vector<Write*>& writes,
                           const client::Result<client::Ack>& ack) {
  Write& last = *writes.back();
  writes.front()->log_start = log_start(last.key);
  if (ack.ok() && !ack->is_duplicate) {
    int64_t offset = ack->offset - std::ssize(writes);
    for (const Write* write : writes) {
      if (ack->offset >= 0) operations_.observe(write->name, write->key, ++offset, now());
    }
    return;
  }
  if (!ack.ok() && ack.error().written != client::Written::kNo) return;
  for (Write* write : writes) {
    if (write->outcome == KeyOutcome::kStored)
      cluster_.violated("I72: " + write->name +
                        " is stored, although its client was told otherwise");
    write->outcome = KeyOutcome::kNotStored;
  }
  if (ack.ok()) return operations_.add(KeyOperations::Duplicate{last.id.value(), ack->offset});
  const client::Error& error = ack.error();
  if (error.code == client::Code::kConditionFailed) {
    ++refusals_;
    if (error.last_offset == writes.front()->expects)
      cluster_.violated("I72: " + last.name + " was refused with the offset that it expected");
    operations_.add(KeyOperations::Read{last.key, last.began, now(), error.last_offset.value(),
                                        log_start(last.key)});
  } else if (error.retry != client::Retry::kSafe && !is_stopping_) {
    cluster_.violated("I72: a write has failed: " + error.text);
  }
}

void KeyWorkload::send(client::Producer& producer, const std::string& key,
                       std::optional<int64_t> expects) {
  std::vector<Write*> writes;
  if (expects && dice_.percent(20)) writes.push_back(&new_write(key, false));
  writes.push_back(&new_write(key, true));
  writes.front()->expects = expects;
  std::vector<client::Record> records;
  records.reserve(writes.size());
  for (const Write* write : writes) records.push_back(record_of_write(*write));
  const auto done = [this, writes](const client::Result<client::Ack>& ack) {
    complete(writes, ack);
  };
  const auto sent = expects ? producer.try_send_if(*expects, std::move(records), done)
                            : producer.send(std::move(records.front()), done);
  if (!sent.ok()) done(sent.error());
}

void KeyWorkload::observe(const client::ConsumedRecord& record) {
  operations_.observe(std::string(record.header("name").value_or("")), record.key.value_or(""),
                      record.offset, now());
}

bool KeyWorkload::look_up(client::KeyReader& reader, const std::string& key, int64_t& offset) {
  const Time began = now();
  const auto found = reader.get(kTopic, key);
  if (!found.ok()) {
    if (found.error().retry != client::Retry::kSafe && !is_stopping_)
      cluster_.violated("I72: a lookup has failed: " + found.error().text);
    return false;
  }
  offset = client::kNoRecord;
  if (const auto& record = *found) {
    observe(*record);
    offset = record->offset;
  }
  operations_.add(KeyOperations::Read{key, began, now(), offset, log_start(key)});
  return true;
}

void KeyWorkload::list(client::KeyReader& reader, const std::string& key) {
  KeyOperations::Listing listing{key, now()};
  const auto limit = dice_.pick<uint32_t>({7, 1000});
  for (client::KeyHistory page; !page.is_end;) {
    auto next = reader.history(kTopic, key, page.next, limit);
    if (!next.ok() || is_stopping_) return;
    page = std::move(*next);
    for (const client::ConsumedRecord& record : page.records) {
      observe(record);
      listing.offsets.push_back(record.offset);
    }
    listing.complete_from =
        std::max({listing.complete_from, page.deleted_below, page.compacted_below});
  }
  operations_.add(std::move(listing));
}

void KeyWorkload::race(ClientProcess& process) {
  auto producer = process.client.producer(key_producer()).value();
  auto reader = process.client.key_reader(milliseconds(8000)).value();
  std::map<std::string, int64_t> seen;
  while (!is_stopping_) {
    const std::string key = any_key();
    int64_t& offset = seen.try_emplace(key, client::kNoRecord).first->second;
    if (dice_.percent(3)) list(reader, key);
    if (dice_.percent(70)) look_up(reader, key, offset);
    for (uint64_t left = dice_.below(4); left > 0 && !is_stopping_; --left)
      send(producer, key, dice_.percent(65) ? std::optional(offset) : std::nullopt);
    if (dice_.percent(60)) (void)producer.flush(milliseconds(15'000)).ok();
    process.runtime->pause(dice_.between(0, 2 * options_.pause_ms));
  }
}

void KeyWorkload::transact(ClientProcess& process) {
  client::ProducerConfig config = key_producer();
  config.transactional_id = "keys";
  config.transaction_timeout = milliseconds(6000);
  while (!is_stopping_) {
    auto producer = process.client.producer(config).value();
    for (bool works = producer.init_transactions().ok();
         works && !is_stopping_ && producer.begin_transaction().ok();) {
      std::vector<std::pair<Write*, client::Ack>> acks;
      for (uint64_t left = 1 + dice_.below(3); works && left > 0; --left) {
        Write& write = new_write(any_key(), true);
        write.is_transactional = true;
        const auto ack = producer.send_sync(record_of_write(write));
        works = ack.ok();
        if (works) acks.emplace_back(&write, *ack);
      }
      process.runtime->pause(dice_.percent(10) ? 3000 : dice_.between(0, 100));
      if (works && dice_.percent(60)) {
        works = producer.commit_transaction().ok();
        for (const auto& [write, ack] : acks) {
          if (works) complete({write}, ack);
        }
      } else {
        for (const auto& [write, ack] : acks) {
          if (write->outcome == KeyOutcome::kStored)
            cluster_.violated("I72: " + write->name + " was read before its transaction ended");
          write->outcome = KeyOutcome::kNotStored;
        }
        works = producer.abort_transaction().ok();
      }
      process.runtime->pause(dice_.between(0, 10 * options_.pause_ms));
    }
    process.runtime->pause(200);
  }
}

// It learns the offsets of writes whose clients got no result.
void KeyWorkload::follow(ClientProcess& process) {
  auto consumer = process.client.consumer({}).value();
  const auto start = client::Position::start();
  while (!is_stopping_ && !consumer.assign({{{kTopic, 0}, start}, {{kTopic, 1}, start}}).ok())
    process.runtime->pause(200);
  while (!is_stopping_) {
    const auto polled = consumer.poll(500, milliseconds(1000));
    if (!polled.ok()) return;
    for (const client::ConsumedRecord& record : polled->records) observe(record);
  }
}

void KeyWorkload::trim(ClientProcess& process) {
  auto consumer = process.client.consumer({}).value();
  while (!is_stopping_) {
    process.runtime->pause(dice_.between(10'000, 40'000));
    const client::TopicPartition where{kTopic, static_cast<int32_t>(dice_.below(kPartitions))};
    const auto ends = consumer.ends({where});
    if (!ends.ok() || is_stopping_) continue;
    const int64_t before = std::max<int64_t>(ends->at(where).end - dice_.between(0, 10), 0);
    operations_.add_trim(where.partition, before);
    int64_t& start = log_starts_.at(static_cast<size_t>(where.partition));
    start = std::max(start, before);
    (void)process.client.admin().trim({{where, before}}).ok();
  }
}

void KeyWorkload::finish() {
  const ClientProcess& last = start([this](ClientProcess& process) {
    auto producer = process.client.producer(key_producer()).value();
    auto reader = process.client.key_reader().value();
    for (uint64_t number = 0; number < kAllKeys && !is_stopping_;) {
      const std::string key = "k" + std::to_string(number);
      int64_t offset = 0;
      if (!look_up(reader, key, offset)) continue;
      list(reader, key);
      Write& write = new_write(key, false);
      write.expects = offset;
      const auto ack = producer.send_if_sync(offset, {record_of_write(write)});
      complete({&write}, ack);
      number += ack.ok() ? 1 : 0;
    }
  });
  const auto is_done = [&] { return last.has_ended || !cluster_.violations().empty(); };
  if (!cluster_.wait_for(kKeyRecoveryMs, is_done))
    cluster_.violated("I24: keys cannot be read and appended to after healing");
  is_stopping_ = true;
  cluster_.wait_for(kKeyRecoveryMs,
                    [this] { return std::ranges::all_of(processes_, &ClientProcess::has_ended); });
  processes_.clear();
  if (const auto violation = operations_.check()) cluster_.violated(*violation);
}

void KeyWorkload::continue_after_restore() {
  std::vector<std::string> kept;
  std::map<int32_t, int64_t> ends{{0, 0}, {1, 0}};
  struct Scan : client::ReplayListener {
    std::function<void(const client::ConsumedRecord&)> take;
    client::Result<void> on_record(const client::ConsumedRecord& record) override {
      take(record);
      return {};
    }
  } scan;
  scan.take = [&](const client::ConsumedRecord& record) {
    observe(record);
    kept.emplace_back(record.header("name").value_or(""));
    ends[record.where.partition] = record.offset + 1;
  };
  const ClientProcess& reader = start([&](ClientProcess& process) {
    auto replay = process.client.replay({kTopic});
    if (!replay.ok() || !replay->run(&scan).ok())
      cluster_.violated("the restored topic is unreadable");
  });
  cluster_.wait_for(kKeyRecoveryMs, [&] { return reader.has_ended; });
  operations_.restore(kept, ends);
  start_clients();
}

}  // namespace strandlog::sim
