// Topics created, altered and deleted on the catalog leader; see catalog_keeper.h.
#include <algorithm>

#include "broker/cluster/catalog_keeper.h"
#include "broker/common/topic_settings.h"
#include "broker/controller/placement.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMostTopicChanges = 1000;
constexpr size_t kRestartsPerLook = 100;

Error no_topic(const std::string& name) {
  return Error{Code::kNotFound, "topic \"" + name + "\" does not exist"};
}

Result<void> check_changeable(const std::string& name) {
  if (name == wire::kGroupsTopic) {
    return Error{Code::kInvalidArgument,
                 name + " stores the consumer groups and cannot be altered or deleted; " +
                     "to delete a group, use `strandlog group delete`"};
  }
  if (auto named = check_topic_name(name); !named.ok()) {
    return Error{Code::kNotFound, "no topic can have this name: " + named.error().text};
  }
  return {};
}

/// A request that waits keeps what it carries: 1000 may, with what a topic can have each, not a
/// stranger's megabytes.
Result<void> check_before_it_waits(const wire::AlterTopicRequest& request, uint32_t most) {
  TRY(check_changeable(request.name));
  TRY(check_setting_changes(request.set, request.unset));
  if (request.partitions <= most) return {};
  return Error{Code::kInvalidArgument, "a topic must have 1 to " + std::to_string(most) +
                                           " partitions, not " +
                                           std::to_string(request.partitions)};
}

}  // namespace

void CatalogKeeper::handle(const ReplyTo& to, const wire::CreateTopicRequest& request,
                           uint32_t deadline_ms) {
  if (!leads()) {
    context_.fail(to, context_.not_leader(group(), "the catalog"));
    return;
  }
  if (request.name == wire::kGroupsTopic) return create_groups_topic(to, deadline_ms);
  for (auto check : {check_topic_name(request.name), check_topic_settings(request.settings)}) {
    if (!check.ok()) {
      context_.fail(to, check.error().code, check.error().text);
      return;
    }
  }
  if (request.partitions == 0 || request.partitions > context_.config.max_partitions) {
    context_.fail(to, Code::kInvalidArgument,
                  "a topic must have 1 to " + std::to_string(context_.config.max_partitions) +
                      " partitions, not " + std::to_string(request.partitions));
    return;
  }
  Time deadline = context_.now.plus_ms(deadline_ms);
  TopicChange creation{to, request, deadline, {}};
  if (!context_.catalog.topic_named(request.name)) return enqueue(std::move(creation));
  when_current(to, deadline_ms, [this, creation] { enqueue(creation); });
}

// Whoever asks for it gets the same: it holds the groups of everybody.
void CatalogKeeper::create_groups_topic(const ReplyTo& to, uint32_t deadline_ms) {
  if (!context_.catalog.founding()) {
    return context_.fail(to, Code::kNoLeader, "the controller is still loading the catalog: retry");
  }
  const uint32_t count = context_.catalog.founding()->group_partitions;
  wire::CreateTopicRequest request{wire::kGroupsTopic, std::max(count, 1u), 0, {}};
  TopicChange creation{to, std::move(request), context_.now.plus_ms(deadline_ms), {}};
  if (!context_.catalog.topic_named(wire::kGroupsTopic)) return enqueue(std::move(creation));
  when_current(to, deadline_ms, [this, creation] { enqueue(creation); });
}

void CatalogKeeper::handle(const ReplyTo& to, const wire::AlterTopicRequest& request,
                           uint32_t deadline_ms) {
  if (!leads()) return context_.fail(to, context_.not_leader(group(), "the catalog"));
  auto fits = check_before_it_waits(request, context_.config.max_partitions);
  if (!fits.ok()) return context_.fail(to, fits.error().code, fits.error().text);
  // What is known here under this name may be gone, and another topic have it.
  TopicChange change{to, request, context_.now.plus_ms(deadline_ms), {}};
  when_current(to, deadline_ms, [this, change] { enqueue(change); });
}

// May come here from a confirmed read when the leadership is over.
void CatalogKeeper::enqueue(TopicChange change) {
  if (!leads()) return context_.fail(change.to, context_.not_leader(group(), "the catalog"));
  if (topic_changes_.size() >= kMostTopicChanges) {
    context_.fail(change.to, Code::kBusy,
                  "too many topics are waiting to be created or altered (limit 1000): retry");
    return;
  }
  topic_changes_.push_back(std::move(change));
  next_topic_change();
}

