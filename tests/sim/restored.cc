#include "tests/sim/restored.h"

#include "store/archive/restore_point.h"
#include "tests/sim/client_process.h"
#include "tests/sim/key_workload.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kRestoreWithinMs = 300'000;
constexpr const char* kProbe = "written after the restore";

bool restore_through_crashes(SimCluster& cluster, SimBucket& bucket, const store::PointName& name,
                             Dice& dice) {
  const wire::BackupRequest request{wire::BackupRequest::Action::kRestore, 0, name.archive.root,
                                    name.archive.id};
  bucket.fault_percent = 5;
  cluster.wait_for(kRestoreWithinMs, [&] { return cluster.admin().backup(request).ok(); });
  for (uint64_t crashes = dice.below(3); crashes > 0; --crashes) {
    if (dice.percent(70)) {
      cluster.wait_for(10'000, [&] {
        const auto now = cluster.admin().backup({});
        return now.ok() && now->restore &&
               (now->restore->partitions > 0 || now->restore->state == "done");
      });
    }
    cluster.run_ms(dice.between(0, 200));
    SimBroker& victim = cluster.broker(1 + dice.below(cluster.broker_count()));
    victim.lose_power({});
    victim.start();
  }
  const Time faults_end = cluster.schedule().now().plus_ms(5000);
  std::string why;
  const bool is_done = cluster.wait_for(kRestoreWithinMs, [&] {
    cluster.run_ms(100);
    if (cluster.schedule().now() > faults_end) bucket.fault_percent = 0;
    const auto now = cluster.admin().backup(request);
    why = now.ok() ? now->restore->error.value_or(client::Error{}).text : now.error().text;
    return now.ok() && now->restore->state == "done";
  });
  if (!is_done) cluster.violated("the restore does not end: " + why);
  return is_done;
}

/// False if it should be tried again.
bool read_restored(SimCluster& cluster, client::Client& client, const Place& where,
                   uint32_t partitions, Restored::Partition& partition) {
  auto consumer = client.consumer({}).value();
  std::string probe = kProbe;  // an indexed topic takes only the partition's own keys
  while (std::cmp_not_equal(wire::KeyPlacement{.partitions = partitions}.partition_of(probe),
                            where.partition))
    probe += '.';
  if (!client.producer({}).value().send_sync({where.topic, where.partition, probe, ""}).ok())
    return false;
  const auto ends = consumer.ends({where});
  if (!ends.ok()) return false;
  partition = {ends->at(where).start, ends->at(where).end, {}};
  if (!consumer.assign({{where, client::Position::at(partition.start)}}).ok()) return false;
  while (cluster.violations().empty() && consumer.position(where).value() < partition.end) {
    const auto polled = consumer.poll();
    if (!polled.ok()) return false;
    for (const client::ConsumedRecord& record : polled->records)
      if (record.key != probe) partition.records[record.offset] = record;
    for (const client::ConsumerEvent& event : polled->events) {
      if (event.error.retry != client::Retry::kSafe) cluster.violated(event.error.text);
    }
  }
  return true;
}

/// False if it should be tried again.
bool compare_lookups(SimCluster& cluster, client::Client& client,
                     const Restored::Partition& partition) {
  std::map<std::string, int64_t> last_offsets;
  for (const auto& [offset, record] : partition.records)
    last_offsets[record.key.value()] = record.value ? offset : client::kNoRecord;
  auto reader = client.key_reader().value();
  for (const auto& [key, offset] : last_offsets) {
    const auto found = reader.get(KeyWorkload::kTopic, key);
    if (!found.ok()) return false;
    if ((*found ? found->value().offset : client::kNoRecord) != offset)
      cluster.violated("I72: the lookup of " + key + " differs from the restored log");
  }
  return true;
}

bool read_restored(SimCluster& cluster, client::Client& client, const store::RestorePoint& point,
                   Restored& restored) {
  std::vector<std::string> names;
  for (const store::TopicPoint& topic : point.topics) {
    if (topic.state != store::TopicPoint::State::kArchived) continue;
    names.push_back(topic.name);
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const Place where{topic.name, static_cast<int32_t>(i)};
      if (!read_restored(cluster, client, where, static_cast<uint32_t>(topic.partitions.size()),
                         restored.partitions[where]))
        return false;
      if (topic.name == KeyWorkload::kTopic &&
          !compare_lookups(cluster, client, restored.partitions[where]))
        return false;
    }
  }
  const auto groups = client.admin().list_groups();
  if (!groups.ok()) return false;
  for (const auto& group : *groups) {
    client::ConsumerConfig config;
    config.group_id = group.name;
    const auto offsets = client.consumer(config).value().committed(names);
    if (!offsets.ok()) return false;
    restored.offsets[group.name] = *offsets;
  }
  return true;
}

}  // namespace

Restored restore_and_read(const std::map<std::string, Bytes>& objects, const store::PointName& name,
                          Dice dice) {
  SimCluster::Options options;
  options.brokers = dice.pick<size_t>({1, 1, 3});
  options.config.store.journal_file_bytes = 256u << 10;
  options.config.retention_check_ms = options.config.cleaner.backoff_ms = 10 * kRestoreWithinMs;
  options.bucket = std::make_shared<SimBucket>();
  options.bucket->objects = objects;
  std::erase_if(options.bucket->objects, [&](const auto& one) {
    return one.first != name.url() && store::PointName::parse(one.first);
  });
  SimCluster cluster(dice.next(), options);
  cluster.come_to_life();
  Restored restored;
  if (restore_through_crashes(cluster, *options.bucket, name, dice)) {
    const auto point = store::RestorePoint::decode(objects.at(name.url())).value();
    ClientProcess reader(cluster, dice.fork(), 1);
    reader.start([&](ClientProcess&) {
      while (cluster.violations().empty() &&
             !read_restored(cluster, reader.client, point, restored))
        reader.runtime->pause(200);
    });
    if (!cluster.wait_for(kRestoreWithinMs, [&] { return reader.has_ended; }))
      cluster.violated("it cannot be read to its end");
  }
  restored.problems = cluster.violations();
  return restored;
}

}  // namespace strandlog::sim
