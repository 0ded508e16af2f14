#include "broker/coordinator/queue_coordinator.h"

#include <algorithm>

#include "base/option_types.h"
#include "broker/catalog/backup_rows.h"
#include "broker/catalog/key_checks.h"
#include "broker/catalog/link_rows.h"
#include "broker/catalog/queue_registry.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kSilentHeartbeats = 5;
constexpr uint32_t kHeartbeatWhileAddingMs = 100;
constexpr int64_t kAddTopicsMs = 5000;
constexpr int64_t kRejoinMs = 3000;

Error no_such_queue(const std::string& queue) {
  return {Code::kNotFound, "there is no queue \"" + queue + "\""};
}

Result<void> check_queue_topics(const std::vector<std::string>& topics) {
  const auto is_bad = [](const std::string& name) {
    return name.empty() || name.size() > 255 || name.find('/') != std::string::npos;
  };
  if (topics.size() >= wire::kMaxQueueTopics || std::ranges::any_of(topics, is_bad))
    return Error{Code::kInvalidArgument,
                 "a queue must have fewer than 1000 topics, with valid names"};
  return {};
}

}  // namespace

std::optional<CoordinatorLogs::Led> QueueCoordinator::locate(const ReplyTo& to,
                                                             const std::string& queue) {
  wire::WireError error{Code::kStale, "this broker is starting: retry", {}, {}};
  if (context_.broker_state.is_registered) {
    if (auto led = logs_.find(queue, error)) return led;
  }
  to.fail(std::move(error));
  return std::nullopt;
}

Result<void> QueueCoordinator::check_may_create(const CoordinatorLogs::Led& led,
                                                const std::string& queue) const {
  if (is_queue(context_.catalog, queue)) return {};
  if (led.log->table().find(queue) != nullptr)
    return Error{Code::kConflict, "\"" + queue + "\" is a consumer group: choose another name"};
  if (live_.size() >= kMaxQueues && !live_.contains(queue))
    return Error{Code::kTooLarge, "a cluster can have at most 4000 queues: delete unused ones"};
  return {};
}

void QueueCoordinator::handle(const ReplyTo& to, const wire::QueueHeartbeatRequest& request) {
  const auto led = locate(to, request.queue);
  if (!led) return;
  auto answer = heartbeat(*led, request, to.principal.host);
  if (!answer.ok()) return to.fail(answer.error().code, answer.error().text);
  to.answer(std::move(*answer));
}

Result<wire::QueueHeartbeatAnswer> QueueCoordinator::heartbeat(
    const CoordinatorLogs::Led& led, const wire::QueueHeartbeatRequest& request,
    const std::string& host) {
  using Action = wire::QueueHeartbeatRequest::Action;
  const Catalog& catalog = context_.catalog;
  if (request.member.empty() || std::max(request.member.size(), request.client.size()) > 255)
    return Error{Code::kInvalidArgument, "a member or client ID must have 1 to 255 bytes"};
  TRY(check_queue_topics(request.topics));
  if (request.action == Action::kWork && !is_queue(catalog, request.queue))
    return no_such_queue(request.queue);
  TRY(check_may_create(led, request.queue));
  Live& live = live_[request.queue];
  if (request.action == Action::kLeave) {
    live.group.remove(request.member);
    return wire::QueueHeartbeatAnswer{};
  }
  if (live.change && live.change->to)
    return Error{Code::kBusy, "the queue is being changed: retry"};
  TRY(check_is_fixed(request));
  ASSIGN(const auto* member, live.group.hear(request, host, context_.turn.now));
  if (live.refusal && request.action != Action::kWork && member->shown.assigned.empty()) {
    live.group.remove(request.member);
    return Error{Code::kTooLarge, std::exchange(live.refusal, std::nullopt)->text};
  }
  plan(request.queue, live);
  return wire::QueueHeartbeatAnswer{
      member->epoch,
      live.change ? kHeartbeatWhileAddingMs : queue_rule_of(catalog, request.queue).heartbeat_ms,
      request.action == Action::kWork ? topics_of_queue(catalog, request.queue)
                                      : std::vector<std::string>(),
      member->shown.assigned, catalog.applied().value};
}

