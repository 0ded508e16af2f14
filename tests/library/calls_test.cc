// Every public call returns, whatever has happened to the cluster.
#include <fstream>
#include <future>
#include <set>

#include "strandlog/keys.h"
#include "strandlog/replay.h"
#include "tests/library/live.h"

namespace strandlog::client {
namespace {

using Calls = std::vector<std::pair<std::string, std::function<void()>>>;
#define CALL(...)                                 \
  {                                               \
#__VA_ARGS__, [this] { (void)(__VA_ARGS__); } \
  }

constexpr milliseconds kShort = 50ms;

/// Objects in the middle of their work. Each of their settings for a timeout is `timeout`.
struct Application {
  Application(Live& live, milliseconds timeout)
      : servers(live.cluster.servers()),
        client(connect_to(servers, timeout)),
        producer(
            client
                .producer(
                    {.request_timeout = timeout, .delivery_timeout = timeout, .max_block = timeout})
                .value()),
        writer(client
                   .producer({.max_block = timeout,
                              .transactional_id = "x" + std::to_string(timeout.count())})
                   .value()),
        keys(client.key_reader(timeout).value()) {
    change.name = "t";
    EXPECT_TRUE(live.producer.send_sync(record("t", "x", 0)));
    EXPECT_TRUE(eventually([&] {
      return reader.assign(positions) && member.subscribe({"t"}) && writer.init_transactions();
    }));
    EXPECT_TRUE(eventually([&] { return (queue = client.queue_consumer("q")).ok(); }));
    job = queue->poll(1, kPatience).value().at(0);
    EXPECT_FALSE(poll_values(member, 1).empty());
  }

