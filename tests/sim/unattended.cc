#include "tests/sim/unattended.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "broker/api/inspector.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

SimCluster::Options unattended_cluster(const Unattended::Options& options) {
  SimCluster::Options cluster;
  cluster.brokers = options.brokers + options.spares;
  cluster.config = Story::small_files();
  // While a disk is slow, its checkpoints lag. A journal of 1 MiB would be full within seconds.
  cluster.config.store.journal_file_bytes = 1u << 20;
  cluster.config.store.journal_max_bytes = 8u << 20;
  cluster.config.replace_after_ms = Unattended::kReplaceAfterMs;
  cluster.config.balance.is_enabled = true;
  if (options.configure) options.configure(cluster.config);
  return cluster;
}

client::ProducerConfig patient_producer() {
  client::ProducerConfig config;
  config.compression = client::Compression::kNone;
  config.delivery_timeout = std::chrono::minutes(10);
  return config;
}

}  // namespace

Unattended::Unattended(const Options& options)
    : cluster(options.seed, unattended_cluster(options)),
      client_(cluster.add_client(patient_producer())) {
  for (size_t i = 0; i < options.racks.size(); ++i)
    broker(i + 1).next_config().rack = options.racks.substr(i, 1);
  cluster.come_to_life(options.brokers);
  wait_ms(2000);
  every_ms(250, &Unattended::send_records);
  every_ms(100, &Unattended::check_rules);
}

Unattended::~Unattended() {
  for (const std::string& violation : cluster.violations()) ADD_FAILURE() << violation;
}

void Unattended::every_ms(int64_t ms, void (Unattended::*work)()) {
  cluster.schedule().after_us(ms * 1000, [this, ms, work] {
    (this->*work)();
    every_ms(ms, work);
  });
}

// ---------------------------------------------------------------------------------- what happens

void Unattended::create(const std::string& topic, uint32_t partitions, uint32_t replicas) {
  cluster.create_topic(topic, {partitions, replicas});
  expect_soon([&] { return acknowledged(topic) >= 12; }, topic + " takes no records");
}

void Unattended::send_records() {
  constexpr size_t kBytes = 500;
  if (!has_traffic_) return;
  for (const auto& [name, topic] : cluster.topics()) {
    const auto number = static_cast<int32_t>(client_.dice().below(topic.partitions));
    client_.produce({name, number}, topic.partitions, kBytes);
  }
}

void Unattended::start(size_t number) {
  if (!broker(number).start())
    expect(false, broker(number).host() + " did not start: " + broker(number).ended()->text);
}

void Unattended::restart(size_t number) {
  broker(number).kill();
  start(number);
}

void Unattended::replace_disk(size_t number) {
  broker(number).wipe();
  start(number);
}

void Unattended::roll_back(size_t number, SimBroker::Directory copy) {
  broker(number).restore(std::move(copy), true);
  start(number);
}

void Unattended::slow_disk(size_t number, int64_t ms) {
  broker(number).slow_disk(ms);
  if (ms > 0) slow_.insert(number);
  if (ms == 0) slow_.erase(number);
}

void Unattended::cut(size_t one, size_t other) {
  cluster.network().cut(broker(one).host(), broker(other).host());
  cluster.network().cut(broker(other).host(), broker(one).host());
}

void Unattended::force_recovery() {
  was_forced_ = true;
  expect(cluster.force_recovery(), "a forced recovery does not finish");
}

// --------------------------------------------------------------------------------- who and where

const broker::Catalog& Unattended::catalog() {
  const broker::Catalog* newest = &no_catalog_;
  for (const auto& one : cluster.brokers()) {
    if (one->is_up() && one->shard().catalog().applied() > newest->applied())
      newest = &one->shard().catalog();
  }
  return *newest;
}

