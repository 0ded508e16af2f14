// AdminCore: partitions that lost a majority of their disks.
#include <algorithm>
#include <map>
#include <set>

#include "client/admin/admin_core.h"
#include "client/admin/old_brokers.h"
#include "client/admin/restoration.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

using Answered = wire::MetadataAnswer;
constexpr int64_t kPatienceMs = 1000;  // with each broker
constexpr int64_t kStepDownPollMs = 50, kStepDownWaitMs = 10'000;

/// A replica that has become faulty while its broker was down cannot say that it no longer leads.
bool has_leader(const Answered::Partition& partition) {
  return partition.leader != BrokerId{} &&
         std::ranges::none_of(partition.replicas, [&](const auto& replica) {
           return replica.broker == partition.leader && replica.faulty;
         });
}

/// A leader that has lost its majority remains the leader until its next quorum check.
bool has_leader_without_majority(const Answered& metadata) {
  return std::ranges::any_of(metadata.topics, [&](const Answered::Topic& topic) {
    return std::ranges::any_of(topic.partitions, [&](const Answered::Partition& partition) {
      return partition.created && has_leader(partition) && !has_majority(metadata, partition);
    });
  });
}

/// Its reachable replicas have lost entries, and an unreachable one may have those.
bool waits_for_a_broker(const Answered& metadata, const Answered::Partition& partition) {
  const auto& all = partition.replicas;
  const auto can_vote = [&](const auto& one) {
    return is_whole(metadata, one) && !one.is_truncated;
  };
  const auto is_away = [&](const auto& one) {
    return !one.lost && !is_alive(metadata, one.broker);
  };
  return 2 * std::ranges::count_if(all, can_vote) <= std::ssize(all) &&
         std::ranges::any_of(all, is_away);
}

std::vector<BrokerId> learners_of(const Answered::Partition& partition) {
  std::vector<BrokerId> brokers;
  if (partition.move && partition.move->made) brokers.push_back(partition.move->to);
  if (partition.move && partition.move->second_made) brokers.push_back(partition.move->second_to);
  return brokers;
}

/// What metadata alone tells of a partition that cannot elect a leader.
StrandedPartition stranded_outline(const Answered& metadata, const std::string& topic,
                                   const Answered::Partition& partition) {
  StrandedPartition out;
  out.topic = topic;
  out.partition = static_cast<int32_t>(partition.partition);
  for (const auto& replica : partition.replicas) {
    const int32_t broker = number_of(replica.broker);
    if (replica.lost) {
      out.lost.push_back(broker);
    } else if (is_whole(metadata, replica)) {
      out.left.push_back({broker, 0, 0});
    } else {
      out.silent.push_back(broker);
    }
  }
  const size_t replicas = partition.replicas.size();
  const auto& all = partition.replicas;
  const bool is_damaged =
      !out.silent.empty() && std::all_of(all.begin(), all.end(), [&](const auto& replica) {
        return replica.lost || is_alive(metadata, replica.broker);
      });
  if (metadata.catalog_leader == BrokerId{}) {
    out.state = "catalog_first";
  } else if (is_damaged) {
    out.state = "damaged";
  } else if (!out.silent.empty() || replicas - out.lost.size() >= replicas / 2 + 1) {
    out.state = "broker_silent";
  } else {
    out.state = out.left.empty() ? "no_copy" : "ready";
  }
  return out;
}

std::vector<std::string> names_of(const std::vector<TopicPartition>& partitions) {
  std::set<std::string> names;
  for (const TopicPartition& one : partitions)
    names.insert(one.topic + "/" + std::to_string(one.partition));
  return {names.begin(), names.end()};
}

void give_up_silent(StrandedPartition& stranded) {
  stranded.state = "ready";
  stranded.lost.insert(stranded.lost.end(), stranded.silent.begin(), stranded.silent.end());
  stranded.silent.clear();
}

/// A broker that does not lead a partition speaks for its own copy alone.
void add_copy(const wire::DescribePartitionsAnswer::Item& item, StrandedPartition& out) {
  if (const auto& log = item.quarantined) {
    out.quarantined.push_back({number_of(log->broker), log->directory,
                               static_cast<int64_t>(log->start.value),
                               static_cast<int64_t>(log->end.value)});
  }
  if (item.replicas.size() != 1) return;
  const int32_t broker = number_of(item.replicas[0].broker);
  const bool is_learner = std::ranges::count(out.lost, broker) == 0 &&
                          std::ranges::count(out.left, broker, &SurvivingCopy::broker) == 0;
  if (is_learner && out.state == "ready") out.left.push_back({broker, 0, 0});
  for (SurvivingCopy& copy : out.left) {
    if (copy.broker != broker) continue;
    copy.end = static_cast<int64_t>(item.end.value);
    copy.bytes = item.bytes;
  }
}

}  // namespace

