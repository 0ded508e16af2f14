// Questions several commands ask a cluster, with errors that name the next step.
#include "tools/cli/frame/ask.h"

#include <algorithm>

#include "base/decimal.h"
#include "base/option_types.h"
#include "base/printable.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {
const std::string kWhatExists = "\n  to see what exists: strandlog ";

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
  if (invocation.values.has("partition") && invocation.values.list("partition").empty())
    return Error{Code::kInvalidArgument, "-p is empty; expected comma-separated partition numbers"};
  return numbered_partitions(topic, invocation.values.list("partition"));
}

Result<std::vector<client::TopicPartition>> numbered_partitions(
    const client::TopicSummary& topic, const std::vector<std::string>& numbers) {
  std::vector<client::TopicPartition> chosen;
  for (const auto& text : numbers) {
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
  for (uint32_t i = 0; i < topic.partitions; ++i)
    chosen.push_back({topic.name, static_cast<int32_t>(i)});
  return chosen;
}

Result<std::map<client::TopicPartition, client::Ends>> log_ends(
    client::Client& client, const std::vector<client::TopicPartition>& partitions) {
  ASSIGN(auto consumer, lift(client.consumer({})));
  return lift(consumer.log_ends(partitions));
}

Result<client::Bound> bound_of(const Invocation& invocation, const std::string& option,
                               int64_t now_ms) {
  ASSIGN(auto bound, parse_position(invocation.values.text(option), now_ms));
  if (bound.is_time()) invocation.note("--" + option + " resolves to " + rfc3339(bound.value));
  return bound;
}

Option skip_deleted_option() {
  return {.name = "skip-deleted",
          .type = OptionType::kBool,
          .help =
              "if records after the position were deleted, begin at the first kept record "
              "instead of failing; a replay's name then also passes lost and corrupt records"};
}

Result<Offsets> start_offsets(const Invocation& invocation, client::Consumer& consumer,
                              const std::vector<client::TopicPartition>& partitions,
                              const std::string& option, const client::Bound& bound,
                              bool skips_deleted) {
  auto offsets = lift(consumer.find_start(partitions, bound, skips_deleted));
  if (offsets.ok()) return offsets;
  Error error = offsets.error();
  if (error.code == Code::kOutOfRange) error.text = "--" + option + ": " + error.text;
  return explained_range(invocation, std::move(error));
}

std::string with_flags(std::string text) {
  for (std::string name : {"from", "to", "into", "speed", "force", "retarget", "skip_deleted",
                           "mark_origin", "exactly_once"}) {
    const std::string phrase = "the " + name + " option";
    std::ranges::replace(name, '_', '-');
    if (const size_t at = text.find(phrase); at != std::string::npos)
      text.replace(at, phrase.size(), "--" + name);
  }
  return text;
}

Error explained_range(const Invocation& invocation, Error error) {
  error.text = with_flags(std::move(error.text));
  if (error.code == Code::kOutOfRange && error.text.find(": offset ") != std::string::npos)
    error.text +=
        "\n  select partitions with -p N,…, or use a relative position: +N (after the start), -N "
        "(before the end)";
  const bool is_of_group = error.text.find("group \"") != std::string::npos;
  return explained(invocation, error, is_of_group ? "group list" : "topic list");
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