// Uids and creation numbers come from the applied catalog, so the next topic is planned only when
// the one before it has been applied.
void CatalogKeeper::next_topic_change() {
  if (!leads() || !context_.catalog.founding()) return;
  while (!topic_changes_.empty() && !topic_changes_.front().proposed) {
    TopicChange& change = topic_changes_.front();
    auto command = std::visit([this](const auto& asked) { return plan(asked); }, change.request);
    Result<Index> proposed = command.ok() ? propose(*command) : Result<Index>(command.error());
    if (proposed.ok()) {
      change.proposed = std::move(*command);
      return;
    }
    context_.fail(change.to, proposed.error().code, proposed.error().text);
    topic_changes_.pop_front();
  }
}

// Those that take replicas, with the number that each of them has.
std::map<BrokerId, uint64_t> CatalogKeeper::live_brokers() const {
  std::map<BrokerId, uint64_t> load;
  for (const auto& [id, broker] : context_.catalog.brokers()) {
    if (is_here(id) && broker.wanted == wire::Wanted::kActive) load[id] = 0;
  }
  for (const auto& [id, topic] : context_.catalog.topics()) {
    for (const auto& partition : topic.partitions) {
      for (const auto& replica : partition.replicas) {
        if (load.contains(replica.broker)) ++load[replica.broker];
      }
    }
  }
  return load;
}

// Whom this creation waits for in vain: a store that was replaced, or that is not there.
bool CatalogKeeper::is_stuck(const CatalogPartition& partition) const {
  return std::any_of(partition.replicas.begin(), partition.replicas.end(),
                     [&](const auto& replica) {
                       if (partition.made.contains(replica.uid)) return false;
                       return context_.catalog.is_lost(replica) || !is_here(replica.broker);
                     });
}

// A store that was replaced or stays away never reports its replica. After create.timeout such a
// partition begins anew on brokers that are there; its old numbers are void from then on.
void CatalogKeeper::restart_creations(Uid next) {
  std::map<uint64_t, Time> unfinished;
  std::vector<std::pair<wire::TopicPartition, const CatalogPartition*>> stuck;
  for (const auto& [id, topic] : context_.catalog.topics()) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      const CatalogPartition& partition = topic.partitions[number];
      if (partition.created) continue;
      auto seen = unfinished_.find(partition.creation);
      Time since = seen == unfinished_.end() ? context_.now : seen->second;
      unfinished[partition.creation] = since;
      bool late = context_.now >= since.plus_ms(context_.config.create_timeout_ms);
      if (late && stuck.size() < kRestartsPerLook && is_stuck(partition)) {
        stuck.push_back({{id, number}, &partition});
      }
    }
  }
  unfinished_ = std::move(unfinished);
  if (!stuck.empty()) propose_restarts(stuck, next);
}

void CatalogKeeper::propose_restarts(
    const std::vector<std::pair<wire::TopicPartition, const CatalogPartition*>>& stuck, Uid uid) {
  std::map<BrokerId, uint64_t> load = live_brokers();
  uint64_t creation = context_.catalog.next_creation();
  for (const auto& [where, partition] : stuck) {
    auto places = place(load, 1, replicas_at_first(partition->copies, load.size()));
    if (!places.ok()) continue;  // too few brokers: wait for more
    const std::vector<BrokerId>& chosen = places->front();
    wire::catalog::RestartCreation command{where.topic, where.partition, partition->creation, {}};
    command.next = numbered(chosen, uid, creation);
    command.next.copies = partition->copies;
    uid = uid.plus(chosen.size());
    ++creation;
    for (BrokerId broker : chosen) ++load[broker];
    propose_once("restart " + std::to_string(partition->creation), command);
  }
}

// One partition on these brokers under uids from `uid` on.
wire::catalog::CreateTopic::Partition CatalogKeeper::numbered(const std::vector<BrokerId>& chosen,
                                                              Uid uid, uint64_t creation) {
  wire::catalog::CreateTopic::Partition partition;
  partition.group = context_.random.uuid<GroupId>();
  partition.creation = creation;
  for (BrokerId broker : chosen) {
    const auto& address = context_.catalog.brokers().at(broker).address;
    partition.replicas.push_back({uid, broker, address.store});
    uid = uid.plus(1);
  }
  return partition;
}

