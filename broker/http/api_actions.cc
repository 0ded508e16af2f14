// The endpoints that change the cluster. Each sends native requests with the caller's rights.
#include "base/record_batch.h"
#include "base/system_env.h"
#include "broker/api/topic_configs.h"
#include "broker/http/api.h"
#include "broker/http/body.h"
#include "wire/kafka/key_hash.h"

namespace strandlog::http {
namespace {

Result<std::string> topic_in(const Body& body) {
  ASSIGN(const auto topic, body.text("topic"));
  if (!topic) return Error{Code::kInvalidArgument, "topic is missing"};
  return *topic;
}

Result<wire::AlterTopicRequest> settings_in(const Body& body, const std::string& topic) {
  wire::AlterTopicRequest change{topic, {}, {}};
  ASSIGN(const Body::Pairs settings, body.pairs("settings"));
  for (const auto& [name, value] : settings) {
    if (value) {
      TRY(broker::add_topic_config(name, *value, change.set));
    } else {
      change.unset.push_back(name);
    }
  }
  return change;
}

std::optional<ByteView> bytes_or_null(const std::optional<std::string>& text) {
  return text ? std::optional(view_of(*text)) : std::nullopt;
}

/// `item` is the same for all but for its `where`.
template <class Request, class Answer>
Result<std::map<uint32_t, typename Answer::Item>> ask_leaders(ClusterReader& cluster,
                                                              const Metadata::Topic& topic,
                                                              typename Request::Item item) {
  Request request;
  for (const auto& partition : topic.partitions) {
    item.where = {topic.id, partition.partition};
    request.items.push_back(item);
  }
  std::map<uint32_t, typename Answer::Item> answers;
  for (const auto& one : cluster.ask_leaders<Answer>(request, true)) {
    if (one.error) return broker::to_error(*one.error);
    answers[one.where.partition] = one;
  }
  return answers;
}

Result<std::vector<wire::CommittedOffset>> offsets_in(const Body& body, ClusterReader& cluster,
                                                      const Metadata::Topic& topic) {
  ASSIGN(const auto to, body.text("to"));
  ASSIGN(const auto offset, body.number("offset", 0, Body::kMaxNumber));
  ASSIGN(const auto time, body.number("time", 0, Body::kMaxNumber));
  if ((to ? 1 : 0) + (offset ? 1 : 0) + (time ? 1 : 0) != 1 || (to && to != "start" && to != "end"))
    return Error{Code::kInvalidArgument, "give one of to (start or end), offset and time"};
  std::vector<wire::CommittedOffset> offsets;
  if (time) {
    ASSIGN(const auto found,
           (ask_leaders<wire::OffsetsForTimesRequest, wire::OffsetsForTimesAnswer>(cluster, topic,
                                                                                   {{}, *time})));
    for (const auto& [number, one] : found) offsets.push_back({one.where, one.offset});
    return offsets;
  }
  ASSIGN(const auto logs,
         (ask_leaders<wire::ListOffsetsRequest, wire::ListOffsetsAnswer>(cluster, topic, {})));
  const Offset wanted{to == "end" ? UINT64_MAX : static_cast<uint64_t>(offset.value_or(0))};
  for (const auto& [number, log] : logs)
    offsets.push_back({log.where, std::min(std::max(wanted, log.start), log.end)});
  return offsets;
}

}  // namespace

Result<Json> post_topic(ClusterReader& cluster, const std::string& text) {
  ASSIGN(const Body body, Body::parse(text, {"topic", "partitions", "replication", "settings"}));
  ASSIGN(const std::string topic, topic_in(body));
  TRY(broker::check_topic_name(topic));
  ASSIGN(const auto partitions, body.number("partitions", 1, INT32_MAX));
  ASSIGN(const auto replication, body.number("replication", 1, INT32_MAX));
  ASSIGN(const auto settings, settings_in(body, topic));
  TRY(cluster.change_catalog(
      wire::CreateTopicRequest{topic, static_cast<uint32_t>(partitions.value_or(1)),
                               static_cast<uint32_t>(replication.value_or(0)), settings.set}));
  return Json{{"topic", topic}};
}

Result<Json> post_settings(ClusterReader& cluster, const std::string& topic,
                           const std::string& text) {
  ASSIGN(const Body body, Body::parse(text, {"settings"}));
  ASSIGN(const auto change, settings_in(body, topic));
  TRY(cluster.change_catalog(change));
  return Json{{"topic", topic}};
}

Result<Json> post_record(ClusterReader& cluster, const std::string& topic,
                         const std::string& text) {
  ASSIGN(const Body body, Body::parse(text, {"key", "value", "headers", "partition"}));
  ASSIGN(const Metadata metadata, cluster.topic(topic));
  const auto& partitions = metadata.topics.front().partitions;
  ASSIGN(const auto chosen, body.number("partition", 0, std::ssize(partitions) - 1));
  ASSIGN(const auto key, body.text("key"));
  ASSIGN(const auto value, body.text("value"));
  ASSIGN(const Body::Pairs headers, body.pairs("headers"));
  RecordView record{{}, SystemClock().wall_ms(), bytes_or_null(key), bytes_or_null(value)};
  for (const auto& [name, data] : headers) record.headers.push_back({name, bytes_or_null(data)});
  BatchBuilder builder;
  TRY(builder.add(record));
  ASSIGN(auto batch, builder.build(Codec::kNone));
  const int64_t hash =
      key ? wire::key_hash(key->data(), key->size()) & INT32_MAX : record.timestamp_ms;
  const auto& partition =
      partitions[static_cast<size_t>(chosen.value_or(hash)) % partitions.size()];
  const wire::TopicPartition where{metadata.topics.front().id, partition.partition};
  broker::Router::Call call{{}, wire::ProduceRequest{.items = {{where, 1, wire::kNoAttempt}}}};
  call.frames = {Bytes::take(std::move(batch))};
  const auto stored = only_item(cluster.run<wire::ProduceAnswer>(
      [where, call](const broker::Router& router, broker::RouteLimits limits) {
        limits.is_repeatable = false;
        return broker::answer_of<wire::ProduceAnswer>(router.call_leader(where, call, limits));
      }));
  if (stored.ok())
    return Json{{"topic", topic},
                {"partition", partition.partition},
                {"offset", stored->base_offset.value}};
  const Code code = stored.error().code;
  const bool is_bad_record = code == Code::kCorruptBatch || code == Code::kTooLarge;
  return Error{is_bad_record ? Code::kInvalidArgument : code, stored.error().text};
}

Result<Json> post_offsets(ClusterReader& cluster, const std::string& group,
                          const std::string& text) {
  ASSIGN(const Body body,
         Body::parse(text, {"topic", "partition", "to", "offset", "time", "dry_run"}));
  ASSIGN(const bool is_dry_run, body.flag("dry_run"));
  ASSIGN(const std::string name, topic_in(body));
  ASSIGN(Metadata metadata, cluster.topic(name));
  Metadata::Topic& topic = metadata.topics.front();
  ASSIGN(const auto only, body.number("partition", 0, std::ssize(topic.partitions) - 1));
  std::erase_if(topic.partitions, [&](const auto& one) { return only && one.partition != *only; });
  ASSIGN(const GroupDetails before, cluster.group(group));
  Error active{Code::kConflict, "the group has members: stop its consumers first"};
  if (!before.state.members.empty()) return active;
  wire::CommitOffsetsRequest request;
  request.commit.group = group;
  ASSIGN(request.commit.items, offsets_in(body, cluster, topic));
  if (!is_dry_run) {
    ASSIGN(const auto answer,
           cluster.run<wire::CommitOffsetsAnswer>(
               [group, request](const broker::Router& router, const broker::RouteLimits& limits) {
                 return broker::answer_of<wire::CommitOffsetsAnswer>(
                     router.call_coordinator(group, request, limits));
               }));
    if (!answer.refused.empty()) return active;
  }
  std::map<wire::TopicPartition, Json> previous;
  for (const auto& one : before.state.offsets) previous[one.where] = one.offset.value;
  Json offsets = Json::array();
  for (const auto& one : request.commit.items)
    offsets.push_back({{"partition", one.where.partition},
                       {"previous", previous[one.where]},
                       {"offset", one.offset.value}});
  return Json{
      {"group", group}, {"topic", name}, {"dry_run", is_dry_run}, {"offsets", std::move(offsets)}};
}

}  // namespace strandlog::http