  Calls administration() {
    return {
        CALL(admin.create_topic({"new", 1, 1, {}})),
        CALL(admin.alter_topic(change)),
        CALL(admin.trim(offsets)),
        CALL(admin.plan_trim(offsets)),
        CALL(admin.compact({where}, kShort)),
        CALL(admin.compact_accepting_loss({where}, kShort)),
        CALL(admin.delete_topic("other")),
        CALL(admin.undelete_topic("other")),
        CALL(admin.list_topics()),
        CALL(admin.list_topic_definitions()),
        CALL(admin.describe_settings("t")),
        CALL(admin.describe_defaults()),
        CALL(admin.plan_topic_changes({change})),
        CALL(admin.plan_new_topics({{"new", 1, 1, {}}})),
        CALL(admin.plan_defaults({{{"retention.ms", "1"}}})),
        CALL(admin.alter_defaults({{}, {"retention.ms"}})),
        CALL(admin.list_group_lags()),
        CALL(admin.delete_offsets("g", {where})),
        CALL(admin.broker_connections("127.0.0.1:1")),
        CALL(admin.find_topic("t")),
        CALL(admin.describe_topic("t")),
        CALL(admin.describe_topics()),
        CALL(admin.describe_cluster()),
        CALL(admin.health()),
        CALL(admin.describe_broker(1)),
        CALL(admin.drain_broker(9)),
        CALL(admin.undrain_broker(1)),
        CALL(admin.remove_broker(9)),
        CALL(admin.list_moves()),
        CALL(admin.move_replica("t", 0, 1, 2, true)),
        CALL(admin.cancel_move("t", 0)),
        CALL(admin.transfer_leader("t", 0, 1)),
        CALL(admin.list_stranded()),
        CALL(admin.write_off("t", 0)),
        CALL(admin.force_recovery()),
        CALL(admin.list_groups()),
        CALL(admin.describe_group("g")),
        CALL(admin.group_lag("g")),
        CALL(admin.delete_group("other")),
        CALL(admin.set_offsets("other", offsets)),
        CALL(admin.list_transactions()),
        CALL(admin.describe_transaction("x")),
        CALL(admin.abort_transaction("other")),
        CALL(admin.abort_transaction_in(where, 1)),
        CALL(admin.create_queue({.name = "new", .topics = {"t"}})),
        CALL(admin.list_queues()),
        CALL(admin.describe_queue("q")),
        CALL(admin.delete_queue("other")),
        CALL(admin.alter_queue({.name = "q"})),
        CALL(admin.pause_queue("q")),
        CALL(admin.resume_queue("q")),
        CALL(admin.list_jobs("q")),
        CALL(admin.redrive_queue("q")),
        CALL(admin.forget_expired_jobs("q", {})),
        CALL(admin.rewind_queue({"q", offsets})),
        CALL(admin.purge_queue("q")),
        CALL(admin.purge_dead_jobs("q")),
        CALL(admin.cancel_job("q", JobPosition{where, 0})),
        CALL(admin.make_job_due("q", JobKey{"t", "a"})),
        CALL(admin.broker_status(servers[0])),
        CALL(admin.accept_time(servers[0])),
        CALL(admin.broker_events(servers[0])),
        CALL(admin.found(servers)),
        CALL(admin.initialize_if_needed(servers)),
        CALL(admin.set_replication("t", 1)),
        CALL(admin.describe_balance()),
        CALL(admin.pause_balancing(true)),
        CALL(admin.pause_repairs(true)),
        CALL(admin.invite_broker(1)),
        CALL(admin.set_broker_count(1)),
        CALL(admin.describe_backups()),
        CALL(admin.create_link({"l"})),
        CALL(admin.list_links()),
        CALL(admin.describe_link("l")),
        CALL(admin.verify_link("l")),
        CALL(admin.promote_link("l")),
        CALL(admin.fail_over_link("l")),
        CALL(admin.fail_over_topics("l", {"t"})),
        CALL(admin.delete_link("l")),
        CALL(admin.create_restore_point()),
        CALL(admin.begin_restore({})),
        CALL(admin.cancel_restore()),
        CALL(admin.check_archive()),
        CALL(admin.start_new_archive("a")),
        CALL(admin.adopt_archive("a")),
        CALL(admin.disown_archive("a")),
        CALL(admin.recover_from_archive("t", 0)),
        CALL(admin.plan_recovery()),
        CALL(admin.follow_recovery()),
        CALL(admin.discard_unknown_replicas("", true)),
        CALL(admin.waiting_brokers()),
        CALL(admin.plan_restore({})),
        CALL(admin.create_user({.name = "u"})),
        CALL(admin.alter_user({.name = "u"})),
        CALL(admin.delete_user("u")),
        CALL(admin.list_users()),
        CALL(admin.create_acls({})),
        CALL(admin.delete_acls({})),
        CALL(admin.list_acls()),
        CALL(admin.set_quota({})),
        CALL(admin.list_quotas()),
    };
  }
  /// Each list is for one thread.
  std::vector<Calls> waiting() {
    return {{
                CALL(Client::connect({servers})),
                CALL(client.producer({})),
                CALL(client.consumer({})),
                CALL(client.queue_consumer("q")),
                CALL(client.replay({.topic = "t"})),
                CALL(client.admin()),
                CALL(client.key_reader()),
            },
            {
                CALL(keys.get("t", "a")),
                CALL(keys.history("t", "a")),
            },
            {
                CALL(producer.send_if(0, {keyed})),
                CALL(producer.try_send_if(0, {keyed})),
                CALL(producer.send_if_sync(0, {keyed})),
            },
            {
                CALL(producer.send(record("t", "x", 0))),
                CALL(producer.send_sync(record("t", "x", 0))),
                CALL(producer.flush(kShort)),
            },
            {
                CALL(writer.init_transactions()),
                CALL(writer.begin_transaction()),
                CALL(writer.try_send(record("t", "x", 0))),
                CALL(writer.send_offsets(offsets, {"other"})),
                CALL(writer.commit_transaction()),
                CALL(writer.abort_transaction()),
            },
            {
                CALL(reader.assign(positions)),
                CALL(reader.seek(where, Position::at_time(1))),
                CALL(reader.ends({where})),
                CALL(reader.log_ends({where})),
                CALL(reader.offsets(positions)),
                CALL(reader.find({where}, Bound::end())),
                CALL(reader.find_start({where}, Bound::at_time(1))),
                CALL(reader.shift(offsets, 0)),
                CALL(reader.lag()),
                CALL(reader.poll(1, kShort)),
            },
            {
                CALL(member.subscribe({"t", "^u"})),
                CALL(member.commit()),
                CALL(member.commit(offsets)),
                CALL(member.committed({"t"})),
            },
            {CALL(queue->renew(job)), CALL(queue->commit()), CALL(queue->poll(1, kShort))}};
  }
  /// None of these may wait for a timeout of the settings.
  Calls immediate() {
    return {
        CALL(producer.try_send(record("t", "x", 0))),
        CALL(producer.flush(0ms)),
        CALL(producer.totals()),
        CALL(producer.statistics()),
        CALL(producer.close(0ms)),
        CALL(writer.begin_transaction()),
        CALL(writer.try_send(record("t", "x", 0))),
        CALL(writer.close(0ms)),
        CALL(reader.pause({where})),
        CALL(reader.resume({where})),
        CALL(reader.position(where)),
        CALL(reader.close(0ms)),
        CALL(member.poll(1, 0ms)),
        CALL(member.assignment()),
        CALL(member.commit_async()),
        CALL(member.group_metadata()),
        CALL(member.statistics()),
        CALL(member.wake()),
        CALL(member.fd()),
        CALL(member.close(0ms)),
        CALL(queue->fd()),
        CALL(queue->release(job)),
        CALL(queue->release_after(job, 1ms)),
        CALL(queue->postpone(job, 1ms)),
        CALL(queue->poll(1, 0ms)),
        CALL(queue->reject(job)),
        CALL(queue->commit_async()),
        CALL(queue->accept(job)),
        CALL(queue->close(0ms)),
        CALL(client.statistics()),
        CALL(client.interrupt()),
    };
  }