broker::CatalogPartition Unattended::partition(const std::string& topic, uint32_t number) {
  const broker::CatalogPartition* found = nullptr;
  // Brokers that have just started may still be replaying the catalog.
  cluster.wait_for(kRepairedWithinMs, [&] {
    const broker::CatalogTopic* named = catalog().topic_named(topic);
    if (named != nullptr || topic.empty())
      found = catalog().partition({named != nullptr ? named->id : TopicId{}, number});
    return found != nullptr;
  });
  CHECK(found != nullptr);
  return *found;
}

std::vector<size_t> Unattended::holders(const std::string& topic, uint32_t number) {
  std::vector<size_t> brokers;
  for (const auto& replica : partition(topic, number).replicas)
    brokers.push_back(replica.broker.value);
  std::ranges::sort(brokers);
  return brokers;
}

size_t Unattended::leader(const std::string& topic, uint32_t number) {
  const broker::CatalogTopic* named = catalog().topic_named(topic);
  const wire::TopicPartition where{named != nullptr ? named->id : TopicId{}, number};
  for (const auto& one : cluster.brokers()) {
    if (one->is_up() && one->shard().inspector().leader_of(where) == one->config().id)
      return one->config().id.value;
  }
  return 0;
}

size_t Unattended::acknowledged(const std::string& topic) {
  const std::string incarnation = cluster.history().incarnations.now(topic);
  return static_cast<size_t>(std::ranges::count_if(cluster.history().sent, [&](const Sent& sent) {
    return sent.where.topic == incarnation && sent.outcome == Sent::Outcome::kAcked;
  }));
}

size_t Unattended::repairs(const std::string& kind) {
  size_t count = 0;
  for (const auto& one : cluster.brokers()) {
    if (!one->is_up()) continue;
    auto told = cluster.admin().broker_events(one->config().listen, {});
    if (!told.ok()) continue;
    for (auto& event : told->events)
      count += event.name == "repair-started" && event.fields["repair"] == kind ? 1 : 0;
  }
  return count;
}

bool Unattended::health_says(const std::string& words, size_t if_stop) {
  return std::ranges::any_of(cluster.health_reasons(if_stop), [&](const std::string& reason) {
    return reason.find(words) != std::string::npos;
  });
}

// ------------------------------------------------------------------------------------------- I55

void Unattended::expect(bool condition, const std::string& otherwise) {
  const std::string violation = "I55: " + otherwise;
  if (!condition && std::ranges::count(cluster.violations(), violation) == 0)
    cluster.violated(violation);
}

void Unattended::expect_soon(const std::function<bool()>& condition, const std::string& otherwise) {
  const Time deadline = cluster.schedule().now().plus_ms(kRepairedWithinMs);
  while (!condition() && cluster.schedule().now() < deadline) wait_ms(100);
  expect(condition(), otherwise);
}

void Unattended::expect_always(const std::function<bool()>& condition,
                               const std::string& otherwise) {
  const Time deadline = cluster.schedule().now().plus_ms(kStaysManualMs);
  while (condition() && cluster.schedule().now() < deadline) wait_ms(100);
  expect(condition(), otherwise);
}

void Unattended::check_rules() {
  const broker::Catalog& now = catalog();
  const broker::CatalogPartition* own = now.partition(broker::kCatalogPartition);
  if (own == nullptr) return;
  most_voters_ = std::max(most_voters_, own->replicas.size());
  const auto staying = static_cast<size_t>(std::ranges::count_if(
      now.brokers(), [](const auto& one) { return one.second.wanted != wire::Wanted::kLeaving; }));
  expect(was_forced_ || own->replicas.size() >= std::min({most_voters_, staying, size_t{3}}),
         "the catalog has fewer than three voters");
  std::set<BrokerId> evacuated;
  for (const wire::TopicPartition& where : now.moving()) {
    const broker::CatalogPartition& moving = *now.partition(where);
    const wire::CatalogReplica* from = moving.find(moving.move->from);
    if (from == nullptr || !slow_.contains(from->broker.value)) continue;
    if (moving.is_relocating() && !moving.move->cancelled) evacuated.insert(from->broker);
    expect(where == broker::kCatalogPartition || moving.move->to.uid != Uid{},
           "a replica leaves a slow disk before its successor has come");
  }
  expect(evacuated.size() <= 1, "two brokers are evacuated at once");
}

