#include "broker/api/access_rules.h"

#include <algorithm>
#include <map>
#include <type_traits>

#include "broker/api/change_text.h"
#include "broker/catalog/queue_registry.h"

namespace strandlog::broker {
namespace {

using security::Operation;
using security::Resource;

wire::WireError wire_error_of(const Error& error) { return {error.code, error.text, {}, {}}; }

const wire::TopicPartition& where_of(const wire::TopicPartition& item) { return item; }
template <class Item>
const wire::TopicPartition& where_of(const Item& item) {
  return item.where;
}

/// One overload of check() per alternative of wire::RequestBody. There is no template among them,
/// so a request type without a rule does not compile.
class AccessRules {
 public:
  AccessRules(const Authorizer& authorizer, const Catalog& catalog, const PartitionLocator& locator,
              PendingRequest& pending)
      : authorizer_(authorizer),
        catalog_(catalog),
        locator_(locator),
        pending_(pending),
        principal_(pending.to.principal) {}

  /// Set if no item is left for the handler.
  std::optional<wire::AnswerBody> whole_response;

  // ---- records
  Result<void> check(wire::MetadataRequest& request);
  Result<void> check(wire::ProduceRequest& request);
  Result<void> check(wire::FetchRequest& request);
  Result<void> check(wire::ListOffsetsRequest& request) {
    return on_items<wire::ListOffsetsAnswer>(Operation::kDescribe, request.items);
  }
  Result<void> check(wire::OffsetsForTimesRequest& request) {
    return on_items<wire::OffsetsForTimesAnswer>(Operation::kDescribe, request.items);
  }
  Result<void> check(wire::CountRecordsRequest& request) {
    return on_items<wire::CountRecordsAnswer>(Operation::kDescribe, request.items);
  }
  Result<void> check(wire::ReadKeysRequest& request) {
    return on_items<wire::ReadKeysAnswer>(Operation::kRead, request.items);
  }
  Result<void> check(const wire::ReportKeyChecks&) {
    return Error{Code::kDenied, "only brokers can report on the keys of partitions"};
  }
  Result<void> check(wire::DescribePartitionsRequest& request);
  Result<void> check(wire::TrimRequest& request) {
    return on_items<wire::TrimAnswer>(Operation::kDelete, request.items);
  }
  Result<void> check(wire::CompactRequest& request) {
    return on_items<wire::TrimAnswer>(Operation::kAlter, request.items);
  }
  Result<void> check(const wire::SetLogStartRequest& request) {
    return on_all_topics(Operation::kDelete, request.items);
  }
  Result<void> check(const wire::ProducerIdRequest&) {
    if (authorizer_.allows_any(principal_, Operation::kWrite, Resource::kTopic)) return {};
    if (on_cluster(Operation::kIdempotentWrite).ok()) return {};
    return Error{Code::kDenied,
                 "user " + principal_.name + " has no write permission on any topic"};
  }

  // ---- topics
  Result<void> check(const wire::CreateTopicRequest& request) {
    if (request.name == wire::kGroupsTopic &&
        (authorizer_.allows_any(principal_, Operation::kRead, Resource::kGroup) ||
         authorizer_.allows_any(principal_, Operation::kWrite, Resource::kTransactionalId)))
      return {};
    if (authorizer_.allows(principal_, Access::cluster(Operation::kCreate))) return {};
    return on_topic(Operation::kCreate, request.name);
  }
  Result<void> check(const wire::DeleteTopicRequest& request) {
    return on_topic(Operation::kDelete, request.name);
  }
  Result<void> check(const wire::UndeleteTopicRequest& request) {
    return on_topic(Operation::kDelete, request.name);
  }
  Result<void> check(const wire::AlterTopicRequest& request) {
    if (request.partitions != 0) TRY(on_topic(Operation::kAlter, request.name));
    if (request.partitions != 0 && request.set.empty() && request.unset.empty()) return {};
    return on_topic(Operation::kAlterConfigs, request.name);
  }
  Result<void> check(const wire::DescribeSettingsRequest& request) {
    if (!request.set_defaults.empty() || !request.unset_defaults.empty())
      TRY(on_cluster(Operation::kDescribeConfigs));
    for (const auto& item : request.items) {
      if (item.is_new &&
          (authorizer_.allows(principal_, Access::cluster(Operation::kCreate)) ||
           authorizer_.allows(principal_, Access::topic(Operation::kCreate, item.topic))))
        continue;
      TRY(item.topic.empty() ? on_cluster(Operation::kDescribeConfigs)
                             : on_topic(Operation::kDescribeConfigs, item.topic));
    }
    return {};
  }

