#include "broker/link/source_client.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kSourceCallMs = 300'000;  // the network gives up sooner unless bytes arrive
constexpr int32_t kMaxSourceThrottleMs = 30'000, kListOffsetsMs = 10'000;
constexpr int16_t kMetadataWithoutCreation = 4, kMetadataWithReliableEpochs = 9;
constexpr size_t kMaxSourceBrokers = 200, kMaxSourceNameBytes = 255;

std::string fetch_name(const SourceClient::Wanted& wanted, bool uses_ids) {
  return uses_ids ? std::string(text_of(wanted.leader.topic.bytes)) : wanted.partition.topic;
}

bool has_topic_id(const SourceClient::Wanted& wanted) { return !wanted.leader.topic.is_nil(); }

void add_listed(const kafka::ListOffsetsResponse& response, SourceClient::Offsets& offsets) {
  for (const auto& topic : response.topics) {
    for (const auto& one : topic.partitions) {
      const SourcePartition partition{topic.name, one.index};
      const Offset offset{static_cast<uint64_t>(one.offset)};
      if (const auto listed = check_source(one.error); !listed.ok()) {
        offsets.error = {listed.error().code, partition.text() + ": " + listed.error().text};
      } else if (offset < kMaxSourceOffset) {
        offsets.found[partition] = offset;
      }
    }
  }
}

}  // namespace

SourcePartition source_partition(const Catalog& catalog, const wire::TopicPartition& where) {
  return {catalog.topic(where.topic)->name, static_cast<int32_t>(where.partition)};
}

