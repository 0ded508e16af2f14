#include "broker/view/router.h"

#include <list>
#include <numeric>

namespace strandlog::broker {
namespace {

constexpr int64_t kLongestRoutePauseMs = 100;
// A handler responds at the deadline, or when a disk read ends. Its error is the better one.
constexpr int64_t kMinGraceMs = 2000, kMaxGraceMs = 5000;

bool may_route_again(Code code, const RouteLimits& limits) {
  if (code == Code::kNotLeader || code == Code::kNoLeader) return true;
  return limits.is_repeatable && is_retriable(code) && code != Code::kBlank;
}

std::optional<wire::WireError> error_of_only_item(const wire::AnswerBody& body) {
  return std::visit(
      [](const auto& answer) -> std::optional<wire::WireError> {
        if constexpr (requires { answer.items[0].error; }) {
          if (answer.items.size() == 1) return answer.items[0].error;
        }
        return std::nullopt;
      },
      body);
}

Router::Response failed_response(const Error& error) { return {to_wire_error(error), {}, {}}; }

}  // namespace

Router Router::as(Principal principal, std::shared_ptr<Brokers> silent) const {
  Router copy = *this;
  copy.principal_ = std::move(principal);
  copy.silent_ = std::move(silent);
  return copy;
}

Router Router::on(Scheduler& scheduler) const {
  Router copy = *this;
  copy.scheduler_ = &scheduler;
  return copy;
}

Result<wire::TopicPartition> Router::groups_partition(const std::string& name) const {
  const CatalogTopic* topic = catalog().topic_named(wire::kGroupsTopic);
  if (topic == nullptr) return Error{Code::kNotFound, "the cluster has no groups or queues yet"};
  return wire::TopicPartition{
      topic->id, wire::partition_of_group(name, static_cast<uint32_t>(topic->partitions.size()))};
}

Result<BrokerId> Router::find_leader(const wire::TopicPartition& where) const {
  if (const auto leader = locator_->broker_leading(where)) return *leader;
  const bool exists = catalog().stored_partition(where) != nullptr;
  if (where != kCatalogPartition) {
    if (!exists) return Error{Code::kNotFound, "the partition does not exist"};
    const bool is_deleted = catalog().is_deleted(where.topic);
    return Error{Code::kNoLeader, (is_deleted ? "a deleted partition" : name_of(catalog(), where)) +
                                      " has no leader"};
  }
  if (exists) return Error{Code::kNoLeader, "the cluster has no controller"};
  return BrokerId{};  // this broker, which says why it has no catalog
}

Task<std::vector<Router::Failure>> Router::route(std::vector<wire::TopicPartition> partitions,
                                                 RouteLimits limits,
                                                 std::function<Call(Places)> build,
                                                 Take take) const {
  const Time deadline = now().plus_ms(limits.timeout_ms);
  const Time retry_until = now().plus_ms(std::min(limits.retry_ms, limits.timeout_ms));
  std::vector<Failure> failures(partitions.size());
  std::vector<size_t> open(partitions.size());
  std::iota(open.begin(), open.end(), 0);
  int64_t pause_ms = kPauseMs;
  for (bool may_retry = true; may_retry; pause_ms = std::min(2 * pause_ms, kLongestRoutePauseMs)) {
    std::map<BrokerId, std::vector<size_t>> by_leader;
    for (const size_t place : open) {
      if (const auto leader = find_leader(partitions[place]); leader.ok()) {
        by_leader[*leader].push_back(place);
      } else {
        failures[place] = to_wire_error(leader.error());
      }
    }
    std::list<std::pair<Places, Task<Response>>> calls;
    for (const auto& [leader, places] : by_leader) {
      for (size_t first = 0; first < places.size(); first += limits.batch) {
        const Places some =
            Places(places).subspan(first, std::min(limits.batch, places.size() - first));
        Call call = build(some);
        call.broker = leader;
        call.deadline_ms =
            static_cast<uint32_t>(std::max<int64_t>(deadline.us - now().us, 0) / 1000);
        calls.emplace_back(some, call_broker(std::move(call)));
      }
    }
    for (auto& one : calls) {
      Response response = co_await one.second;
      for (size_t i = 0; i < one.first.size(); ++i)
        failures[one.first[i]] = response.error ? response.error : take(one.first[i], i, response);
    }
    std::erase_if(open, [&](size_t place) {
      return !failures[place] || !may_route_again(failures[place]->code, limits);
    });
    if (open.empty()) break;
    may_retry = co_await pause(retry_until, pause_ms);
  }
  co_return failures;
}

Task<std::vector<Router::Failure>> Router::route_one(const wire::TopicPartition& where,
                                                     const Call& call, RouteLimits limits,
                                                     std::optional<Response>& last) const {
  const auto build = [this, where, &call, &last](Places) {
    last.reset();
    Call attempt = call;
    auto* offsets = std::get_if<wire::CommitOffsetsRequest>(&attempt.body);
    if (const CatalogPartition* partition = offsets ? catalog().partition(where) : nullptr) {
      if (const auto* leader = locator_->serving_leader_of(partition->group))
        offsets->commit.term = leader->term;
    }
    return attempt;
  };
  const auto take = [&last](size_t, size_t, Response& response) {
    return error_of_only_item(last.emplace(std::move(response)).answer);
  };
  return route({where}, limits, build, take);
}

Task<Router::Response> Router::call_leader(wire::TopicPartition where, Call call,
                                           RouteLimits limits) const {
  std::optional<Response> last;
  auto routing = route_one(where, call, limits, last);
  const std::vector<Failure> failures = co_await routing;
  if (!last) last.emplace().error = failures.front();
  co_return std::move(*last);
}

Task<Router::Response> Router::call_coordinator(const std::string& name, wire::RequestBody body,
                                                RouteLimits limits) const {
  const auto where = groups_partition(name);
  if (!where.ok()) co_return failed_response(where.error());
  auto calling = call_leader(*where, {{}, std::move(body)}, limits);
  co_return co_await calling;
}

Result<void> Router::send_to_leader(const wire::TopicPartition& where, Call call,
                                    InternalClient::Callback done) const {
  ASSIGN(call.broker, find_leader(where));
  call.principal = principal_;
  client_->send(std::move(call), std::move(done));
  return {};
}

Task<Router::Response> Router::call_broker(Call call) const {
  const BrokerId broker = call.broker;
  if (silent_ && silent_->contains(broker))
    co_return failed_response({Code::kTimeout, "the broker does not respond"});
  const int64_t timeout_ms = call.deadline_ms;
  Scheduler::Pending<Response> pending(
      *scheduler_, now().plus_ms(timeout_ms + std::clamp(timeout_ms, kMinGraceMs, kMaxGraceMs)));
  call.principal = principal_;
  client_->send(std::move(call), pending.resolver());
  std::optional<Response> response = co_await pending;
  if (!response) response = failed_response({Code::kTimeout, "the request timed out"});
  if (silent_ && response->error && response->error->code == Code::kTimeout)
    silent_->insert(broker);
  co_return std::move(*response);
}

// Every version from feature level 3 on confirms its leadership before it responds to this empty
// change, and proposes nothing for it.
Async<Index> Router::read_catalog_index(RouteLimits limits) const {
  const Router own = as(Principal::broker());
  AWAIT_ASSIGN(const auto done, answer_of<wire::DoneAnswer>(own.call_leader(
                                    kCatalogPartition, {{}, wire::SetLogStartRequest{}}, limits)));
  co_return Index{done.catalog_index};
}

Async<> Router::wait_for_catalog(Index index, int64_t timeout_ms) const {
  for (const Time deadline = now().plus_ms(timeout_ms); catalog().applied() < index;) {
    const bool may_retry = co_await pause(deadline);
    if (!may_retry) co_return Error{Code::kTimeout, "this broker's catalog is lagging"};
  }
  co_return {};
}

Task<bool> Router::pause(Time deadline, int64_t ms) const {
  if (now() >= deadline) co_return false;
  Scheduler::Pending<bool> timer(*scheduler_, std::min(now().plus_ms(ms), deadline));
  co_await timer;
  co_return true;
}

}  // namespace strandlog::broker