// Otherwise one mistaken subscription would hand another topic's records to all workers.
Result<void> QueueCoordinator::check_is_fixed(const wire::QueueHeartbeatRequest& request) const {
  const Catalog& catalog = context_.catalog;
  if (request.topics.empty() || !is_queue(catalog, request.queue) ||
      !queue_rule_of(catalog, request.queue).fixes_topics)
    return {};
  const std::vector<std::string> own = topics_of_queue(catalog, request.queue);
  for (const std::string& topic : request.topics) {
    if (!std::ranges::binary_search(own, topic))
      return Error{Code::kDenied, "queue \"" + request.queue + "\" does not read topic " + topic +
                                      ": to add it, set " + wire::kQueueFixesTopics + "=false"};
  }
  return {};
}

// A member gets a topic only when the catalog lists it for the queue.
void QueueCoordinator::plan(const std::string& queue, Live& live) {
  const Catalog& catalog = context_.catalog;
  if (!live.group.needs_plan() && live.planned_at == catalog.applied()) return;
  live.planned_at = catalog.applied();
  std::vector<std::string> topics = live.group.topics();
  PartitionsOf partitions;
  for (const std::string& name : topics) {
    const CatalogTopic* topic = catalog.topic_named(name);
    if (topic == nullptr || !find_subscription(catalog, queue, topic->id)) continue;
    for (uint32_t number = 0; number < topic->partitions.size(); ++number)
      partitions[name].push_back({topic->id, number});
  }
  live.group.plan(partitions, queue_rule_of(catalog, queue).assigns_all);
  // One of these may have been deleted and created again.
  std::ranges::copy(topics_of_queue(catalog, queue), std::back_inserter(topics));
  const auto command = plan_subscriptions(catalog, queue, topics);
  if (!command || live.change) return;
  live.change =
      std::make_shared<Change>(Change{{*command}, context_.turn.now.plus_ms(kAddTopicsMs)});
  advance_change(live);
}

Result<void> QueueCoordinator::check_is_idle(const CoordinatorLogs::Led& led,
                                             const std::string& queue) const {
  const auto live = live_.find(queue);
  if (live != live_.end() && !live->second.group.members().empty())
    return Error{Code::kConflict, "queue \"" + queue + "\" has members: stop them first"};
  if (live != live_.end() && live->second.change)
    return Error{Code::kBusy, "the queue is being changed: retry"};
  if (is_queue(context_.catalog, queue) && led.term > Term{1} &&
      context_.turn.now < led.replica->elected_at.plus_ms(kRejoinMs))
    return Error{Code::kBusy, "the queue's new coordinator is waiting for its members: retry"};
  return {};
}