bool Unattended::is_fit(BrokerId broker) {
  return this->broker(broker.value).is_up() && !slow_.contains(broker.value);
}

std::string Unattended::lack_in_catalog(size_t fit_brokers) {
  const broker::CatalogPartition own = partition("");
  const size_t wanted = fit_brokers >= 5 ? 5 : std::min<size_t>(fit_brokers, 3);
  if (fit_brokers != 2 && own.replicas.size() != wanted)
    return "the catalog has " + std::to_string(own.replicas.size()) + " voters";
  std::map<std::string, size_t> voters;
  for (const auto& voter : own.replicas) ++voters[catalog().rack(voter.broker)];
  for (const auto& [id, spare] : catalog().brokers()) {
    if (!is_fit(id) || own.on(id) != nullptr || spare.software.rack.empty()) continue;
    const size_t there = voters[spare.software.rack];
    if (std::ranges::any_of(voters, [&](const auto& rack) { return rack.second > there + 1; }))
      return "the catalog's voters are not spread over the racks";
  }
  return "";
}

std::string Unattended::lack_of_redundancy() {
  auto topics = cluster.admin().describe_topics();
  auto own = cluster.admin().describe_topic(broker::kCatalogName);
  if (!topics.ok() || !own.ok()) return "the topics cannot be described";
  topics->push_back(*own);
  size_t fit = 0;
  for (const auto& one : cluster.brokers()) {
    if (!is_fit(one->config().id)) continue;
    ++fit;
    const auto known = catalog().brokers().find(one->config().id);
    if (known == catalog().brokers().end() || known->second.address.store != one->store_id() ||
        known->second.software.rack != one->config().rack || one->has_older_copy())
      return one->host() + " is not in the cluster";
  }
  for (const client::TopicDescription& topic : *topics) {
    const auto asked = cluster.topics().find(topic.name);
    size_t wanted = asked == cluster.topics().end() ? 1 : asked->second.replication;
    if (wanted == 0) wanted = fit >= 3 ? 3 : 1;
    for (const client::PartitionDescription& one : topic.partitions) {
      const bool are_well = std::ranges::all_of(one.replicas, [&](const auto& replica) {
        return replica.state == "in_sync" &&
               is_fit(BrokerId{static_cast<uint64_t>(replica.broker)});
      });
      if (!are_well || one.replicas.size() < wanted || one.missing > 0)
        return topic.name + "/" + std::to_string(one.partition) + " lacks a working replica";
    }
  }
  return catalog().moving().empty() ? lack_in_catalog(fit) : "replicas are moving";
}

void Unattended::expect_redundancy() {
  const Time deadline = cluster.schedule().now().plus_ms(kRepairedWithinMs);
  std::string lack = lack_of_redundancy();
  for (; !lack.empty() && cluster.schedule().now() < deadline; lack = lack_of_redundancy())
    wait_ms(500);
  expect(lack.empty(), "redundancy has not returned: " + lack);
}

void Unattended::expect_manual(const std::string& topic, const std::string& advice) {
  wait_ms(3000);
  expect_always([&] { return leader(topic) == 0; }, topic + " continued without a proof");
  expect_soon([&] { return health_says(advice); }, "health does not name the command");
}

void Unattended::expect_no_loss() {
  has_traffic_ = false;
  for (const size_t number : std::set(slow_)) slow_disk(number, 0);
  cluster.heal();
  cluster.read_everything();
  cluster.look_at_brokers();
  cluster.judge();
  const auto has_failed = [](const Sent& sent) { return sent.outcome != Sent::Outcome::kAcked; };
  expect(std::ranges::none_of(cluster.history().sent, has_failed), "a record was not accepted");
}

}  // namespace strandlog::sim
