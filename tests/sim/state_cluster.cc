// StateCluster; see state_model.h.
#include <algorithm>

#include "broker/catalog/backup_rows.h"
#include "broker/catalog/link_rows.h"
#include "strandlog/queue.h"
#include "tests/sim/state_model.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kStateStepMs = 120'000;

std::string settings_text(const broker::SettingMap& settings) {
  std::string text;
  for (const auto& [name, value] : settings) {
    if (!broker::is_link_config(name)) text.append(name).append("=").append(value).append(" ");
  }
  return text;
}

}  // namespace

SimCluster::Options StateCluster::options(size_t brokers, std::shared_ptr<SimBucket> bucket) {
  constexpr int64_t kDayMs = 86'400'000;
  SimCluster::Options options;
  options.brokers = brokers;
  options.config.store.journal_file_bytes = 256u << 10;
  options.config.store.segment_bytes = 16u << 10;
  options.config.retention_check_ms = 500;
  options.config.own_lifetimes.values.deleted_topic_ms = kDayMs;
  options.config.security.mode = broker::SecurityMode::kPrepare;
  options.config.archive = {kUrl, kDayMs, 0, 8u << 10};
  options.config.own_lifetimes.values.restore_point_ms = kDayMs;
  options.bucket = std::move(bucket);
  return options;
}

StateCluster::StateCluster(uint64_t seed, const SimCluster::Options& options)
    : cluster(seed, options) {
  cluster.come_to_life();
  cluster.run_ms(3000);
}

void StateCluster::expect(bool holds, const std::string& otherwise) {
  if (!holds) cluster.violated("I54: " + otherwise);
}

void StateCluster::insist(const std::string& what, const std::function<bool()>& call) {
  bool is_done = call();
  for (int tries = 0; tries < 100 && !is_done && cluster.violations().empty(); ++tries) {
    cluster.run_ms(200);
    is_done = call();
  }
  expect(is_done, "cannot " + what);
}

void StateCluster::ask(const wire::RequestBody& request) {
  insist("change the catalog",
         [&] { return !cluster.port().ask_any(request, 5000, 5000).failure; });
}

ClientProcess& StateCluster::add_process() {
  const auto number = 3000 + static_cast<uint32_t>(processes_.size());
  return processes_.emplace_back(cluster, Dice(number), number);
}

void StateCluster::run(const std::function<void(client::Client&)>& program) {
  ClientProcess& process = add_process();
  process.start([&](ClientProcess& self) { program(self.client); });
  expect(cluster.wait_for(kStateStepMs, [&] { return process.has_ended; }), "a client hangs");
  processes_.pop_back();
}

void StateCluster::produce(const std::string& topic, int first, int count) {
  run([&](client::Client& client) {
    auto producer =
        client.producer({.compression = client::Compression::kNone, .transactional_id = "writer"})
            .value();
    bool works = producer.init_transactions().ok() && producer.begin_transaction().ok();
    for (int i = first; works && i < first + count; ++i)
      works = producer.send_sync({topic, 0, {}, std::to_string(i) + std::string(1000, ' '), {}, {}})
                  .ok();
    expect(works && producer.commit_transaction().ok(), "a transaction in " + topic + " fails");
  });
  cluster.run_ms(500);  // for its marker
}

std::map<int64_t, int> StateCluster::read(const std::string& topic, int64_t from) {
  std::map<int64_t, int> numbers;
  run([&](client::Client& client) {
    const client::TopicPartition where{topic, 0};
    auto consumer = client.consumer({}).value();
    const auto ends = consumer.ends({where});
    if (!ends.ok() ||
        !consumer.assign({{where, client::Position::at(std::max(from, ends->at(where).start))}})
             .ok())
      return expect(false, "cannot read " + topic + (ends.ok() ? "" : ": " + ends.error().text));
    for (int polls = 0; polls < 100 && consumer.position(where).value() < ends->at(where).end;
         ++polls) {
      const auto polled = consumer.poll();
      if (!polled.ok()) return expect(false, "cannot read " + topic + ": " + polled.error().text);
      for (const auto& record : polled->records)
        numbers[record.offset] = std::stoi(record.value.value());
    }
  });
  return numbers;
}

const broker::Catalog& StateCluster::catalog() {
  const broker::Catalog* newest = nullptr;
  for (const auto& one : cluster.brokers()) {
    if (one->is_up() && (newest == nullptr || one->shard().catalog().applied() > newest->applied()))
      newest = &one->shard().catalog();
  }
  CHECK(newest != nullptr);
  return *newest;
}

void StateCluster::create_point() {
  client::BackupDescription last;
  insist("create a restore point", [&] {
    const auto now = cluster.admin().backup({wire::BackupRequest::Action::kCreate, last.wanted});
    if (now.ok()) last = *now;
    return last.is_created();
  });
}

void StateCluster::lose_disks(const std::vector<size_t>& brokers) {
  for (const size_t broker : brokers) cluster.broker(broker).wipe();
  for (const auto& broker : cluster.brokers()) broker->start();
  cluster.run_ms(5000);
}

