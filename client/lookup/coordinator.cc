// Metadata, its leader, the request, again; see coordinator.h.
#include "client/lookup/coordinator.h"

#include <algorithm>
#include <utility>

#include "client/lookup/last_retry.h"
#include "client/rpc/backoff.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

constexpr int64_t kAttemptMs = 2000;

class Coordinators {
 public:
  Coordinators(Port& port, int64_t timeout_ms, bool may_create)
      : port_(port), deadline_(port.now().plus_ms(timeout_ms)), may_create_(may_create) {}

  /// How many partitions of groups there are.
  Result<uint32_t> count() {
    while (true) {
      auto topic = look();
      if (!topic.ok()) return note(topic.error());
      if (!topic->error) return static_cast<uint32_t>(topic->partitions.size());
      const bool is_missing = topic->error->code == strandlog::Code::kNotFound;
      if (topic->error->code == strandlog::Code::kDenied) return no_group_permission();
      if (!is_missing || !may_create_) return public_error(*topic->error, "");
      auto made = body_of<wire::CreateTopicAnswer>(
          port_.ask_any(wire::CreateTopicRequest{wire::kGroupsTopic, 1, 0, {}}, left_ms(), 0));
      if (!made.ok() && made.error().code != Code::kConflict) return made.error();
      if (made.ok()) port_.require_catalog(made->catalog_index);
      if (!pause()) return last_error_;
    }
  }

  /// The broker that has responded last.
  const std::string& address() const { return address_; }
  /// An earlier attempt may have counted.
  void note_attempt(bool may_count) { may_count_ = may_count; }

  Result<wire::AnswerBody> ask(uint32_t number, wire::RequestBody request) {
    do {
      const auto leader = leader_of(number);
      if (!leader.ok()) {
        if (note(leader.error()).code == Code::kInterrupted) break;
        continue;
      }
      address_ = *leader;
      if (auto* offsets = std::get_if<wire::CommitOffsetsRequest>(&request))
        offsets->commit.term = term_;
      Reply reply = port_.call(address_, request, std::clamp<int64_t>(left_ms(), 1, kAttemptMs));
      if (!reply.failure && !reply.answer.error) return std::move(reply.answer.body);
      const Error error =
          reply.failure ? std::move(*reply.failure) : public_error(*reply.answer.error, address_);
      bool is_damaged = reply.answer.error && reply.answer.error->code == strandlog::Code::kFaulty;
      const bool may_count = !certainly_not_written(base_code(error.code));
      const bool is_final = !may_be_asked_again(error) && !is_damaged;
      // A final refusal itself says whether it counted.
      may_count_ = may_count_ || (may_count && !is_final);
      note(error);
      if (is_final) break;
    } while (pause());
    return last_error_;
  }

 private:
  int64_t left_ms() const { return std::max<int64_t>((deadline_.us - port_.now().us) / 1000, 1); }
  bool pause() {
    if (port_.now() >= deadline_) return false;
    port_.pause(std::min(backoff_.next_ms(), left_ms()));
    is_hurried_ = left_ms() < kLeastAttemptMs;
    return true;
  }
  // Returns the error to report, should there be no further attempt.
  const Error& note(const Error& error) {
    if (!is_hurried_ || !may_be_lack_of_time(error)) last_error_ = error;
    // One attempt may have counted, whatever the next one is told.
    if (may_count_) last_error_.written = Written::kMaybe;
    return last_error_;
  }
  // Complete: a broker that does not lead the catalog cannot say that there are no groups yet.
  Result<wire::MetadataAnswer::Topic> look() {
    auto known = body_of<wire::MetadataAnswer>(
        port_.ask_any(wire::MetadataRequest{{wire::kGroupsTopic}, false, true}, left_ms(), 0));
    if (!known.ok()) return known.error();
    if (known->topics.empty()) {
      return public_error(strandlog::Code::kInternal,
                          "the metadata response lacks the requested topic");
    }
    for (const auto& broker : known->brokers) {
      addresses_[broker.address.broker] = broker.address.client_address;
    }
    return known->topics.front();
  }
  Result<std::string> leader_of(uint32_t number) {
    auto topic = look();
    if (!topic.ok()) return topic.error();
    if (number < topic->partitions.size()) {
      term_ = topic->partitions[number].term;
      auto leader = addresses_.find(topic->partitions[number].leader);
      if (leader != addresses_.end() && !leader->second.empty()) return leader->second;
    }
    return public_error(strandlog::Code::kNoLeader, "the group has no coordinator now: retry");
  }

  Port& port_;
  Time deadline_;
  bool may_create_;
  bool may_count_ = false;
  bool is_hurried_ = false;
  std::string address_;
  Term term_;  ///< of the leader that leader_of() has found
  Backoff backoff_;
  std::map<BrokerId, std::string> addresses_;
  Error last_error_{Code::kTimeout, Retry::kSafe, Written::kNo,
                    "timed out waiting for the group coordinator"};
};

}  // namespace