Result<std::deque<wire::ChangeConfigs>> QueueCoordinator::commands_for(
    const CoordinatorLogs::Led& led, const wire::AlterQueueRequest& request) const {
  using Action = wire::AlterQueueRequest::Action;
  const Catalog& catalog = context_.catalog;
  const bool exists = is_queue(catalog, request.queue);
  const bool adds = request.action == Action::kCreate || request.action == Action::kAddTopics;
  if (!exists && !adds) return no_such_queue(request.queue);
  if (exists && request.action == Action::kCreate)
    return Error{Code::kConflict, "queue \"" + request.queue + "\" exists already"};
  TRY(check_queue_topics(request.topics));
  TRY(check_may_create(led, request.queue));
  TRY(check_is_idle(led, request.queue));
  const wire::ConfigEntity group{wire::ConfigEntity::Kind::kGroup, request.queue};
  std::deque<wire::ChangeConfigs> commands;
  if (!adds) {
    commands.push_back(plan_removal(catalog, request.queue, request.topics));
    commands.back().replaces_all = request.action != Action::kRemoveTopics;
    if (request.action == Action::kDeleteWithConfigs) commands.push_back({group, {}, {}, true});
    return commands;
  }
  const auto target = request.configs.find(wire::kDeadLetterTopic);
  for (const std::string& topic : request.topics) {
    if (is_internal_topic(topic) || (target != request.configs.end() && target->second == topic))
      return Error{Code::kInvalidArgument,
                   "a queue cannot read an internal topic, or its own dead-letter topic"};
    if (catalog.topic_named(topic) == nullptr)
      return Error{Code::kStale, "the queue's coordinator does not know topic " + topic};
  }
  // The configs come first, because they decide where the queue starts.
  SettingMap configs = request.configs;
  if (request.action == Action::kCreate) {
    for (const auto& [name, value] : declared_queue_defaults()) {
      if (!catalog.configs().of(group).contains(name)) configs.try_emplace(name, value);
    }
  }
  const auto replaces = configs.find(wire::kQueueReplacesByKey);
  if (request.action == Action::kCreate && replaces != configs.end() &&
      lowercase(replaces->second) == "true") {
    // The client has just turned the index on, and this broker may not know that yet.
    for (const std::string& topic : request.topics) {
      if (!catalog.topic_named(topic)->keys) return Error{Code::kStale, no_key_index(topic).text};
    }
    TRY(check_may_replace_by_key(catalog, request.topics));
  }
  if (!configs.empty()) commands.push_back({group, configs});
  if (auto command = plan_subscriptions(catalog, request.queue, request.topics)) {
    TRY(check_subscriptions(catalog, *command));
    commands.push_back(std::move(*command));
  }
  return commands;
}

void QueueCoordinator::handle(const ReplyTo& to, const wire::AlterQueueRequest& request,
                              uint32_t deadline_ms) {
  const auto led = locate(to, request.queue);
  if (!led) return;
  if (const auto own = check_queue_not_linked(context_.catalog, request.queue);
      !own.ok() && to.principal.kind != Principal::Kind::kBroker)
    return to.fail(own.error().code, own.error().text);
  auto commands = commands_for(*led, request);
  if (!commands.ok()) return to.fail(commands.error().code, commands.error().text);
  Live& live = live_[request.queue];
  live.change = std::make_shared<Change>(
      Change{std::move(*commands), context_.turn.now.plus_ms(deadline_ms), to});
  advance_change(live);
}

// It ends when this broker has applied the commands, so that the next request sees them.
void QueueCoordinator::advance_change(Live& live) {
  const std::shared_ptr<Change> change = live.change;
  if (!change) return;
  const uint64_t applied = context_.catalog.applied().value;
  const bool is_done = change->commands.empty() && applied >= change->catalog_index;
  if (!is_done && context_.turn.now >= change->deadline)
    change->error = {Code::kTimeout, "the queue may or may not have been changed: retry", {}, {}};
  if (is_done || change->error) {
    live.change.reset();
    if (change->to && is_done) return change->to->answer(wire::DoneAnswer{applied});
    if (change->to) return change->to->fail(*change->error);
    if (change->error && change->error->code == Code::kTooLarge) {
      live.refusal = change->error;
    } else {
      live.planned_at = {};
    }
    return;
  }
  if (change->is_sent || change->commands.empty()) return;
  const auto take = [change](const InternalClient::Response& response) {
    change->is_sent = false;
    if (const auto* done = std::get_if<wire::DoneAnswer>(&response.answer)) {
      change->catalog_index = done->catalog_index;
      change->commands.pop_front();
    } else if (response.error && response.error->code != Code::kNotLeader) {
      change->error = response.error;
    }
  };
  change->is_sent =
      context_.router.send_to_leader(kCatalogPartition, {{}, change->commands.front()}, take).ok();
}

