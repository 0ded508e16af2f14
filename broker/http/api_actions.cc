// The endpoints that change the cluster. Each sends native requests with the caller's rights.
#include <array>

#include "base/record_batch.h"
#include "base/system_env.h"
#include "broker/api/topic_configs.h"
#include "broker/http/api.h"
#include "broker/http/body.h"
#include "broker/operations/group_operations.h"
#include "wire/keys/placement.h"

namespace strandlog::http {
namespace {

Result<std::string> topic_in(const Body& body) {
  ASSIGN(const auto topic, body.text("topic"));
  if (!topic) return Error{Code::kInvalidArgument, "topic is missing"};
  return *topic;
}

std::optional<ByteView> bytes_or_null(const std::optional<std::string>& text) {
  return text ? std::optional(view_of(*text)) : std::nullopt;
}

Result<broker::OffsetReset> reset_in(const Body& body, const std::string& group) {
  broker::OffsetReset reset{group};
  ASSIGN(reset.is_dry_run, body.flag("dry_run"));
  ASSIGN(reset.deletes, body.flag("delete"));
  ASSIGN(reset.takes_all_topics, body.flag("all_topics"));
  ASSIGN(reset.shift, body.number("shift_by", -Body::kMaxNumber, Body::kMaxNumber));
  ASSIGN(reset.time_ms, body.number("time", 0, Body::kMaxNumber));
  ASSIGN(const auto to, body.text("to"));
  ASSIGN(const auto offset, body.number("offset", 0, Body::kMaxNumber));
  const std::array targets = {to.has_value(), offset.has_value(), reset.time_ms.has_value(),
                              reset.shift.has_value(), reset.deletes};
  if (std::ranges::count(targets, true) != 1 || (to && to != "start" && to != "end"))
    return Error{Code::kInvalidArgument,
                 "give one of to (start or end), offset and time, or shift_by or delete"};
  if (reset.takes_all_topics && !(body["topic"].is_null() && body["partition"].is_null()))
    return Error{Code::kInvalidArgument, "all_topics cannot be used with topic or partition"};
  reset.offset = {to == "end" ? UINT64_MAX : static_cast<uint64_t>(offset.value_or(0))};
  return reset;
}

Result<std::vector<wire::TopicPartition>> partitions_in(const Body& body,
                                                        const Metadata::Topic& topic) {
  ASSIGN(const auto only, body.number("partition", 0, std::ssize(topic.partitions) - 1));
  std::vector<wire::TopicPartition> partitions;
  for (const auto& partition : topic.partitions) {
    if (!only || partition.partition == *only)
      partitions.push_back({topic.id, partition.partition});
  }
  return partitions;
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
  const std::string& partitioner = metadata.topics.front().key_partitioner;
  std::optional<std::string> placing = key;
  for (const auto& [name, data] : headers) {
    if (!key && !partitioner.empty() && name == wire::kMessageIdHeader) placing = data;
  }
  const wire::KeyPlacement placement{wire::partitioner_named(partitioner),
                                     static_cast<uint32_t>(partitions.size())};
  const int64_t place = placing ? placement.partition_of(*placing) : record.timestamp_ms;
  const auto& partition =
      partitions[static_cast<size_t>(chosen.value_or(place)) % partitions.size()];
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
  ASSIGN(const Body body, Body::parse(text, {"topic", "partition", "to", "offset", "time",
                                             "dry_run", "shift_by", "delete", "all_topics"}));
  ASSIGN(broker::OffsetReset reset, reset_in(body, group));
  Metadata metadata;
  if (reset.takes_all_topics) {
    ASSIGN(metadata, cluster.everything());
  } else {
    ASSIGN(const std::string name, topic_in(body));
    ASSIGN(metadata, cluster.topic(name));
    ASSIGN(reset.partitions, partitions_in(body, metadata.topics.front()));
  }
  std::map<TopicId, std::string> names;
  for (const Metadata::Topic& topic : metadata.topics) names[topic.id] = topic.name;
  ASSIGN(const auto moved,
         cluster.run<std::vector<broker::MovedOffset>>(
             [reset](const broker::Router& router, const broker::RouteLimits& limits) {
               return reset_offsets(router, reset, limits);
             }));
  Json offsets = Json::array();
  for (const broker::MovedOffset& one : moved)
    offsets.push_back({{"partition", one.where.partition},
                       {"previous", one.previous ? Json(one.previous->value) : Json()},
                       {"offset", one.offset ? Json(one.offset->value) : Json()},
                       {"topic", names[one.where.topic]}});
  return Json{{"group", group},
              {"topic", body["topic"]},
              {"dry_run", reset.is_dry_run},
              {"offsets", std::move(offsets)}};
}

}  // namespace strandlog::http
