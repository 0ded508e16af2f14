#include "tests/sim/linked_clusters.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kLinkStoryMs = 300'000;

std::vector<Place> linked_places() { return {{"plain", 0}, {"plain", 1}, {"keyed", 0}}; }

std::string linked_record_text(const client::ConsumedRecord& record) {
  std::string text = std::to_string(record.timestamp_ms) + " " + record.key.value_or("-") + " " +
                     record.value.value_or("-");
  for (const client::Header& header : record.headers)
    text += " " + header.key + "=" + header.value.value_or("-");
  return text;
}

bool run_linked_transaction(client::Producer& producer, Dice& dice) {
  if (!producer.begin_transaction().ok()) return false;
  for (uint64_t left = 1 + dice.below(12); left > 0; --left) {
    const Place where = linked_places()[dice.below(3)];
    const std::string value = std::to_string(dice.next());
    if (!producer
             .send({where.topic,
                    where.partition,
                    std::to_string(dice.below(30)),
                    dice.percent(10) ? std::nullopt : std::optional(value),
                    {{"h", value}},
                    {}})
             .ok())
      return false;
  }
  return producer.flush(std::chrono::seconds(30)).ok() &&
         (dice.percent(30) ? producer.abort_transaction() : producer.commit_transaction()).ok();
}

}  // namespace

LinkedClusters::LinkedClusters(uint64_t seed, size_t brokers, const Configure& configure)
    : schedule_(seed),
      dice(seed),
      east(dice.next(), options_with(&west, brokers, configure)),
      west(dice.next(), options_with(&east, brokers, configure)) {
  east.come_to_life();
  west.come_to_life();
  east.run_ms(2000);
  expect(east.admin().create_topic({"plain", 2, 0, {}}).ok() &&
             east.admin()
                 .create_topic({"keyed",
                                1,
                                0,
                                {{"cleanup.policy", "compact"}, {"max.compaction.lag.ms", "3000"}}})
                 .ok(),
         "the topics were not created");
}

// Each has connections in the other's network.
LinkedClusters::~LinkedClusters() {
  for (SimCluster* cluster : {&east, &west}) {
    for (const auto& broker : cluster->brokers()) broker->kill();
  }
}

SimCluster::Options LinkedClusters::options_with(SimCluster* source, size_t brokers,
                                                 const Configure& configure) {
  SimCluster::Options options;
  options.brokers = brokers;
  options.config.store.journal_file_bytes = 256u << 10;
  options.config.store.segment_bytes = 64u << 10;
  options.config.cleaner = {.backoff_ms = 500, .part_bytes = 500};
  options.schedule = &schedule_;
  if (configure) configure(options.config, source == &west);
  options.sources = [this, source](std::function<void()> wake) {
    return std::make_unique<SimSources>(*source, schedule_, is_cut, std::move(wake), &script);
  };
  return options;
}

void LinkedClusters::expect(bool holds, const std::string& otherwise) {
  if (!holds) east.violated("I51: " + otherwise);
}

std::vector<std::string> LinkedClusters::violations() const {
  std::vector<std::string> all = east.violations();
  all.insert(all.end(), west.violations().begin(), west.violations().end());
  return all;
}

void LinkedClusters::run(SimCluster& cluster, const std::function<void(client::Client&)>& program) {
  ClientProcess process(cluster, dice.fork(), ++processes_);
  process.start([&](ClientProcess&) { program(process.client); });
  expect(cluster.wait_for(kLinkStoryMs, [&] { return process.has_ended; }),
         "a client does not end");
}

client::Result<int64_t> LinkedClusters::put(SimCluster& cluster, const std::string& topic,
                                            const std::string& key,
                                            std::optional<std::string> value) {
  client::Result<int64_t> offset = -1;
  run(cluster, [&](client::Client& client) {
    const auto ack =
        client.producer({}).value().send_sync({topic, 0, key, value, {}, SimClock::kWallStartMs});
    offset = ack.ok() ? client::Result<int64_t>(ack->offset) : ack.error();
  });
  return offset;
}

void LinkedClusters::write(SimCluster& cluster, int64_t ms) {
  const Time end = schedule_.now().plus_ms(ms);
  std::list<ClientProcess> writers;
  for (const char* id : {"first", "second"}) {
    writers.emplace_back(cluster, dice.fork(), ++processes_).start([&, id](ClientProcess& self) {
      while (schedule_.now() < end) {
        client::ProducerConfig config;
        config.transactional_id = id;
        config.compression = static_cast<client::Compression>(dice.below(5));
        auto producer = self.client.producer(config).value();
        for (bool works = producer.init_transactions().ok(); works && schedule_.now() < end;
             self.runtime->pause(dice.between(0, 200)))
          works = run_linked_transaction(producer, dice);
        self.runtime->pause(100);
      }
    });
  }
  expect(cluster.wait_for(ms + kLinkStoryMs,
                          [&] { return std::ranges::all_of(writers, &ClientProcess::has_ended); }),
         "a writer does not end");
}