wire::DescribeQueuesAnswer::Queue QueueCoordinator::describe(const std::string& queue,
                                                             bool has_details) const {
  wire::DescribeQueuesAnswer::Queue described{queue, topics_of_queue(context_.catalog, queue)};
  described.configs = context_.catalog.configs().of({wire::ConfigEntity::Kind::kGroup, queue});
  if (has_details)
    described.id = queue_id_of(context_.broker_state.cluster, context_.catalog, queue);
  if (!has_details)
    std::erase_if(described.configs,
                  [](const auto& one) { return one.first != wire::kQueuePaused; });
  const auto live = live_.find(queue);
  if (live == live_.end()) return described;
  described.epoch = live->second.group.epoch();
  for (const auto& [id, member] : live->second.group.members()) {
    ++described.member_count;
    if (has_details) described.members.push_back(member.shown);
  }
  return described;
}

void QueueCoordinator::handle(const ReplyTo& to, const wire::DescribeQueuesRequest& request) {
  const Catalog& catalog = context_.catalog;
  wire::DescribeQueuesAnswer answer{{}, catalog.applied().value};
  if (!request.queue.empty()) {
    if (!locate(to, request.queue)) return;
    if (!is_queue(catalog, request.queue))
      return to.fail(Code::kNotFound, no_such_queue(request.queue).text);
    plan(request.queue, live_[request.queue]);
    answer.queues.push_back(describe(request.queue, true));
    return to.answer(std::move(answer));
  }
  wire::WireError error;
  if (!logs_.find(request.partition, error)) return to.fail(std::move(error));
  const auto count =
      static_cast<uint32_t>(catalog.topic_named(wire::kGroupsTopic)->partitions.size());
  for (const std::string& queue : queue_names(catalog)) {
    if (wire::partition_of_group(queue, count) == request.partition)
      answer.queues.push_back(describe(queue, false));
  }
  to.answer(std::move(answer));
}

// A topic that is created again, or after its subscription, is read before any worker asks.
void QueueCoordinator::follow_new_topics() {
  const Catalog& catalog = context_.catalog;
  if (!context_.broker_state.is_registered || followed_ == catalog.applied()) return;
  followed_ = catalog.applied();
  for (const std::string& queue : queue_names(catalog)) {
    const std::vector<std::string> topics = topics_of_queue(catalog, queue);
    const bool has_new_topic = std::ranges::any_of(topics, [&](const std::string& name) {
      const CatalogTopic* topic = catalog.topic_named(name);
      return topic && !is_being_restored(*topic) && !find_subscription(catalog, queue, topic->id);
    });
    const auto command = has_new_topic ? plan_subscriptions(catalog, queue, topics) : std::nullopt;
    if (!command || !check_subscriptions(catalog, *command).ok()) continue;
    followed_ = {};  // until the catalog has it, whoever the coordinator is by then
    if (context_.locator.coordinator_of(queue) == context_.self.address.broker)
      plan(queue, live_[queue]);
  }
}

void QueueCoordinator::tick() {
  const Time now = context_.turn.now;
  const bool expires = now >= next_expiry_;
  if (expires) {
    next_expiry_ = now.plus_ms(1000);
    follow_new_topics();
  }
  for (auto next = live_.begin(); next != live_.end();) {
    auto& [queue, live] = *next;
    advance_change(live);
    if (expires) {
      const QueueRule rule = queue_rule_of(context_.catalog, queue);
      live.group.expire(now.plus_ms(-kSilentHeartbeats * rule.heartbeat_ms),
                        now.plus_ms(-int64_t{rule.session_ms}));
      if (context_.locator.coordinator_of(queue) != context_.self.address.broker) live.group = {};
    }
    next = live.change || !live.group.members().empty() ? std::next(next) : live_.erase(next);
  }
}

}  // namespace strandlog::broker