// While the catalog has no leader any broker that knows it may tell; one that has just joined with
// an empty disk does not.
Result<Answered> AdminCore::what_is_known() {
  port_.require_catalog(1);
  auto answer = metadata(about_everything(false));
  // Its tables may end after the first entry, which is an election and not the initialization.
  if (answer.ok() && answer->brokers.empty())
    return public_error(strandlog::Code::kStale, "the broker has not applied the catalog yet");
  bool is_led = answer.ok() && answer->catalog_leader != BrokerId{};
  return is_led ? metadata(about_everything(true)) : answer;  // that tells of all there are
}

Result<std::vector<StrandedPartition>> AdminCore::list_stranded() {
  auto answer = what_is_known();
  // After the deadline, assume that the leader reaches replicas that the responding broker cannot.
  const Time deadline = port_.now().plus_ms(std::min(timeouts_.request_ms, kStepDownWaitMs));
  while (answer.ok() && has_leader_without_majority(*answer) && port_.now() < deadline) {
    port_.pause(kStepDownPollMs);
    answer = what_is_known();
  }
  if (!answer.ok() && answer.error().code == Code::kStale) return only_the_catalog();
  if (!answer.ok()) return answer.error();
  std::map<wire::TopicPartition, StrandedPartition> found;
  std::vector<std::pair<BrokerId, wire::TopicPartition>> copies;
  for (const auto& topic : answer->topics) {
    for (const auto& partition : topic.partitions) {
      if (!partition.created || has_leader(partition)) continue;
      const wire::TopicPartition where{topic.id, partition.partition};
      const bool seems_whole =
          has_majority(*answer, partition) && !waits_for_a_broker(*answer, partition);
      if (seems_whole && !is_stranded(*answer, where)) continue;  // it will elect one
      for (const auto& replica : partition.replicas) copies.push_back({replica.broker, where});
      found[where] = stranded_outline(*answer, topic.name, partition);
      for (const BrokerId learner : learners_of(partition)) {
        copies.emplace_back(learner, where);
        if (seems_whole) found[where].lost.push_back(number_of(learner));
      }
      // Only the controller knows whether a learner has survived.
      if (seems_whole ||
          (found[where].state == "no_copy" && partition.move && is_stranded(*answer, where)))
        found[where].state = "ready";
      if (topic.name == kCatalogTopic) {
        judge_catalog(*answer, found[where]);
      } else if (found[where].state == "damaged" && is_stranded(*answer, where)) {
        give_up_silent(found[where]);
      }
    }
  }
  for (const auto& item : ask_brokers(*answer, copies)) {
    auto place = found.find(item.where);
    if (place != found.end()) add_copy(item, place->second);
  }
  std::vector<StrandedPartition> out;
  // The catalog is ready only once every broker has responded, so the others have new disks.
  const auto own = found.find({});
  const bool have_all_responded =
      answer->catalog_leader == BrokerId{} && own != found.end() && own->second.state == "ready";
  for (auto& [where, stranded] : found) {
    std::erase_if(stranded.silent, [&, &lost = stranded.lost](int32_t broker) {
      const bool has_new_disk =
          have_all_responded && !is_alive(*answer, BrokerId{static_cast<uint64_t>(broker)});
      if (has_new_disk) lost.push_back(broker);
      return has_new_disk;
    });
    out.push_back(std::move(stranded));
  }
  return out;
}

// Metadata shows neither replicas that have lost entries, nor a learner whose disk was lost when
// the group may have given it a vote.
bool AdminCore::is_stranded(const Answered& metadata, const wire::TopicPartition& where) {
  if (where == wire::TopicPartition{}) return write_off_catalog(metadata, {{}, true}).ok();
  return metadata.catalog_leader != BrokerId{} && operate(wire::WriteOffRequest{where, true}).ok();
}

