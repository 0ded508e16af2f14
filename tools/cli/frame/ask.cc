// Questions several commands ask a cluster, with errors that name the next step.
#include "tools/cli/frame/ask.h"

#include <algorithm>

#include "base/decimal.h"
#include "base/entry.h"
#include "base/option_types.h"
#include "base/printable.h"
#include "tools/cli/frame/last_records.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {
constexpr size_t kMostInOneMessage = 5;  // partitions in one message
const std::string kWhatExists = "\n  to see what exists: strandlog ";

using Ends = std::map<client::TopicPartition, client::Ends>;

Result<client::Consumer> uncommitted_reader(client::Client& client) {
  client::ConsumerConfig config;
  config.isolation_level = client::IsolationLevel::kReadUncommitted;
  return lift(client.consumer(config));
}

Result<Offsets> offsets_of_group(const Invocation& invocation, client::Client& client,
                                 const std::string& name, const Ends& ends) {
  const auto group = lift(client.admin().describe_group(name));
  if (!group.ok()) return explained(invocation, group.error(), "group list");
  Offsets offsets;
  for (const auto& [where, range] : ends) {
    const auto committed = group->offsets.find(where);
    offsets[where] = committed == group->offsets.end() ? range.start : committed->second;
  }
  return offsets;
}

Result<Offsets> offsets_at(client::Client& client, const PositionText& time, const Ends& ends) {
  const auto position = time.is_record_time ? client::Position::at_record_time(time.count)
                                            : client::Position::at_time(time.count);
  std::map<client::TopicPartition, client::Position> times;
  for (const auto& [where, range] : ends) times[where] = position;
  ASSIGN(auto consumer, uncommitted_reader(client));
  ASSIGN(auto offsets, lift(consumer.offsets(times)));
  for (auto& [where, offset] : offsets) offset = std::min(offset, ends.at(where).end);
  return offsets;
}

// The offsets of a gap never had records. If they counted, `trim --before -N` would keep too few.
Result<Offsets> offsets_before_end(client::Client& client, const PositionText& position,
                                   const Ends& ends) {
  Offsets offsets, doubtful;
  for (const auto& [where, range] : ends) {
    const int64_t offset = offsets[where] = position.resolve(range);
    const bool has_room_for_gap = std::cmp_greater(range.end, kLossMarkerOffsets);
    if (has_room_for_gap && offset > range.start && offset < range.end) doubtful[where] = offset;
  }
  if (doubtful.empty()) return offsets;
  ASSIGN(auto consumer, uncommitted_reader(client));
  ASSIGN(const auto in_gaps, find_offsets_in_gaps(consumer, doubtful));
  Ends searched;
  for (const client::TopicPartition& where : in_gaps) searched[where] = ends.at(where);
  ASSIGN(Offsets found, find_last_records(consumer, searched, position.count));
  found.merge(offsets);
  return found;
}

/// Advice to start a broker fits only when none has responded.
const char* retry_hint(Code code) {
  if (code == Code::kBlank) return "\n  see: strandlog explain blank";
  if (code == Code::kBusy) return "\n  a limit was reached; see: strandlog explain busy";
  if (code != Code::kUnreachable && code != Code::kTimeout)
    return "\n  check the cluster: strandlog health      wait longer: --timeout 30s";
  return "\n  check local brokers: strandlog dev status      start them: strandlog dev up -n 3\n  "
         "use other brokers: -s HOST:PORT,…      wait longer: --timeout 30s";
}

}  // namespace

Error explained(const Invocation& invocation, const Error& error, const std::string& list) {
  std::string text = error.text;
  switch (exit_of(error.code)) {
    case Exit::kUnreachable:
      text += "\n  servers tried: " + invocation.servers_text();
      text += retry_hint(error.code);
      break;
    case Exit::kNotFound:
      if (error.code == Code::kNotFound && text.find(kWhatExists) == std::string::npos)
        text += kWhatExists + list;
      break;
    case Exit::kDone:
    case Exit::kFailed:
    case Exit::kUsage:
    case Exit::kDenied:
    case Exit::kConflict:
    case Exit::kPartial:
    case Exit::kCorruption:
    case Exit::kUnavailable:
    case Exit::kDegraded:
    case Exit::kInterrupted:
      break;
  }
  return Error{error.code, std::move(text)};
}