void LinkedClusters::begin_faults() {
  has_faults_ = true;
  strike();
}

void LinkedClusters::strike() {
  if (!has_faults_) return;
  SimCluster& cluster = dice.percent(50) ? east : west;
  SimBroker& victim = cluster.broker(1 + dice.below(cluster.broker_count()));
  const uint64_t kind = dice.below(4);
  if (kind == 0) victim.lose_power({});
  if (kind == 1 && cluster.can_spare(victim)) victim.wipe();
  is_cut = is_lost || kind == 2;
  for (const auto& other : cluster.brokers()) {
    if (kind == 3 && other.get() != &victim) cluster.network().cut(other->host(), victim.host());
  }
  schedule_.after_us(dice.between(100'000, 5'000'000), [this, &cluster, &victim] {
    is_cut = is_lost;
    cluster.network().heal_all();
    victim.start();
    schedule_.after_us(dice.between(0, 4'000'000), [this] { strike(); });
  });
}

void LinkedClusters::heal() {
  has_faults_ = false;
  east.run_ms(10'000);
}

LinkedClusters::Link LinkedClusters::repeat(SimCluster& cluster, wire::LinkRequest request,
                                            const std::function<bool(const Link&)>& is_done) {
  request.name = "l";
  std::string why;
  for (const Time end = schedule_.now().plus_ms(kLinkStoryMs);
       schedule_.now() < end && violations().empty(); cluster.run_ms(300)) {
    const auto link = cluster.admin().link(request);
    why = link.ok() ? link->state : link.error().text;
    if (!link.ok()) continue;
    if (is_done(*link)) return *link;
    request.verification = std::max(request.verification, link->verification.id);
    for (const std::string& line : link->waits.empty() ? link->problems : link->waits)
      why += "; " + line;
  }
  expect(false,
         "action " + std::to_string(static_cast<int>(request.action)) + " does not finish: " + why);
  return {};
}

LinkedClusters::Link LinkedClusters::reach(SimCluster& cluster, Action action,
                                           const std::string& state) {
  return repeat(cluster, {.action = action, .quiet_ms = 1000},
                [&](const Link& link) { return link.state == state; });
}

void LinkedClusters::await_copy(SimCluster& copy) {
  copy.run_ms(1000);
  repeat(copy, {}, [](const Link& link) {
    return link.total.lag == 0U && link.total.partitions >= linked_places().size();
  });
}

std::vector<std::string> LinkedClusters::differences(SimCluster& copy) {
  return repeat(copy, {Action::kVerify},
                [](const Link& link) { return link.verification.is_complete; })
      .verification.differences;
}

void LinkedClusters::expect_reason(SimCluster& cluster, const std::string& text) {
  std::string all;
  const bool is_given = cluster.wait_for(60'000, [&] {
    cluster.run_ms(1000);
    all.clear();
    for (const std::string& reason : cluster.health_reasons()) all += reason + "\n";
    return all.find(text) != std::string::npos;
  });
  expect(is_given, "health does not say \"" + text + "\", but: " + all);
}

LinkedClusters::Records LinkedClusters::read(SimCluster& cluster,
                                             const std::vector<Place>& places) {
  Records records;
  run(cluster, [&](client::Client& client) {
    for (const Place& where : places) {
      auto consumer = client.consumer({}).value();
      const auto ends = consumer.ends({where});
      if (!ends.ok() ||
          !consumer.assign({{where, client::Position::at(ends->at(where).start)}}).ok())
        return expect(false, where.topic + " cannot be read");
      while (violations().empty() && consumer.position(where).value() < ends->at(where).end) {
        const auto polled = consumer.poll();
        if (!polled.ok()) return;
        for (const auto& record : polled->records) records[{where, record.offset}] = record;
        for (const auto& event : polled->events)
          expect(event.error.retry == client::Retry::kSafe, event.error.text);
      }
    }
  });
  return records;
}

void LinkedClusters::compare(bool is_whole) {
  const std::array<Records, 2> both = {read(east, linked_places()), read(west, linked_places())};
  std::array<std::map<std::string, std::string>, 2> tables;
  for (size_t side = 0; side < 2; ++side) {
    expect(!both[side].empty(), "a cluster has no record");
    for (const auto& [place, record] : both[side]) {
      const auto other = both[1 - side].find(place);
      const bool is_keyed = record.where.topic == "keyed";
      expect(other == both[1 - side].end()
                 ? is_keyed || !is_whole
                 : linked_record_text(other->second) == linked_record_text(record),
             "the clusters differ at offset " + std::to_string(record.offset) + " of " +
                 record.where.topic);
      if (is_keyed) tables[side].erase(*record.key);
      if (is_keyed && record.value) tables[side][*record.key] = *record.value;
    }
  }
  expect(!is_whole || tables[0] == tables[1], "the newest values of the keys differ");
}

}  // namespace strandlog::sim