  const TopicPartition where{"t", 0};
  const std::map<TopicPartition, int64_t> offsets{{where, 1}};
  const std::map<TopicPartition, Position> positions{{where, Position::end()}};
  TopicChange change;
  std::vector<std::string> servers;
  Client client;
  Admin admin = client.admin();
  Producer producer, writer;
  KeyReader keys;
  const Record keyed{.topic = "t", .key = "a", .value = "x"};
  Consumer reader = client.consumer({}).value();
  Consumer member = member_of(client, "g" + std::to_string(++groups));
  Result<QueueConsumer> queue = Error{};
  Job job;
  static inline int groups = 0;
};

void expect_returns(const std::vector<Calls>& lists) {
  std::vector<std::jthread> threads;
  threads.reserve(lists.size());
  for (const Calls& calls : lists) {
    threads.emplace_back([&calls] {
      for (const auto& [name, call] : calls) {
        const auto running = std::async(std::launch::async, call);
        EXPECT_EQ(running.wait_for(kPatience), std::future_status::ready) << name;
      }
    });
  }
}

/// The public headers declare no method that `lists` lacks.
void expect_complete(const std::vector<Calls>& lists) {
  std::string called;
  for (const Calls& calls : lists) {
    for (const auto& [name, call] : calls) called += name;
  }
  for (const std::string header :
       {"admin.h", "client.h", "consumer.h", "keys.h", "producer.h", "queue.h"}) {
    std::ifstream file(STRANDLOG_SOURCE_DIR "/client/include/strandlog/" + header);
    std::string line;
    while (std::getline(file, line) && !line.starts_with("class STRANDLOG_API")) continue;
    ASSERT_TRUE(file.good()) << header;
    while (std::getline(file, line) && line != " private:") {
      const size_t end = line.find('(');
      if (end >= line.find("//") || line.starts_with("   ") || line.starts_with("  using "))
        continue;
      const size_t begin = line.rfind(' ', end) + 1;
      const std::string name = line.substr(begin, end + 1 - begin);
      const bool is_method = std::islower(name[0]) != 0 && name != "operator=(";
      EXPECT_TRUE(!is_method || called.find(name) != std::string::npos) << name;
    }
  }
}

class EveryCall : public testing::TestWithParam<std::string> {};

TEST_P(EveryCall, Returns) {
  const std::string& fault = GetParam();
  Live live(3);
  live.create_queue({{"share.record.lock.duration.ms", "600000"}});
  // With timeouts far above kPatience, a call that waits for one fails the test.
  Application patient(live, 10min), hasty(live, fault == "interrupted" ? 9min : 1s);
  const int leader = *live.topic.partitions[0].leader;
  const int down = fault == "leaderless" ? 1 : fault == "no_majority" ? 2 : 3;
  for (int i = 0; i < down; ++i) ASSERT_DONE(live.cluster.crash((leader + i - 1) % 3 + 1));
  std::vector<Calls> lists = hasty.waiting();
  for (const auto& call : hasty.administration()) lists.push_back({call});
  lists.push_back(patient.immediate());
  expect_complete(lists);
  if (fault == "interrupted") {
    lists.push_back({{"interrupt", [&] {
                        std::this_thread::sleep_for(300ms);
                        hasty.client.interrupt();
                      }}});
    expect_returns(lists);  // while they wait, and then afterwards
  }
  expect_returns(lists);
  expect_returns({hasty.immediate()});
}

INSTANTIATE_TEST_SUITE_P(Cluster, EveryCall,
                         testing::Values("dead", "leaderless", "no_majority", "interrupted"),
                         [](const auto& one) { return one.param; });

}  // namespace
}  // namespace strandlog::client