  // ---- groups
  Result<void> check(const wire::GroupHeartbeatRequest& request) {
    TRY(on_group(Operation::kRead, request.group));
    if (request.leaves) return {};
    for (const std::string& topic : request.member.topics)
      TRY(on_topic(Operation::kDescribe, topic));
    return {};
  }
  Result<void> check(const wire::CommitOffsetsRequest& request) {
    const wire::groups::Commit& commit = request.commit;
    TRY(on_transaction(commit.transactional_id));
    // A removal without a member takes effect even while the group is active.
    const bool may_remove =
        commit.removes &&
        authorizer_.allows(principal_, Access::group(Operation::kDelete, commit.group));
    if (!may_remove) TRY(on_group(Operation::kRead, commit.group));
    return on_all_topics(Operation::kRead, commit.items);
  }
  Result<void> check(const wire::DescribeGroupsRequest& request);
  Result<void> check(const wire::DeleteGroupRequest& request) {
    return on_group(Operation::kDelete, request.group);
  }

  // ---- queues
  Result<void> check(wire::QueueFetchRequest& request) {
    TRY(on_group(Operation::kRead, request.queue));
    const size_t asked = request.items.size();
    TRY(on_items<wire::QueueFetchAnswer>(Operation::kRead, request.items));
    if (request.session != 0) whole_response.reset();  // its parked partitions are left
    if (request.items.size() < asked) request.max_wait_ms = 0;
    return {};
  }
  Result<void> check(wire::QueueOffsetsRequest& request) {
    using Action = wire::QueueOffsetsRequest::Action;
    const bool purges = request.action == Action::kPurge || request.action == Action::kPurgeDead ||
                        request.action == Action::kCancel;
    // Who may write to the topic could also produce these jobs again.
    const bool redrives = request.action == Action::kRevive ||
                          request.action == Action::kForgetExpired ||
                          request.action == Action::kMakeDue;
    const Operation operation = request.resets ? Operation::kRead : Operation::kDescribe;
    TRY(on_group(purges ? Operation::kDelete : operation, request.queue));
    // Forgetting these jobs makes a redrive pass their letters, as moving its position does.
    const auto names_jobs = [](const auto& item) { return !item.ranges.empty(); };
    if (request.action == Action::kForgetExpired && std::ranges::any_of(request.items, names_jobs))
      TRY(on_group(Operation::kRead, request.queue + ".redrive"));
    return on_items<wire::QueueOffsetsAnswer>(redrives ? Operation::kWrite
                                              : purges ? Operation::kRead
                                                       : operation,
                                              request.items);
  }
  Result<void> check(const wire::QueueHeartbeatRequest& request);
  Result<void> check(const wire::AlterQueueRequest& request) {
    using Action = wire::AlterQueueRequest::Action;
    const bool adds = request.action == Action::kCreate || request.action == Action::kAddTopics;
    TRY(on_group(adds ? Operation::kRead : Operation::kDelete, request.queue));
    for (const std::string& topic : request.topics) TRY(on_topic(Operation::kRead, topic));
    if (request.configs.empty() && request.action != Action::kDeleteWithConfigs) return {};
    return on_group_configs(request.queue, request.configs);
  }
  Result<void> check(const wire::DescribeQueuesRequest& request);