// Its tables were lost as well: what else there is will be known once it has a leader.
std::vector<StrandedPartition> AdminCore::only_the_catalog() {
  StrandedPartition catalog;
  catalog.topic = kCatalogTopic;
  catalog.state = operate(wire::WriteOffRequest{{}, true}).ok() ? "ready" : "broker_silent";
  return {catalog};
}

// Nobody could tell the catalog that a disk is gone: who has a copy of its log knows who speaks for
// the others' brokers now.
void AdminCore::judge_catalog(const Answered& metadata, StrandedPartition& stranded) {
  stranded.state = write_off_catalog(metadata, {{}, true}).ok() ? "ready" : "broker_silent";
  if (stranded.state == "ready") give_up_silent(stranded);
}

// Every broker that any of them knows. One that has moved is known under several addresses.
std::map<std::string, std::set<BrokerId>> AdminCore::all_addresses(const Answered& metadata) {
  std::map<std::string, std::set<BrokerId>> known;
  std::vector<Answered> answers = {metadata};
  while (!answers.empty()) {
    const Answered answer = std::move(answers.back());
    answers.pop_back();
    for (const auto& broker : answer.brokers) {
      const std::string& address = broker.address.client_address;
      const bool is_new = !known.contains(address);
      known[address].insert(broker.address.broker);
      if (!is_new) continue;
      auto told =
          body_of<Answered>(port_.call(address, wire::MetadataRequest{}, kPatienceMs), address);
      if (told.ok()) answers.push_back(std::move(*told));
    }
  }
  return known;
}

// A copy may be one that the group replaced while its broker was away. So all are asked first: one
// that objects, or answers at none of its addresses, is enough. Only those with the newest
// configuration are told.
Result<void> AdminCore::write_off_catalog(const Answered& metadata,
                                          const wire::WriteOffRequest& request) {
  std::map<std::string, Index> configurations;
  auto ask = [&](const std::string& address, bool only_asks) {
    return body_of<wire::DoneAnswer>(
        port_.call(address, only_asks ? wire::WriteOffRequest{{}, true} : request, kPatienceMs),
        address);
  };
  std::set<BrokerId> heard;
  std::map<BrokerId, Error> missing;
  for (const auto& [address, brokers] : all_addresses(metadata)) {
    auto answer = ask(address, true);
    if (answer.ok()) configurations[address] = answer->configuration;
    if (answer.ok() || answer.error().code == Code::kStale || answer.error().code == Code::kBlank) {
      heard.insert(brokers.begin(), brokers.end());
    } else if (answer.error().code == Code::kConflict) {
      return answer.error();
    } else {
      for (const BrokerId broker : brokers) missing.emplace(broker, answer.error());
    }
  }
  for (const auto& [broker, error] : missing) {
    if (!heard.contains(broker)) return error;
  }
  if (configurations.empty()) {
    return public_error(strandlog::Code::kUnreachable,
                        "no reachable broker has a replica of the catalog");
  }
  Index newest;
  for (const auto& [address, index] : configurations) newest = std::max(newest, index);
  for (const auto& [address, index] : configurations) {
    if (request.dry_run || index < newest) continue;
    if (auto told = ask(address, false); !told.ok()) return told.error();
  }
  return {};
}

Result<std::vector<int32_t>> AdminCore::waiting_brokers(bool admit) {
  using Step = wire::FoundRequest::Step;
  constexpr int64_t kMeetMembersMs = 2000;
  const auto known = metadata({});
  if (!known.ok()) return known.error();
  const auto ask = [&](const wire::BrokerAddress& broker, const wire::FoundRequest& request) {
    const int64_t timeout_ms = request.document ? timeouts_.request_ms : kPatienceMs;
    return body_of<wire::FoundAnswer>(port_.call(broker.client_address, request, timeout_ms),
                                      broker.client_address);
  };
  std::vector<wire::BrokerAddress> waiting;
  std::vector<int32_t> numbers;
  for (const auto& broker : known->brokers) {
    if (broker.alive) continue;
    const auto found = ask(broker.address, {});
    if (!found.ok() || found->state != wire::FoundingState::kBlank ||
        found->address.broker != broker.address.broker)
      continue;
    waiting.push_back(broker.address);
    numbers.push_back(number_of(broker.address.broker));
  }
  if (!admit || waiting.empty()) return numbers;
  std::optional<wire::FoundingDocument> document;
  for (const auto& broker : known->brokers) {
    if (!broker.alive || document) continue;
    if (const auto found = ask(broker.address, {}); found.ok()) document = found->document;
  }
  if (!document) return public_error(strandlog::Code::kUnreachable, "no member responds: retry");
  for (const wire::BrokerAddress& broker : waiting) {
    if (const auto joined = ask(broker, {Step::kJoin, document}); !joined.ok())
      return joined.error();
  }
  port_.pause(kMeetMembersMs);
  return numbers;
}