// Where there is most room, under the catalog's next numbers.
Result<std::vector<wire::catalog::CreateTopic::Partition>> CatalogKeeper::plan_partitions(
    uint32_t count, uint32_t copies, uint32_t at_first) {
  size_t existing = 0;
  for (const auto& [id, topic] : context_.catalog.topics()) existing += topic.partitions.size();
  if (existing + count > context_.config.max_partitions) {
    return Error{Code::kBusy, "partition limit: the cluster has " + std::to_string(existing) +
                                  " partitions and can have at most " +
                                  std::to_string(context_.config.max_partitions) +
                                  "; request fewer partitions, or delete topics first"};
  }
  const std::map<BrokerId, uint64_t> live = live_brokers();
  const auto& brokers = context_.catalog.brokers();
  const auto active = std::count_if(brokers.begin(), brokers.end(), [](const auto& broker) {
    return broker.second.wanted == wire::Wanted::kActive;
  });
  if (at_first > live.size() && at_first <= static_cast<size_t>(active)) {
    return Error{Code::kBusy, "replication " + std::to_string(at_first) + " needs more than the " +
                                  std::to_string(live.size()) +
                                  " brokers that are reachable now, out of " +
                                  std::to_string(active) + ": retry when the others are back"};
  }
  ASSIGN(auto places, place(live, count, at_first));
  std::vector<wire::catalog::CreateTopic::Partition> partitions;
  Uid uid = context_.catalog.next_uid();
  uint64_t creation = context_.catalog.next_creation();
  for (const auto& chosen : places) {
    partitions.push_back(numbered(chosen, uid, creation++));
    partitions.back().copies = copies;
    uid = uid.plus(chosen.size());
  }
  return partitions;
}

Result<wire::catalog::Command> CatalogKeeper::plan(const wire::CreateTopicRequest& request) {
  if (context_.catalog.topic_named(request.name)) {
    return Error{Code::kConflict, "topic \"" + request.name + "\" already exists"};
  }
  const auto& brokers = context_.catalog.brokers();
  auto stay = std::count_if(brokers.begin(), brokers.end(), [](const auto& broker) {
    return broker.second.wanted != wire::Wanted::kLeaving;
  });
  const bool is_told = request.replication != 0;
  const auto copies =
      is_told ? request.replication : static_cast<uint32_t>(std::min<ptrdiff_t>(3, stay));
  const auto at_first = is_told ? copies : replicas_at_first(copies, live_brokers().size());
  wire::catalog::CreateTopic command;
  command.topic = context_.random.uuid<TopicId>();
  command.name = request.name;
  command.settings = request.settings;
  command.created_ms = context_.wall_ms;
  ASSIGN(command.partitions, plan_partitions(request.partitions, copies, at_first));
  return wire::catalog::Command(std::move(command));
}

// What is so already is committed all the same: it may be asked for again because no answer came.
Result<wire::catalog::Command> CatalogKeeper::plan(const wire::AlterTopicRequest& request) {
  const CatalogTopic* topic = context_.catalog.topic_named(request.name);
  if (!topic) return no_topic(request.name);
  auto present = static_cast<uint32_t>(topic->partitions.size());
  wire::catalog::AlterTopic command{topic->id, request.set, request.unset, present, {}};
  if (request.partitions != 0 && request.partitions < present) {
    return Error{Code::kConflict, "topic \"" + request.name + "\" has " + std::to_string(present) +
                                      " partitions and cannot have " +
                                      std::to_string(request.partitions) +
                                      ": the partition count can only increase"};
  }
  if (request.partitions > present) {
    const uint32_t copies = topic->partitions.front().copies;
    const uint32_t at_first = replicas_at_first(copies, live_brokers().size());
    ASSIGN(command.partitions, plan_partitions(request.partitions - present, copies, at_first));
  }
  return wire::catalog::Command(std::move(command));
}

void CatalogKeeper::handle(const ReplyTo& to, const wire::DeleteTopicRequest& request,
                           uint32_t deadline_ms) {
  if (!leads()) {
    context_.fail(to, context_.not_leader(group(), "the catalog"));
    return;
  }
  // Before it waits: 1000 requests may, with a topic's name each, not a stranger's megabytes.
  if (auto named = check_changeable(request.name); !named.ok()) {
    return context_.fail(to, named.error().code, named.error().text);
  }
  // What is known here under this name may be gone, and another topic have it.
  Time deadline = context_.now.plus_ms(deadline_ms);
  when_current(to, deadline_ms,
               [this, to, name = request.name, deadline] { remove(to, name, deadline); });
}