  // ---- transactions
  Result<void> check(const wire::TransactionRequest& request) {
    TRY(authorizer_.require(principal_, Access::transactional_id(Operation::kWrite, request.id)));
    for (const std::string& group : request.groups) TRY(on_group(Operation::kRead, group));
    return on_all_topics(Operation::kWrite, request.partitions);
  }
  Result<void> check(const wire::WriteMarkersRequest&) { return on_cluster(Operation::kAlter); }
  Result<void> check(const wire::DescribeTransactionsRequest& request);

  // ---- the cluster
  Result<void> check(const wire::StatusRequest&) { return on_cluster(Operation::kDescribe); }
  Result<void> check(const wire::EventsRequest&) { return on_cluster(Operation::kDescribe); }
  Result<void> check(const wire::ListConnectionsRequest&) {
    return on_cluster(Operation::kDescribe);
  }
  Result<void> check(const wire::FoundRequest&) { return on_cluster(Operation::kAlter); }
  Result<void> check(const wire::RepairRequest&) { return on_cluster(Operation::kAlter); }
  Result<void> check(const wire::AcceptTimeRequest&) { return on_cluster(Operation::kAlter); }
  Result<void> check(const wire::WantBrokerRequest&) { return on_cluster(Operation::kAlter); }
  Result<void> check(const wire::MoveReplicaRequest&) { return on_cluster(Operation::kAlter); }
  Result<void> check(const wire::CancelMoveRequest&) { return on_cluster(Operation::kAlter); }
  Result<void> check(const wire::TransferLeaderRequest&) { return on_cluster(Operation::kAlter); }
  Result<void> check(const wire::WriteOffRequest&) { return on_cluster(Operation::kAlter); }
  Result<void> check(const wire::ReassignRequest&) { return on_cluster(Operation::kAlter); }
  Result<void> check(const wire::BalanceRequest& request) {
    return on_cluster(request.action == wire::BalanceRequest::Action::kDescribe
                          ? Operation::kDescribe
                          : Operation::kAlter);
  }
  Result<void> check(const wire::ChangeConfigs& request) {
    return request.entity.kind == wire::ConfigEntity::Kind::kGroup
               ? on_group_configs(request.entity.name, request.set)
               : on_cluster(Operation::kAlterConfigs);
  }
  Result<void> check(const wire::ReportSizesRequest&) {
    return Error{Code::kDenied, "only brokers can report sizes"};
  }

  // ---- backups. A restore can read any topic, and so can whoever may change ACLs.
  Result<void> check(const wire::BackupRequest& request) {
    using enum wire::BackupRequest::Action;
    const bool only_reads = request.action <= kList || request.action == kPlanRecovery ||
                            (request.action == kRecover && request.dry_run);
    return on_cluster(only_reads ? Operation::kDescribe : Operation::kAlter);
  }
  Result<void> check(const wire::BackupStepRequest&) {
    return Error{Code::kDenied, "only the controller can send the steps of a backup"};
  }

  Result<void> check(const wire::RestoreState&) {
    return Error{Code::kDenied, "only the controller can restore state"};
  }

  // ---- links. Even a plan uses the source's credentials.
  Result<void> check(const wire::ChangeLink&) {
    return Error{Code::kDenied, "only the controller can change a link's state"};
  }
  Result<void> check(const wire::LinkRequest& request) {
    const bool only_reads = request.action == wire::LinkRequest::Action::kDescribe;
    return on_cluster(only_reads ? Operation::kDescribe : Operation::kAlter);
  }
  Result<void> check(const wire::LinkStepRequest&) {
    return Error{Code::kDenied, "only the controller can send the steps of a link"};
  }