Result<bool> AdminCore::request_recovery(const RecoverySpec& spec) {
  const auto brokers = metadata({});
  if (auto allowed = brokers.ok() ? refuse_old_brokers(*brokers) : Result<void>(); !allowed.ok())
    return allowed.error();
  const wire::ForcedRecovery forced{
      wire::ForcedRecovery::Step::kPartitions, to_wire(spec.archive), names_of(spec.partitions),
      names_of(spec.may_start_empty),
      static_cast<uint32_t>(std::clamp<int64_t>(spec.progress_timeout.count(), 0, UINT32_MAX))};
  const auto known = what_is_known();
  if (!known.ok() && known.error().code != Code::kStale) return known.error();
  if (!known.ok() || known->catalog_leader == BrokerId{}) {
    const wire::WriteOffRequest request{{}, false, forced.archive, forced};
    const Result<void> told = known.ok() ? write_off_catalog(*known, request) : operate(request);
    if (!told.ok()) return told.error();
    return false;
  }
  const wire::BackupRequest request{.action = wire::BackupRequest::Action::kForce,
                                    .forced = forced};
  const auto answer = body_of<wire::BackupAnswer>(
      port_.ask_any(request, timeouts_.request_ms, timeouts_.request_ms));
  if (answer.ok()) return true;
  if (answer.error().code != Code::kUnsupported) return answer.error();
  return public_error(strandlog::Code::kUnsupported,
                      "the controller cannot run a forced recovery: use the `strandlog` command of "
                      "its version");
}

// The survivors refuse further requests once their election has begun.
Result<void> AdminCore::force_recovery(const RecoverySpec& spec) {
  constexpr int64_t kElectionPollMs = 200;
  (void)waiting_brokers(true).ok();  // the recovery names a broker that has not joined
  Result<bool> requested = request_recovery(spec);
  if (!requested.ok()) return requested.error();
  const Time deadline = port_.now().plus_ms(timeouts_.request_ms);
  while (!(requested.ok() && *requested) && port_.now() < deadline) {
    port_.pause(kElectionPollMs);
    requested = request_recovery(spec);
    if (!requested.ok() && requested.error().code == Code::kUnsupported) break;
  }
  if (!requested.ok()) return requested.error();
  if (*requested) return {};
  return public_error(strandlog::Code::kNoLeader, "the catalog has no leader yet: retry");
}

Result<std::vector<UnknownReplica>> AdminCore::discard_unknown_replicas(const std::string& topic,
                                                                        bool dry_run) {
  const wire::BackupRequest request{
      .action = wire::BackupRequest::Action::kDiscardReplicas, .topic = topic, .dry_run = dry_run};
  const auto answer = body_of<wire::BackupAnswer>(
      port_.ask_any(request, timeouts_.request_ms, timeouts_.request_ms));
  if (!answer.ok()) return answer.error();
  std::vector<UnknownReplica> replicas;
  for (const wire::StoredReplica& one : answer->replicas) {
    replicas.push_back({one.topic_name, one.where.topic.text(),
                        static_cast<int32_t>(one.where.partition), number_of(one.replica.broker),
                        static_cast<int64_t>(one.start.value), static_cast<int64_t>(one.end.value),
                        one.bytes});
  }
  return replicas;
}

Result<void> AdminCore::write_off(const std::string& topic, int32_t partition, ArchiveUse archive) {
  wire::TopicPartition where;
  if (topic != kCatalogTopic) {
    const auto place = find_partition(topic, partition);
    if (!place.ok()) return place.error();
    where = place->where;
  }
  const auto known = what_is_known();
  if (topic != kCatalogTopic || (known.ok() && known->catalog_leader != BrokerId{})) {
    if (auto needed = operate(wire::WriteOffRequest{where, true}); !needed.ok()) return needed;
  }
  return force_recovery({.partitions = {{topic, partition}}, .archive = archive});
}

}  // namespace strandlog::client