void CatalogKeeper::remove(const ReplyTo& to, const std::string& name, Time deadline) {
  if (!leads()) return context_.fail(to, context_.not_leader(group(), "the catalog"));
  const CatalogTopic* topic = context_.catalog.topic_named(name);
  if (!topic) return context_.fail(to, Code::kNotFound, no_topic(name).text);
  if (!deletions_.contains(topic->id)) {
    auto proposed = propose(wire::catalog::DeleteTopic{topic->id});
    if (!proposed.ok()) {
      context_.fail(to, proposed.error().code, proposed.error().text);
      return;
    }
  }
  deletions_.emplace(topic->id, Deletion{to, deadline});
}

void CatalogKeeper::when_current(const ReplyTo& to, uint32_t deadline_ms, ConfirmedReads::Then then,
                                 ConfirmedReads::Otherwise otherwise) {
  CHECK(leads());
  reads_.wait(to, *own(), context_.now.plus_ms(deadline_ms), std::move(then), std::move(otherwise));
}

// None: it was void.
std::optional<wire::AnswerBody> CatalogKeeper::outcome_of(
    const wire::catalog::Command& command) const {
  uint64_t index = context_.catalog.applied().value;
  if (const auto* created = std::get_if<wire::catalog::CreateTopic>(&command)) {
    if (!context_.catalog.topic(created->topic)) return std::nullopt;
    auto replication = static_cast<uint32_t>(created->partitions.front().replicas.size());
    return wire::CreateTopicAnswer{created->topic, index, replication};
  }
  const auto& altered = std::get<wire::catalog::AlterTopic>(command);
  bool done = context_.catalog.topic(altered.topic) != nullptr;
  if (!altered.partitions.empty()) {
    const auto* first = context_.catalog.partition({altered.topic, altered.first});
    done = first && first->group == altered.partitions.front().group;
  }
  return done ? std::optional<wire::AnswerBody>(wire::DoneAnswer{index}) : std::nullopt;
}

// The first one's command was applied.
void CatalogKeeper::settle_topic_change() {
  TopicChange& change = topic_changes_.front();
  if (auto answer = outcome_of(*change.proposed)) {
    context_.answer(change.to, std::move(*answer));
    topic_changes_.pop_front();
  } else {
    change.proposed.reset();  // another leader's command took its numbers: plan again
  }
  next_duty_ = context_.now;
}

void CatalogKeeper::settle_requests(const wire::catalog::Command& command) {
  settle_operation(command);
  if (!topic_changes_.empty() && topic_changes_.front().proposed == command) {
    return settle_topic_change();
  }
  if (const auto* deleted = std::get_if<wire::catalog::DeleteTopic>(&command)) {
    auto [first, last] = deletions_.equal_range(deleted->topic);
    for (auto it = first; it != last; ++it) {
      context_.answer(it->second.to, wire::DeleteTopicAnswer{context_.catalog.applied().value});
    }
    deletions_.erase(first, last);
    return;
  }
  if (std::holds_alternative<wire::catalog::WriteOff>(command)) next_tidying_ = context_.now;
  // Reports become commands one at a time; the next duty sees what is still open.
  if (std::holds_alternative<wire::catalog::ReplicaCreated>(command) ||
      std::holds_alternative<wire::catalog::Found>(command)) {
    next_duty_ = context_.now;
  }
}

// What was proposed may still be committed, by the next leader.
void CatalogKeeper::fail_requests() {
  wire::WireError moved{
      Code::kStale, "the controller changed: the request may or may not have been applied", {}, {}};
  for (const TopicChange& change : std::exchange(topic_changes_, {})) {
    context_.fail(change.to, change.proposed ? moved : context_.not_leader(group(), "the catalog"));
  }
  for (auto& [topic, deletion] : std::exchange(deletions_, {})) context_.fail(deletion.to, moved);
  for (auto& [index, one] : std::exchange(operations_, {})) context_.fail(one.to, moved);
}

}  // namespace strandlog::broker