  // ---- users, ACLs and quotas
  Result<void> check(const wire::AlterAccessRequest& request) {
    const wire::ChangeAccess& change = request.change;
    if (!change.quotas.empty()) TRY(on_cluster(Operation::kAlterConfigs));
    if (!change.quotas.empty() && change == wire::ChangeAccess{.quotas = change.quotas}) return {};
    return on_cluster(Operation::kAlter);
  }
  Result<void> check(const wire::DescribeAccessRequest& request) {
    return on_cluster(request.part == wire::DescribeAccessRequest::Part::kQuotas
                          ? Operation::kDescribeConfigs
                          : Operation::kDescribe);
  }

 private:
  Result<void> on_cluster(Operation operation) const {
    return authorizer_.require(principal_, Access::cluster(operation));
  }
  Result<void> on_topic(Operation operation, const std::string& name) const {
    return authorizer_.require(principal_, Access::topic(operation, name));
  }
  Result<void> on_group(Operation operation, const std::string& name) const {
    return authorizer_.require(principal_, Access::group(operation, name));
  }
  /// An empty ID means that the request is in no transaction.
  Result<void> on_transaction(const std::string& id) const {
    if (id.empty()) return {};
    return authorizer_.require(principal_, Access::transactional_id(Operation::kWrite, id));
  }
  Result<void> on_group_configs(const std::string& group, const SettingMap& configs) const;
  Result<void> on_topic_id(Operation operation, const TopicId& id) const;
  template <class Item>
  Result<void> on_all_topics(Operation operation, const std::vector<Item>& items) const;
  template <class Answer, class Item>
  Result<void> on_items(Operation operation, std::vector<Item>& items);