Result<client::TopicSummary> find_topic(const Invocation& invocation, client::Admin& admin,
                                        const std::string& topic) {
  auto found = lift(admin.find_topic(topic));
  if (found.ok()) return std::move(*found);
  if (found.error().code != Code::kNotFound) return explained(invocation, found.error());
  std::vector<std::string> names;
  if (auto topics = admin.list_topics(); topics.ok()) {
    for (const auto& summary : *topics) names.push_back(summary.name);
  }
  std::string text = "topic \"" + printable(topic) + "\" does not exist (asked " +
                     invocation.servers_text() + ")" + did_you_mean(topic, names);
  text += "\n  create it: strandlog topic create " + printable(topic) +
          "      list topics: strandlog topic list";
  return Error{Code::kNotFound, std::move(text)};
}

Result<void> require_all_topics(const client::ClusterDescription& cluster) {
  if (!cluster.may_hide_topics) return {};
  return Error{
      Code::kDenied,
      "this command must see all topics, and this user has no describe permission on topic \"*\""};
}

Result<std::vector<client::TopicPartition>> chosen_partitions(const Invocation& invocation,
                                                              const client::TopicSummary& topic) {
  std::vector<client::TopicPartition> chosen;
  for (const auto& text : invocation.values.list("partition")) {
    const int32_t number = parse_decimal<int32_t>(text).value_or(-1);
    if (number < 0)
      return Error{Code::kInvalidArgument,
                   "-p is \"" + text + "\", expected comma-separated partition numbers"};
    if (static_cast<uint32_t>(number) >= topic.partitions) {
      return Error{Code::kNotFound, "topic \"" + topic.name + "\" has no partition " + text +
                                        ", the last is " + std::to_string(topic.partitions - 1)};
    }
    chosen.push_back({topic.name, number});
  }
  if (!chosen.empty()) return chosen;
  if (invocation.values.has("partition"))
    return Error{Code::kInvalidArgument, "-p is empty; expected comma-separated partition numbers"};
  for (uint32_t i = 0; i < topic.partitions; ++i)
    chosen.push_back({topic.name, static_cast<int32_t>(i)});
  return chosen;
}

Result<std::map<client::TopicPartition, client::Ends>> log_ends(
    client::Client& client, const std::vector<client::TopicPartition>& partitions) {
  ASSIGN(auto consumer, lift(client.consumer({})));
  return lift(consumer.log_ends(partitions));
}

Result<Offsets> offsets_of(const Invocation& invocation, client::Client& client,
                           const std::string& option, const PositionText& position,
                           const std::map<client::TopicPartition, client::Ends>& ends) {
  if (position.kind == PositionText::Kind::kGroup)
    return offsets_of_group(invocation, client, position.group, ends);
  if (position.kind == PositionText::Kind::kTime) {
    invocation.note(option + " resolves to " + rfc3339(position.count));
    return offsets_at(client, position, ends);
  }
  if (position.kind == PositionText::Kind::kBeforeEnd)
    return offsets_before_end(client, position, ends);
  Offsets offsets;
  for (const auto& [where, range] : ends) offsets[where] = position.resolve(range);
  return offsets;
}

Result<Offsets> offsets_inside(const Invocation& invocation, client::Client& client,
                               const std::string& option, const PositionText& position,
                               const std::map<client::TopicPartition, client::Ends>& ends,
                               bool may_be_ahead) {
  using Kind = PositionText::Kind;
  ASSIGN(const auto offsets, offsets_of(invocation, client, option, position, ends));
  if (position.kind == Kind::kTime || position.kind == Kind::kGroup) return offsets;
  std::string outside;
  size_t count = 0;
  for (const auto& [where, range] : ends) {
    const bool is_ahead = offsets.at(where) > range.end && !may_be_ahead;
    if (!is_ahead && offsets.at(where) >= range.start) continue;
    if (++count > kMostInOneMessage) continue;
    outside += (outside.empty() ? "" : ", ") + name_of(where) + " has " +
               std::to_string(range.start) + " to " + std::to_string(range.end);
  }
  if (outside.empty()) return offsets;
  if (count > kMostInOneMessage)
    outside += " and " + std::to_string(count - kMostInOneMessage) + " more";
  return Error{Code::kOutOfRange, option + ": offset " + std::to_string(position.count) +
                                      " is out of range: " + outside +
                                      "\n  select partitions with -p N,…, or use a relative "
                                      "position: +N (after the start), -N (before the end)"};
}

std::string name_of(const client::TopicPartition& where) {
  if (where.partition < 0) return where.topic;  // all of it
  return where.topic + "/" + std::to_string(where.partition);
}

Result<client::Polled> poll(client::Consumer& consumer, size_t max_records,
                            client::milliseconds wait) {
  auto polled = consumer.poll(max_records, wait);
  if (!polled.ok() && polled.error().code == client::Code::kInterrupted) return client::Polled{};
  return lift(std::move(polled));
}

}  // namespace strandlog::tools
