#include "tests/sim/state_model.h"

#include <algorithm>

#include "base/security/scram.h"
#include "broker/common/dynamic_config_table.h"
#include "store/archive/layout.h"
#include "strandlog/queue.h"

namespace strandlog::sim {
namespace {

using RowKind = wire::ConfigEntity::Kind;

std::string numbered_name(const std::string& name, int round) {
  return name + std::to_string(round);
}

security::PublicKey key_named(const std::string& name) {
  return security::PublicKey{security::digest(security::Hash::kSha256, name)};
}

/// It accepts or rejects each job as `accepts` says, and returns their numbers.
std::set<int> work_off(client::Client& client, const std::function<bool(int)>& accepts) {
  std::set<int> numbers;
  auto worker = client.queue_consumer("work");
  for (int idle = 0; worker.ok() && idle < 6; ++idle) {
    const auto jobs = worker->poll(100);
    if (!jobs.ok()) break;
    for (const client::Job& job : *jobs) {
      const int number = std::stoi(job.value.value());
      numbers.insert(number);
      accepts(number) ? worker->accept(job) : worker->reject(job);
    }
    if (!worker->commit().empty()) numbers.insert(-1);
  }
  return numbers;
}

broker::Async<> set_log_start(broker::Router router, wire::SetLogStartRequest request) {
  const broker::Router::Call call{{}, request};
  auto calling = router.call_leader(broker::kCatalogPartition, call);
  const broker::Router::Response response = co_await calling;
  CHECK(!response.error);
  co_return {};
}

}  // namespace

const client::StatePlan::Effect* find_effect(const client::StatePlan& plan,
                                             const std::string& effect, const std::string& name) {
  const auto found = std::ranges::find_if(
      plan.effects, [&](const auto& one) { return one.effect == effect && one.name == name; });
  return found == plan.effects.end() ? nullptr : &*found;
}

StateModel::StateModel(StateCluster& world, SimBucket* bucket, Dice dice)
    : world_(&world), bucket_(bucket), dice_(std::move(dice)) {
  create_topic("orders", {{"retention.bytes", "100000"}, {"max.message.bytes", "50000"}});
  for (const char* name : {"jobs", "letters", "spare0"}) create_topic(name);
  world_->insist("create the queue", [&] {
    return world_->cluster.admin()
        .create_queue(
            {"work",
             {"jobs"},
             {{"share.auto.offset.reset", "earliest"}, {wire::kDeadLetterTopic, "letters"}}})
        .ok();
  });
  if (bucket_ != nullptr) world_->create_point();
  change_everything(false);
}

void StateModel::create_topic(const std::string& name,
                              const std::map<std::string, std::string>& settings) {
  world_->insist("create " + name, [&] {
    return world_->cluster.admin().create_topic({name, 1, 0, settings}).ok();
  });
  std::string& configs = facts_[{"topic", name, "configs"}];
  for (const auto& [config, value] : settings)
    configs.append(config).append("=").append(value).append(" ");
  facts_[{"topic", name, "partitions"}] = "1";
  facts_[{"topic", name, "replicas"}] = "3";
}

void StateModel::delete_topic(const std::string& name) {
  world_->insist("delete " + name, [&] { return world_->cluster.admin().delete_topic(name).ok(); });
  std::erase_if(
      facts_, [&](const auto& one) { return one.first.kind == "topic" && one.first.name == name; });
}

void StateModel::set_configs(const StateFact& fact, wire::ConfigEntity entity,
                             const std::string& name, int value) {
  world_->ask(wire::ChangeConfigs{std::move(entity), {{name, std::to_string(value)}}});
  facts_[fact] = name + "=" + std::to_string(value) + " ";
}

void StateModel::change_everything(bool adds_topic) {
  ++round_;
  const auto draw = [this] { return 50'000 + round_ * 1000 + static_cast<int>(dice_.below(1000)); };
  std::vector<std::function<void()>> changes = {
      [&] {
        set_configs({"cluster", "defaults", "configs"}, {RowKind::kBroker}, "message.max.bytes",
                    draw());
      },
      [&] {
        set_configs({"broker", "1", "configs"}, {RowKind::kBroker, "1"}, "message.max.bytes",
                    draw());
      },
      [&] {
        set_configs({"group", "reader", "configs"}, {RowKind::kGroup, "reader"},
                    broker::kGroupSessionMs, draw());
      },
      [&] {
        set_configs({"client", "app", "quota"}, {RowKind::kClient, "app"},
                    broker::kProducerByteRate, draw());
      },
      [&] {
        change_topics(adds_topic);
        change_log_start();
        change_groups();
      },
      [&] { change_access(); },
      [&] { change_queues(); },
      [&] { change_links_and_archives(); }};
  for (size_t left = changes.size(); left > 0; --left) {
    std::swap(changes[dice_.below(left)], changes[left - 1]);
    changes[left - 1]();
  }
  world_->cluster.run_ms(2000);
}

// The second round lifts the size limit, and then writes more than it had allowed.
void StateModel::change_topics(bool adds_topic) {
  auto admin = world_->cluster.admin();
  if (round_ == 1) {
    delete_topic("spare0");
    create_topic("spare1");
  } else {
    world_->insist("lift the limit", [&] {
      return admin.alter_topic({"orders", {{"retention.bytes", "-1"}}, {"max.message.bytes"}}).ok();
    });
    facts_[{"topic", "orders", "configs"}] = "retention.bytes=-1 ";
    const std::string back = numbered_name("spare", round_ % 2),
                      gone = numbered_name("spare", 1 - round_ % 2);
    world_->insist("undelete " + back, [&] { return admin.undelete_topic(back, "").ok(); });
    for (const char* what : {"configs", "partitions", "replicas"})
      facts_[{"topic", back, what}] = facts_[{"topic", gone, what}];
    delete_topic(gone);
  }
  if (adds_topic) {
    create_topic("late");
    world_->produce("late", 0, 3);
    world_->insist("add a partition", [&] {
      return admin.alter_topic({"letters", {}, {}, 2}).ok();
    });
    facts_[{"topic", "letters", "partitions"}] = "2";
  }
  const int count = round_ == 1 ? 20 : 400 + static_cast<int>(dice_.below(50));
  world_->produce("orders", std::exchange(orders_, orders_ + count), count);
}

void StateModel::change_log_start() {
  order_start_ += 1 + static_cast<int>(dice_.below(4));
  const wire::SetLogStartRequest request{{{{world_->catalog().topic_named("orders")->id, 0},
                                           Offset{static_cast<uint64_t>(order_start_)}}}};
  world_->cluster.broker(1).start_operation(
      [&](const broker::Router& router) { return set_log_start(router, request); });
  world_->cluster.run_ms(1000);
  facts_[{"topic", "orders", "start"}] = std::to_string(order_start_);
}

// The offsets fall as often as they rise, and stay within the first transaction.
void StateModel::change_groups() {
  auto admin = world_->cluster.admin();
  const auto commit = [&](const std::string& group, int64_t offset) {
    world_->insist("commit", [&] {
      return admin.set_offsets(group, {{{"orders", 0}, offset}}).ok();
    });
    facts_[{"group", group, "offset"}] = std::to_string(offset);
  };
  reader_offset_ = 12 + (reader_offset_ - 12 + 1 + static_cast<int64_t>(dice_.below(7))) % 8;
  if (round_ == 1) reader_offset_ = 15;
  commit("reader", reader_offset_);
  commit(numbered_name("audit", round_), 12 + round_);
  if (round_ == 1) return;
  const std::string old = numbered_name("audit", round_ - 1);
  world_->insist("delete a group", [&] { return admin.delete_group(old).ok(); });
  facts_.erase({"group", old, "offset"});
}

void StateModel::change_access() {
  using enum wire::UserChange::Action;
  const auto acls_of = [](int round) {
    const std::string name = numbered_name("topic", round);
    return std::vector<security::Acl>{{.user = "alice", .name = name},
                                      {.user = "alice", .name = name + "-secret", .is_deny = true}};
  };
  const std::string user = numbered_name("user", round_),
                    old_user = numbered_name("user", round_ - 1);
  const security::PublicKey alices = key_named(numbered_name("alice", round_));
  wire::ChangeAccess change{
      {{kUpsert, {"alice", {}, {alices}}}, {kUpsert, {user, {}, {key_named(user)}}}},
      acls_of(round_),
      acls_of(round_ - 1),
      {{"alice", 1000 * round_}, {user, 500}}};
  if (round_ > 1) {
    change.users[0].removed_keys = {key_named(numbered_name("alice", round_ - 1))};
    change.users.push_back({kDelete, {old_user}});
  }
  world_->ask(wire::AlterAccessRequest{change});
  std::erase_if(facts_, [](const auto& one) { return one.first.kind == "access"; });
  facts_[{"access", "alice", "keys"}] = alices.text();
  facts_[{"access", "alice", "quota"}] = std::to_string(1000 * round_);
  for (const security::Acl& acl : acls_of(round_)) facts_[{"access", "alice", acl.text()}] = "yes";
  facts_[{"access", user, "keys"}] = key_named(user).text();
  facts_[{"access", user, "quota"}] = "500";
}

void StateModel::change_queues() {
  auto admin = world_->cluster.admin();
  const auto send = [&](client::Client& client, int count, bool is_scheduled) {
    auto producer = client.producer({}).value();
    for (int i = 0; i < count; ++i, ++jobs_) {
      client::Record job{"jobs", 0, {}, std::to_string(jobs_), {}, {}};
      if (is_scheduled) job.headers.push_back({client::kNotBeforeHeader, "2099-01-01T00:00:00Z"});
      world_->expect(producer.send_sync(job).ok(), "cannot send a job");
      if (!is_scheduled) waiting_jobs_.insert(jobs_);
    }
    scheduled_jobs_ += is_scheduled ? count : 0;
  };
  world_->run([&](client::Client& client) {
    send(client, 4 + static_cast<int>(dice_.below(5)), false);
    send(client, 2, true);
    const auto accepts = [](int number) { return number % 3 != 0; };
    world_->expect(work_off(client, accepts) == waiting_jobs_, "the queue delivers other jobs");
    for (const int number : std::exchange(waiting_jobs_, {})) dead_jobs_ += accepts(number) ? 0 : 1;
  });
  world_->run([&](client::Client& client) { send(client, 3, false); });
  const std::string limit = std::to_string(3 + round_);
  const std::string other = numbered_name("other", round_),
                    old = numbered_name("other", round_ - 1);
  world_->insist("alter the queue", [&] {
    return admin.alter_queue({"work", {{wire::kQueueDeliveryLimit, limit}}}).ok();
  });
  world_->insist("create a queue", [&] {
    return admin
        .create_queue(
            {other, {"jobs"}, {{wire::kQueueDeliveryLimit, limit}, {wire::kQueueReset, "latest"}}})
        .ok();
  });
  if (round_ > 1) world_->insist("delete a queue", [&] { return admin.delete_queue(old).ok(); });
  facts_.erase({"queue", old, "limit"});
  facts_[{"queue", other, "limit"}] = facts_[{"queue", "work", "limit"}] = limit;
  facts_[{"queue", "work", "dead"}] = std::to_string(dead_jobs_);
  facts_[{"queue", "work", "unfinished"}] = std::to_string(scheduled_jobs_ + 3);
}

// The first round begins two links, and the second ends one.
void StateModel::change_links_and_archives() {
  using enum wire::LinkRequest::Action;
  if (bucket_ == nullptr) return;
  auto admin = world_->cluster.admin();
  const auto link = [&](const wire::LinkRequest& request) {
    world_->insist("change link " + request.name, [&] { return admin.link(request).ok(); });
  };
  if (round_ == 1) {
    link({.action = kCreate, .name = "ending", .topics = {"copied"}});
    link({.action = kCreate, .name = "lasting", .topics = {"future-*"}});
    facts_[{"link", "ending", "copies"}] = facts_[{"link", "lasting", "copies"}] = "yes";
  } else if (facts_.erase({"link", "ending", "copies"}) > 0) {
    link({.action = kFailOver, .name = "ending"});
  }
  const auto archive_of = [](int round) {
    return store::Archive{StateCluster::kUrl, std::string(32, static_cast<char>('a' + round))};
  };
  const store::Archive added = archive_of(round_), old = archive_of(round_ - 1);
  bucket_->objects[added.owners() + store::sortable(1)] = Bytes::copy("claim");
  world_->ask(
      wire::BackupRequest{.action = wire::BackupRequest::Action::kAdopt, .archive = added.id});
  facts_[{"archive", added.id, "adopted"}] = "yes";
  if (facts_.erase({"archive", old.id, "adopted"}) > 0)
    world_->ask(
        wire::BackupRequest{.action = wire::BackupRequest::Action::kDisown, .archive = old.id});
}

void StateModel::check(StateCluster& world, const StateFacts& wanted,
                       const client::StatePlan& plan) {
  const auto is_named = [&](const StateFact& fact) {
    return std::ranges::any_of(plan.effects, [&](const client::StatePlan::Effect& one) {
      const bool is_not_carried = one.effect == "dropped" || one.effect == "restorable" ||
                                  (one.effect == "stale" && one.kind == "topic");
      return is_not_carried && one.kind == fact.kind && one.name == fact.name;
    });
  };
  const StateFacts found = world.observe();
  StateFacts all = found;
  all.insert(wanted.begin(), wanted.end());
  for (const auto& [fact, value] : all) {
    const auto value_in = [&fact = fact](const StateFacts& facts) {
      return facts.contains(fact) ? facts.at(fact) : "absent";
    };
    world.expect(value_in(found) == value_in(wanted) || is_named(fact),
                 fact.kind + " " + fact.name + ", " + fact.what + ": " + value_in(found) +
                     " instead of " + value_in(wanted) + ", and the plan is silent");
  }
}

void StateModel::check_applications(StateCluster& world) const {
  constexpr int kNewRecords = 5;
  world.produce("orders", orders_, kNewRecords);
  for (const int first : {order_start_, static_cast<int>(reader_offset_)}) {
    int next = first;
    for (const auto& [offset, number] : world.read("orders", first))
      next += number == next ? 1 : orders_;
    world.expect(next == orders_ + kNewRecords,
                 "the records from " + std::to_string(first) + " on are not all there once");
  }
  world.run([&](client::Client& client) {
    world.expect(work_off(client, [](int) { return true; }) == waiting_jobs_,
                 "the queue does not deliver exactly its waiting jobs");
  });
  const auto redriven = world.cluster.admin().redrive_queue("work", {});
  world.expect(redriven.ok() && std::cmp_equal(redriven->revived, dead_jobs_),
               "a redrive does not return the dead jobs");
  world.cluster.expect_healthy();
}

}  // namespace strandlog::sim