std::string source_address(const std::string& host, int32_t port) {
  const bool needs_brackets = host.find(':') != std::string::npos && !host.starts_with('[');
  return (needs_brackets ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

Result<void> check_source(kafka::ErrorCode code) {
  using enum kafka::ErrorCode;
  const auto is = [code](auto... codes) { return ((code == codes) || ...); };
  if (code == kNone) return {};
  if (is(kTopicAuthorizationFailed, kGroupAuthorizationFailed, kClusterAuthorizationFailed))
    return Error{
        Code::kDenied,
        std::string("the source denies access: its user needs Read, Describe and DescribeConfigs") +
            kSourceRightsAdvice};
  if (is(kUnknownTopicOrPartition, kUnknownTopicId))
    return Error{Code::kNotFound, "the source does not have it"};
  if (is(kLeaderNotAvailable, kNotLeaderOrFollower, kFencedLeaderEpoch, kUnknownLeaderEpoch))
    return Error{Code::kStale, "it has no leader at the source"};
  if (is(kCoordinatorLoadInProgress, kCoordinatorNotAvailable, kNotCoordinator))
    return Error{Code::kStale, "a coordinator of the source is changing"};
  if (code == kOffsetOutOfRange)
    return Error{Code::kOutOfRange, "the source does not have this offset"};
  if (code == kCorruptMessage)
    return Error{Code::kCorruptBatch,
                 "the source has corrupt records here: repair them, or accept their loss there"};
  if (code == kSecurityDisabled) return Error{Code::kIo, "the source has no authorizer"};
  return Error{Code::kIo,
               "the source responds with Kafka's error " + std::to_string(static_cast<int>(code))};
}

SourceView SourceView::of(const kafka::MetadataResponse& metadata, bool has_epochs) {
  SourceView view{metadata.cluster_id.value_or("").substr(0, kMaxSourceNameBytes), {}, {}};
  std::map<int32_t, std::string> addresses;
  for (const auto& broker : metadata.brokers) {
    if (view.brokers.size() == kMaxSourceBrokers || broker.host.size() > kMaxSourceNameBytes)
      continue;
    view.brokers.push_back(source_address(broker.host, broker.port));
    addresses[broker.id] = view.brokers.back();
  }
  for (const auto& one : metadata.topics) {
    Topic& topic = view.topics[one.name.value_or("")];
    topic = {{one.id}, one.error, one.is_internal, std::vector<Leader>(one.partitions.size())};
    for (const auto& partition : one.partitions) {
      const auto index = static_cast<size_t>(partition.index);
      if (index < topic.partitions.size())
        topic.partitions[index] = {addresses[partition.leader],
                                   has_epochs ? partition.leader_epoch : -1, topic.id};
    }
  }
  return view;
}

Result<SourceView::Leader> SourceView::leader_of(const SourcePartition& partition) const {
  const auto topic = topics.find(partition.topic);
  const auto index = static_cast<size_t>(partition.index);
  if (topic != topics.end()) TRY(check_source(topic->second.error));
  if (topic == topics.end() || index >= topic->second.partitions.size())
    return check_source(kafka::ErrorCode::kUnknownTopicOrPartition).error();
  if (topic->second.partitions[index].address.empty())
    return check_source(kafka::ErrorCode::kLeaderNotAvailable).error();
  return topic->second.partitions[index];
}

Result<void> SourceView::check_original(const CatalogTopic& copy) const {
  const auto topic = topics.find(copy.name);
  if (topic == topics.end() || topic->second.error == kafka::ErrorCode::kUnknownTopicOrPartition)
    return Error{Code::kWrongIdentity,
                 "the topic was deleted at the source: delete it here too, or keep it with "
                 "`strandlog link failover --topics`"};
  const std::string id = CopyState::of(copy).source_topic_id;
  if (!id.empty() && !topic->second.id.is_nil() && id != topic->second.id.text())
    return Error{Code::kWrongIdentity,
                 "the topic was recreated at the source: delete it here to copy the new one, or "
                 "keep it with `strandlog link failover --topics`"};
  return check_source(topic->second.error);
}

Async<SourceNetwork::Response> SourceClient::send(SourceNetwork::Route route,
                                                  std::vector<Bytes> request) {
  if (context_.sources == nullptr)
    co_return Error{Code::kUnsupported, "this broker cannot reach sources"};
  Scheduler::Pending<Result<SourceNetwork::Response>> pending(
      context_.scheduler, context_.turn.now.plus_ms(kSourceCallMs));
  context_.sources->send(route, std::move(request), pending.resolver());
  auto response = co_await pending;
  if (!response || !response->ok())
    versions_.erase(route.address);  // it may return as another version
  if (!response) co_return Error{Code::kUnreachable, "the source's response takes too long"};
  co_return std::move(*response);
}

Async<int16_t> SourceClient::negotiate(std::string address, kafka::Api api, int16_t lowest,
                                       int16_t highest) {
  if (!versions_.contains(address)) {
    const int32_t id = next_id();
    AWAIT_ASSIGN(const auto response,
                 send({source_, address},
                      kafka::encode_request(kafka::ApiVersionsRequest{}, 0, id, kLinkClientId)));
    CO_ASSIGN(auto listed,
              kafka::decode_response<kafka::ApiVersionsRequest>(response.frame, 0, id));
    CO_TRY(check_source(listed.error));
    if (versions_.size() > kMaxSourceBrokers) versions_.clear();
    versions_[address] = std::move(listed.apis);
  }
  for (const auto& range : versions_.at(address)) {
    const int16_t version = std::min(std::min(range.max_version, api.max_version), highest);
    if (range.key == api.key &&
        version >= std::max(std::max(range.min_version, api.min_version), lowest))
      co_return version;
  }
  co_return Error{Code::kUnsupported,
                  "the source has no suitable version of " + std::string(api.name)};
}

Async<kafka::LinkStateResponse> SourceClient::call_private(kafka::LinkStateRequest request) {
  const int32_t id = next_id();
  const int16_t version = state_version;
  const SourceNetwork::Route route{source_, any_broker_, {}, request.wants_users};
  AWAIT_ASSIGN(const auto response,
               send(route, kafka::encode_request(request, version, id, kLinkClientId)));
  co_return kafka::decode_response<kafka::LinkStateRequest>(response.frame, version, id);
}

// The brokers take turns, because one that is cut off from its cluster still responds.
Async<SharedView> SourceClient::describe(std::optional<std::set<std::string>> topics) {
  kafka::MetadataRequest request{.allow_auto_creation = false};
  if (topics) {
    request.topics.emplace();
    for (const std::string& name : *topics) request.topics->push_back({.name = name});
  }
  std::vector<std::string> addresses = brokers_;
  addresses.emplace_back();
  Error failure;
  for (size_t left = addresses.size(); left > 0; --left) {
    const std::string& address = addresses[++turn_ % addresses.size()];
    auto calling = call(address, request, kMetadataWithoutCreation);
    const auto metadata = co_await calling;
    if (!metadata.ok() || metadata->brokers.empty()) {
      if (address.empty() || failure.text.empty())
        failure = metadata.ok() ? Error{Code::kUnreachable, "the source lists no broker"}
                                : metadata.error();
      continue;
    }
    // Older brokers can report a stale epoch during a reassignment.
    auto checking =
        negotiate(address, kafka::MetadataRequest::kApi, kMetadataWithReliableEpochs, INT16_MAX);
    const auto version = co_await checking;
    const auto view = std::make_shared<const SourceView>(SourceView::of(*metadata, version.ok()));
    if (!cluster_.empty() && view->cluster != cluster_)
      co_return Error{Code::kWrongIdentity,
                      "the source is now cluster " + view->cluster + ", and was " + cluster_};
    brokers_ = view->brokers;
    any_broker_ = address;
    co_return view;
  }
  co_return failure;
}

Task<SourceClient::Offsets> SourceClient::list_offsets(SharedView view,
                                                       std::vector<SourcePartition> partitions,
                                                       int64_t which) {
  Offsets offsets;
  std::map<std::string, kafka::ListOffsetsRequest> requests;
  std::ranges::sort(partitions);
  for (const SourcePartition& partition : partitions) {
    const auto leader = view->leader_of(partition);
    if (!leader.ok()) {
      offsets.error = {leader.error().code, partition.text() + ": " + leader.error().text};
      continue;
    }
    auto& topics = requests[leader->address].topics;
    if (topics.empty() || topics.back().name != partition.topic)
      topics.push_back({partition.topic});
    topics.back().partitions.push_back({partition.index, leader->epoch, which});
  }
  std::list<Async<kafka::ListOffsetsResponse>> calls;
  for (auto& [address, request] : requests) {
    request.timeout_ms = kListOffsetsMs;
    calls.push_back(call(address, std::move(request)));
  }
  for (auto& calling : calls) {
    const auto response = co_await calling;
    if (response.ok()) add_listed(*response, offsets);
    if (!response.ok()) offsets.error = response.error();
  }
  std::erase_if(offsets.found, [&](const auto& one) {
    return !std::ranges::binary_search(partitions, one.first);
  });
  for (const SourcePartition& partition : partitions) {
    if (!offsets.error && !offsets.found.contains(partition))
      offsets.error = {Code::kIo, partition.text() + ": the source lists no valid offset"};
  }
  co_return offsets;
}

Async<SourceClient::Fetched> SourceClient::fetch(std::vector<Wanted> wanted, uint32_t max_bytes,
                                                 int32_t max_wait_ms, uint32_t partition_bytes) {
  constexpr kafka::Api kApi = kafka::FetchRequest::kApi;
  const std::string address = wanted.front().leader.address;
  const auto highest = static_cast<int16_t>(std::ranges::all_of(wanted, has_topic_id)
                                                ? kApi.max_version
                                                : kApi.first_version_with_ids - 1);
  AWAIT_ASSIGN(const int16_t version, negotiate(address, kApi, 0, highest));
  kafka::FetchRequest request{.max_wait_ms = max_wait_ms,
                              .min_bytes = 1,
                              .max_bytes = static_cast<int32_t>(max_bytes),
                              .isolation_level = 1};
  const auto each =
      static_cast<int32_t>(std::max<size_t>(max_bytes / wanted.size(), partition_bytes));
  std::map<SourcePartition, size_t> places;
  for (const Wanted& one : wanted) {
    const std::string name = fetch_name(one, version >= kApi.first_version_with_ids);
    places.emplace(SourcePartition{name, one.partition.index},
                   static_cast<size_t>(&one - wanted.data()));
    if (request.topics.empty() || request.topics.back().name != name)
      request.topics.push_back({name});
    request.topics.back().partitions.push_back({.index = one.partition.index,
                                                .current_leader_epoch = one.leader.epoch,
                                                .offset = static_cast<int64_t>(one.from.value),
                                                .max_bytes = each});
  }
  const int32_t id = next_id();
  AWAIT_ASSIGN(const auto sent, send({source_, address, lane_},
                                     kafka::encode_request(request, version, id, kLinkClientId)));
  CO_ASSIGN(auto response, kafka::decode_response<kafka::FetchRequest>(sent.frame, version, id));
  CO_TRY(check_source(response.error));
  // Under a quota, the response has no partitions. They keep a negative high watermark.
  Fetched fetched{std::vector<kafka::FetchResponse::Partition>(wanted.size()), sent.connection};
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      fetched.bytes += total_bytes(partition.records.pieces);
      const auto place = places.find({topic.name, partition.index});
      if (place != places.end()) fetched.partitions[place->second] = std::move(partition);
    }
  }
  context_.count_fetched(fetched.bytes);
  fetched.is_throttled = response.throttle_ms > 0;
  if (fetched.is_throttled)
    AWAIT_TRY(context_.pause(std::min(response.throttle_ms, kMaxSourceThrottleMs)));
  co_return fetched;
}

}  // namespace strandlog::broker