  const Authorizer& authorizer_;
  const Catalog& catalog_;
  const PartitionLocator& locator_;
  PendingRequest& pending_;
  const Principal principal_;
};

// Brokers write dead letters with their own rights, so whoever directs them must have those too.
Result<void> AccessRules::on_group_configs(const std::string& group,
                                           const SettingMap& configs) const {
  TRY(on_group(Operation::kAlterConfigs, group));
  const auto target = configs.find(wire::kDeadLetterTopic);
  const bool has_target = target != configs.end() && !target->second.empty();
  if (has_target) TRY(on_topic(Operation::kWrite, target->second));
  if (!has_target && !configs.contains(wire::kDeadLetterCopies)) return {};
  for (const std::string& topic : topics_of_queue(catalog_, group))
    TRY(on_topic(Operation::kRead, topic));
  return {};
}

Result<void> AccessRules::check(const wire::QueueHeartbeatRequest& request) {
  TRY(on_group(Operation::kRead, request.queue));
  // A new topic becomes work for all members of the queue.
  const std::vector<std::string> known = topics_of_queue(catalog_, request.queue);
  for (const std::string& topic : request.topics)
    TRY(on_topic(std::ranges::binary_search(known, topic) ? Operation::kDescribe : Operation::kRead,
                 topic));
  if (request.action != wire::QueueHeartbeatRequest::Action::kWork) return {};
  for (const std::string& name : known) {
    if (const CatalogTopic* topic = catalog_.topic_named(name))
      TRY(on_topic_id(Operation::kRead, topic->id));
  }
  return {};
}

Result<void> AccessRules::check(const wire::DescribeQueuesRequest& request) {
  if (!request.queue.empty()) TRY(on_group(Operation::kDescribe, request.queue));
  pending_.to.add_filter([&authorizer = authorizer_, &catalog = catalog_,
                          principal = principal_](PendingResponse& response) {
    auto* answer = std::get_if<wire::DescribeQueuesAnswer>(&response.body);
    if (!answer) return;
    const auto is_hidden = [&](const std::string& topic) {
      return !authorizer.may_see_topic(principal, topic);
    };
    const bool lists_all = authorizer.allows(principal, Access::cluster(Operation::kDescribe));
    std::erase_if(answer->queues, [&](const auto& queue) {
      return !lists_all &&
             !authorizer.allows(principal, Access::group(Operation::kDescribe, queue.name));
    });
    for (auto& queue : answer->queues) {
      if (!authorizer.allows(principal, Access::group(Operation::kDescribeConfigs, queue.name)))
        queue.configs.clear();
      std::erase_if(queue.topics, is_hidden);
      for (wire::QueueMember& member : queue.members) {
        std::erase_if(member.topics, is_hidden);
        std::erase_if(member.assigned, [&](const wire::TopicPartition& where) {
          const CatalogTopic* topic = catalog.topic(where.topic);
          return topic == nullptr || is_hidden(topic->name);
        });
      }
    }
  });
  return {};
}

// An unknown ID must not reach the handler, which may run when the topic is known.
Result<void> AccessRules::on_topic_id(Operation operation, const TopicId& id) const {
  if (id.is_nil() && operation == Operation::kDescribe) return on_cluster(operation);
  const CatalogTopic* topic = catalog_.topic(id);
  if (!topic) {
    const wire::WireError missing = locator_.leading({id, 0}).error;
    return Error{missing.code, missing.text};
  }
  const bool is_visible = authorizer_.may_see_topic(principal_, topic->name);
  if (is_visible && operation == Operation::kDescribe) return {};
  auto allowed = on_topic(operation, topic->name);
  if (allowed.ok() || is_visible) return allowed;
  return Error{Code::kDenied, "user " + principal_.name + " has no " +
                                  std::string(security::name_of(operation)) +
                                  " permission on this topic"};
}

template <class Item>
Result<void> AccessRules::on_all_topics(Operation operation, const std::vector<Item>& items) const {
  std::set<TopicId> topics;
  for (const Item& item : items) topics.insert(where_of(item).topic);
  for (const TopicId& id : topics) {
    const auto allowed = on_topic_id(operation, id);
    if (allowed.ok()) continue;
    // The topic was deleted, or is new. A retry with fresh metadata settles both.
    return allowed.error().code == Code::kNotFound ? Error{Code::kStale, allowed.error().text}
                                                   : allowed.error();
  }
  return {};
}

template <class Answer, class Item>
Result<void> AccessRules::on_items(Operation operation, std::vector<Item>& items) {
  std::map<TopicId, Result<void>> verdicts;
  std::map<size_t, typename Answer::Item> denied;  // by their place in the request
  std::vector<Item> kept;
  for (size_t i = 0; i < items.size(); ++i) {
    const wire::TopicPartition& where = where_of(items[i]);
    const auto [verdict, is_new] = verdicts.try_emplace(where.topic);
    if (is_new) verdict->second = on_topic_id(operation, where.topic);
    if (verdict->second.ok()) {
      kept.push_back(items[i]);
    } else {
      denied[i].where = where;
      denied[i].error = wire_error_of(verdict->second.error());
    }
  }
  if (denied.empty()) return {};
  items = std::move(kept);
  if (items.empty()) whole_response = Answer{};
  pending_.to.add_filter([denied = std::move(denied)](PendingResponse& response) {
    auto* answer = std::get_if<Answer>(&response.body);
    if (!answer) return;
    auto served = std::exchange(answer->items, {});
    auto next = served.begin();
    for (const auto& [place, item] : denied) {
      while (answer->items.size() < place && next != served.end())
        answer->items.push_back(std::move(*next++));
      answer->items.push_back(item);
    }
    std::move(next, served.end(), std::back_inserter(answer->items));
  });
  return {};
}

// The handler leaves out what a listing of all topics must not show.
Result<void> AccessRules::check(wire::MetadataRequest& request) {
  if (request.topics.size() > wire::kMaxTopicsAsked)
    return Error{Code::kTooLarge, "a metadata request can name at most 1000 topics"};
  std::map<std::string, wire::WireError> hidden;
  std::erase_if(request.topics, [&](const std::string& name) {
    if (authorizer_.may_see_topic(principal_, name)) return false;
    // Listings ask for the catalog by name.
    if (!request.all || name != kCatalogName)
      hidden[name] = wire_error_of(on_topic(Operation::kDescribe, name).error());
    return true;
  });
  pending_.to.add_filter([&authorizer = authorizer_, principal = principal_,
                          hidden = std::move(hidden)](PendingResponse& response) {
    auto* answer = std::get_if<wire::MetadataAnswer>(&response.body);
    if (!answer) return;
    answer->may_hide_topics =
        !authorizer.allows(principal, Access::topic(Operation::kDescribe, security::kWildcard));
    for (auto& topic : answer->topics) {
      topic.hides_settings =
          !authorizer.allows(principal, Access::topic(Operation::kDescribeConfigs, topic.name));
      if (topic.hides_settings) topic.settings.clear();
    }
    for (const auto& [name, error] : hidden) answer->topics.push_back({name, {}, error, {}, {}});
    if (!hidden.empty()) std::ranges::sort(answer->topics, {}, &wire::MetadataAnswer::Topic::name);
  });
  return {};
}

Result<void> AccessRules::check(wire::ProduceRequest& request) {
  TRY(on_transaction(request.transactional_id));
  uint64_t counted = 0;
  for (const auto& item : request.items) counted += item.frames;
  if (counted != pending_.frames.size())
    return Error{Code::kInvalidArgument,
                 "the items' frame counts do not add up to the frames of the request"};
  const auto all = request.items;
  TRY(on_items<wire::ProduceAnswer>(Operation::kWrite, request.items));
  if (request.items.size() == all.size()) return {};
  std::set<TopicId> allowed;
  for (const auto& item : request.items) allowed.insert(item.where.topic);
  const std::vector<Bytes> frames = std::exchange(pending_.frames, {});
  auto next = frames.begin();
  for (const auto& item : all) {
    if (allowed.contains(item.where.topic))
      pending_.frames.insert(pending_.frames.end(), next, next + item.frames);
    next += item.frames;
  }
  return {};
}

Result<void> AccessRules::check(wire::FetchRequest& request) {
  const size_t asked = request.items.size();
  TRY(on_items<wire::FetchAnswer>(Operation::kRead, request.items));
  if (request.session != 0) whole_response.reset();  // its parked partitions are left
  if (request.items.size() < asked) request.max_wait_ms = 0;
  return {};
}

Result<void> AccessRules::check(const wire::DescribeGroupsRequest& request) {
  for (const std::string& name : request.names) TRY(on_group(Operation::kDescribe, name));
  pending_.to.add_filter([&authorizer = authorizer_, &catalog = catalog_,
                          principal = principal_](PendingResponse& response) {
    auto* answer = std::get_if<wire::DescribeGroupsAnswer>(&response.body);
    if (!answer) return;
    const auto is_hidden = [&](const std::string& topic) {
      return !authorizer.may_see_topic(principal, topic);
    };
    const auto is_of_hidden = [&](const auto& item) {
      const CatalogTopic* topic = catalog.topic(where_of(item).topic);
      return topic && is_hidden(topic->name);
    };
    const bool lists_all = authorizer.allows(principal, Access::cluster(Operation::kDescribe));
    std::erase_if(answer->groups, [&](wire::GroupState& group) {
      if (authorizer.allows(principal, Access::group(Operation::kDescribe, group.name)))
        return false;
      if (group.classic) group.classic->members.clear();
      return !lists_all;
    });
    for (wire::GroupState& group : answer->groups) {
      std::erase_if(group.offsets, is_of_hidden);
      std::erase_if(group.owners, is_of_hidden);
      std::erase_if(group.unstable, is_of_hidden);
      for (wire::GroupMember& member : group.members) {
        std::erase_if(member.topics, is_hidden);
        std::erase_if(member.named_topics, is_hidden);
      }
    }
  });
  return {};
}

// Open transactions need Read, as Kafka's DescribeProducers does.
Result<void> AccessRules::check(wire::DescribePartitionsRequest& request) {
  pending_.to.add_filter([&authorizer = authorizer_, &catalog = catalog_,
                          principal = principal_](PendingResponse& response) {
    auto* answer = std::get_if<wire::DescribePartitionsAnswer>(&response.body);
    if (!answer) return;
    for (auto& item : answer->items) {
      const CatalogTopic* topic = catalog.topic(item.where.topic);
      if (!topic || !authorizer.allows(principal, Access::topic(Operation::kRead, topic->name))) {
        item.open_transactions.clear();
        item.producers.clear();
      }
    }
  });
  return on_items<wire::DescribePartitionsAnswer>(Operation::kDescribe, request.items);
}

Result<void> AccessRules::check(const wire::DescribeTransactionsRequest& request) {
  if (!request.id.empty())
    TRY(authorizer_.require(principal_,
                            Access::transactional_id(Operation::kDescribe, request.id)));
  pending_.to.add_filter([&authorizer = authorizer_, &catalog = catalog_,
                          principal = principal_](PendingResponse& response) {
    auto* answer = std::get_if<wire::DescribeTransactionsAnswer>(&response.body);
    if (!answer) return;
    std::erase_if(answer->transactions, [&](const wire::TransactionState& state) {
      return !authorizer.allows(principal,
                                Access::transactional_id(Operation::kDescribe, state.id));
    });
    for (wire::TransactionState& state : answer->transactions) {
      std::erase_if(state.partitions, [&](const wire::TopicPartition& where) {
        const CatalogTopic* topic = catalog.topic(where.topic);
        return topic && !authorizer.may_see_topic(principal, topic->name);
      });
      std::erase_if(state.groups, [&](const std::string& group) {
        return !authorizer.allows(principal, Access::group(Operation::kDescribe, group));
      });
    }
  });
  return {};
}

/// A fetch may wait for minutes. If its user has lost a right or a key meanwhile, it must be sent
/// again.
void guard_waiting_fetch(const Authorizer& authorizer, ReplyTo& to) {
  to.add_filter([&authorizer, principal = to.principal,
                 before = authorizer.basis_for(to.principal)](PendingResponse& response) {
    if (!response.records.empty() && authorizer.basis_for(principal) != before)
      response = {wire::WireError{
          Code::kStale, "users or ACLs have changed during the fetch: retry", {}, {}}};
  });
}

void audit_change(AuditLog& audit, std::vector<std::string> changes, ReplyTo& to) {
  to.add_filter(
      [&audit, changes = std::move(changes), principal = to.principal](PendingResponse& response) {
        const Code code = response.error ? response.error->code : Code::kInternal;
        // The client turns to another broker, which reports the change.
        if (code == Code::kNotLeader && response.error->leader != BrokerId{}) return;
        for (const std::string& change : changes)
          audit.changed(principal, change, response.error ? code_name(code) : "done");
      });
}

}  // namespace

bool apply_access_rules(Security& security, const Catalog& catalog, const PartitionLocator& locator,
                        PendingRequest& request) {
  if (!security.authorizer.is_unrestricted(request.to.principal)) {
    AccessRules rules(security.authorizer, catalog, locator, request);
    Result<void> allowed = Error{Code::kStale, "this broker is starting: try another broker"};
    if (request.to.principal.kind != Principal::Kind::kUser) {
      allowed = Error{Code::kDenied, "this broker requires authentication"};
    } else if (security.authenticator.knows_all_users()) {
      allowed = std::visit([&](auto& body) { return rules.check(body); }, request.body);
    }
    if (!allowed.ok()) {
      request.to.fail(wire_error_of(allowed.error()));
      return false;
    }
    if (rules.whole_response) {
      request.to.answer(std::move(*rules.whole_response));
      return false;
    }
  }
  if (std::holds_alternative<wire::FetchRequest>(request.body))
    guard_waiting_fetch(security.authorizer, request.to);
  if (auto changes = describe_changes(catalog, request.body); !changes.empty())
    audit_change(security.audit, std::move(changes), request.to);
  return true;
}

}  // namespace strandlog::broker