client::StatePlan StateCluster::plan_recovery() {
  const auto plan = cluster.admin().plan_recovery(client::ArchiveUse::kRequired);
  expect(plan.ok(), "there is no plan: " + (plan.ok() ? "" : plan.error().text));
  return plan.ok() ? *plan : client::StatePlan{};
}

bool StateCluster::force_recovery(client::ArchiveUse use) {
  if (!cluster.force_recovery({.archive = use})) return false;
  const auto stranded = cluster.admin().list_stranded();
  cluster.run_ms(10'000);  // retention has its chance
  return stranded.ok() && stranded->empty();
}

client::StatePlan StateCluster::restore(const client::RestoreSpec& spec) {
  const auto plan = cluster.admin().plan_restore(spec);
  expect(plan.ok(), "there is no plan: " + (plan.ok() ? "" : plan.error().text));
  insist("begin the restore",
         [&] { return cluster.admin().backup(client::restore_request(spec)).ok(); });
  insist("finish the restore",
         [&] { return cluster.admin().backup({}).value().restore.value().state == "done"; });
  cluster.run_ms(5000);
  return plan.ok() ? *plan : client::StatePlan{};
}

void StateCluster::observe_topics(StateFacts& facts) {
  for (const auto& [id, topic] : catalog().topics()) {
    if (broker::is_internal_topic(topic.name) || topic.name == "copied") continue;
    facts[{"topic", topic.name, "configs"}] = settings_text(topic.settings);
    facts[{"topic", topic.name, "partitions"}] = std::to_string(topic.partitions.size());
    facts[{"topic", topic.name, "replicas"}] =
        std::to_string(std::max(topic.partitions.front().copies, topic.wanted_replicas));
    if (topic.name == "orders")
      facts[{"topic", topic.name, "start"}] =
          std::to_string(topic.partitions.front().deleted_below.value);
  }
}

void StateCluster::observe_catalog_rows(StateFacts& facts) {
  using enum wire::ConfigEntity::Kind;
  const std::map<wire::ConfigEntity, StateFact> rows = {
      {{kBroker}, {"cluster", "defaults", "configs"}},
      {{kBroker, "1"}, {"broker", "1", "configs"}},
      {{kGroup, "reader"}, {"group", "reader", "configs"}},
      {{kClient, "app"}, {"client", "app", "quota"}}};
  for (const auto& [entity, fact] : rows) {
    if (const auto& values = catalog().configs().of(entity); !values.empty())
      facts[fact] = settings_text(values);
  }
  const broker::AccessTables& access = catalog().access();
  for (const auto& [name, user] : access.users()) {
    for (const security::PublicKey& key : user.keys) facts[{"access", name, "keys"}] += key.text();
  }
  for (const security::Acl& acl : access.acls()) facts[{"access", acl.user, acl.text()}] = "yes";
  for (const auto& [name, quota] : access.quotas())
    facts[{"access", name, "quota"}] = std::to_string(quota.produce_bytes_per_second.value_or(0));
  for (const auto& [name, link] : broker::links_of(catalog())) {
    if (link.is_copying()) facts[{"link", name, "copies"}] = "yes";
  }
  for (const auto& [id, root] : broker::other_archives(catalog()).adopted)
    facts[{"archive", id, "adopted"}] = "yes";
}

void StateCluster::observe_applications(StateFacts& facts) {
  std::vector<std::string> queues;
  for (const auto& [queue, topics] : catalog().configs().tables().subscriptions)
    queues.push_back(queue);
  for (const std::string& queue : queues) {
    insist("describe queue " + queue, [&] {
      const auto found = cluster.admin().describe_queue(queue);
      if (!found.ok()) return false;
      auto configs = found->configs;
      facts[{"queue", queue, "limit"}] = configs[wire::kQueueDeliveryLimit];
      if (queue != "work") return true;
      facts[{"queue", queue, "dead"}] = std::to_string(found->total.revivable);
      facts[{"queue", queue, "unfinished"}] = std::to_string(found->total.unfinished());
      return true;
    });
  }
  run([&](client::Client& client) {
    const auto groups = client.admin().list_groups();
    if (!groups.ok()) return expect(false, "cannot list the groups: " + groups.error().text);
    for (const auto& group : *groups) {
      client::ConsumerConfig config;
      config.group_id = group.name;
      const auto offsets = client.consumer(config).value().committed({"orders"});
      if (!offsets.ok()) return expect(false, "cannot fetch offsets: " + offsets.error().text);
      for (const auto& [where, offset] : *offsets)
        facts[{"group", group.name, "offset"}] = std::to_string(offset);
    }
  });
}

StateFacts StateCluster::observe() {
  StateFacts facts;
  observe_topics(facts);
  observe_catalog_rows(facts);
  observe_applications(facts);
  return facts;
}

}  // namespace strandlog::sim