Result<wire::AnswerBody> ask_coordinator(Port& port, const std::string& group,
                                         const wire::RequestBody& request, int64_t timeout_ms,
                                         bool may_create, std::string* address) {
  Coordinators coordinators(port, timeout_ms, may_create);
  if (address != nullptr && !address->empty()) {
    Reply reply = port.call(*address, request, std::min(timeout_ms, kAttemptMs));
    if (!reply.failure && !reply.answer.error) return std::move(reply.answer.body);
    coordinators.note_attempt(reply.failure || !certainly_not_written(reply.answer.error->code));
  }
  auto count = coordinators.count();
  if (!count.ok()) return count.error();
  auto answer = coordinators.ask(wire::partition_of_group(group, *count), request);
  if (address != nullptr) *address = answer.ok() ? coordinators.address() : std::string();
  return answer;
}

Result<std::vector<wire::TransactionState>> list_transactional_ids(Port& port, int64_t timeout_ms) {
  Coordinators coordinators(port, timeout_ms, false);
  std::vector<wire::TransactionState> all;
  auto count = coordinators.count();
  if (!count.ok() && count.error().code == Code::kNotFound) return all;
  if (!count.ok()) return count.error();
  for (uint32_t number = 0, page = 0; number < *count;) {
    auto answer = coordinators.ask(number, wire::DescribeTransactionsRequest{number, {}, page});
    if (!answer.ok()) return answer.error();
    const auto* listed = std::get_if<wire::DescribeTransactionsAnswer>(&*answer);
    if (listed) all.insert(all.end(), listed->transactions.begin(), listed->transactions.end());
    page = listed && listed->has_more ? page + 1 : 0;
    if (page == 0) ++number;
  }
  return all;
}

Result<std::vector<wire::DescribeGroupsAnswer>> ask_all_coordinators(Port& port,
                                                                     int64_t timeout_ms) {
  Coordinators coordinators(port, timeout_ms, false);
  std::vector<wire::DescribeGroupsAnswer> all;
  auto count = coordinators.count();
  if (!count.ok() && count.error().code == Code::kNotFound) return all;  // no group ever
  if (!count.ok()) return count.error();
  for (uint32_t number = 0; number < *count; ++number) {
    auto answer = coordinators.ask(number, wire::DescribeGroupsRequest{number, {}});
    if (!answer.ok()) return answer.error();
    if (auto* groups = std::get_if<wire::DescribeGroupsAnswer>(&*answer)) {
      all.push_back(std::move(*groups));
    }
  }
  return all;
}

Result<std::vector<wire::GroupState>> describe_all_groups(Port& port, int64_t timeout_ms) {
  size_t page_size = 16;  // a group can have offsets in thousands of partitions
  const auto listed = ask_all_coordinators(port, timeout_ms);
  if (!listed.ok()) return listed.error();
  std::vector<wire::GroupState> all;
  for (uint32_t number = 0; number < listed->size(); ++number) {
    const auto& groups = (*listed)[number].groups;
    std::string address;
    for (auto next = groups.begin(); next != groups.end();) {
      wire::DescribeGroupsRequest request{number, {}};
      while (next != groups.end() && request.names.size() < page_size)
        request.names.push_back((next++)->name);
      auto answer =
          ask_coordinator(port, request.names.front(), request, timeout_ms, false, &address);
      // A user may be allowed to list a group, but not to describe it.
      if (!answer.ok() && answer.error().code == Code::kDenied) {
        if (std::exchange(page_size, 1) > 1) next -= std::ssize(request.names);
        continue;
      }
      if (!answer.ok()) return answer.error();
      if (auto* page = std::get_if<wire::DescribeGroupsAnswer>(&*answer))
        std::ranges::move(page->groups, std::back_inserter(all));
    }
  }
  return all;
}

Result<std::vector<wire::DescribeQueuesAnswer::Queue>> list_all_queues(Port& port,
                                                                       int64_t timeout_ms) {
  Coordinators coordinators(port, timeout_ms, false);
  std::vector<wire::DescribeQueuesAnswer::Queue> all;
  const auto count = coordinators.count();
  if (!count.ok() && count.error().code != Code::kNotFound) return count.error();
  for (uint32_t number = 0; count.ok() && number < *count; ++number) {
    const auto answer = coordinators.ask(number, wire::DescribeQueuesRequest{number});
    if (!answer.ok()) return answer.error();
    if (const auto* listed = std::get_if<wire::DescribeQueuesAnswer>(&*answer))
      all.insert(all.end(), listed->queues.begin(), listed->queues.end());
  }
  return all;
}

Result<wire::AnswerBody> ask_about_queue(Port& port, const std::string& queue,
                                         const wire::RequestBody& request, int64_t timeout_ms) {
  if (queue.empty())
    return public_error(strandlog::Code::kInvalidArgument, "the queue has no name");
  auto answer = ask_coordinator(port, queue, request, timeout_ms, false);
  if (answer.ok() || answer.error().code != Code::kNotFound) return answer;
  return public_error(strandlog::Code::kNotFound, "there is no queue \"" + queue + "\"",
                      answer.error().written);
}

}  // namespace strandlog::client
