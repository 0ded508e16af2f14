// consume, cat, tail: records of a topic to stdout.
#include <algorithm>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/time_text.h"
#include "tools/cli/records/following.h"
#include "tools/cli/records/latest_values.h"
#include "tools/cli/records/member.h"

namespace strandlog::tools {
namespace {

using client::TopicPartition;
using Kind = client::Bound::Kind;

struct Reading {
  client::Bound from;
  std::optional<client::Bound> to;
  std::optional<uint64_t> count;
  bool skips_deleted = false;
  bool waits_for_offset = false;  ///< `to` may be an offset that a partition has not reached yet
  bool is_latest = false;         ///< only the last value of each key, when all is read
};

/// Of the broker whose copies are to be read.
Result<std::string> address_of(const Invocation& invocation, client::Admin& admin) {
  const int64_t wanted = invocation.values.integer("copy-on");
  ASSIGN(const auto cluster, lift(admin.describe_cluster()));
  for (const auto& broker : cluster.brokers) {
    if (broker.broker == wanted) return broker.address;
  }
  return Error{Code::kNotFound,
               "no broker " + std::to_string(wanted) + "; see: strandlog broker list"};
}

/// Takes out what this broker has no copy of, and says so.
Result<void> keep_copied(const Invocation& invocation, client::Admin& admin,
                         std::vector<TopicPartition>& partitions) {
  const int64_t broker = invocation.values.integer("copy-on");
  ASSIGN(const auto topic, lift(admin.describe_topic(partitions.front().topic)));
  std::string others;
  std::erase_if(partitions, [&](const TopicPartition& where) {
    const auto& replicas = topic.partitions.at(static_cast<size_t>(where.partition)).replicas;
    const bool is_there = std::any_of(replicas.begin(), replicas.end(),
                                      [&](const auto& one) { return one.broker == broker; });
    if (!is_there) others += (others.empty() ? "" : ",") + std::to_string(where.partition);
    return !is_there;
  });
  const std::string text =
      "broker " + std::to_string(broker) + " has no replica of partition " + others;
  if (partitions.empty()) return Error{Code::kNotFound, text};
  if (!others.empty()) invocation.note(text);
  return {};
}

Result<client::TopicSummary> find_topic_to_read(Invocation& invocation, client::Admin& admin) {
  auto topic = find_topic(invocation, admin, invocation.positionals[0]);
  if (topic.ok() || topic.error().code != Code::kStale || !invocation.values.has("copy-on"))
    return topic;
  return Error{
      Code::kStale,
      "the broker does not know this topic, and cannot learn it until the catalog has a majority\n"
      "  to export its copy, stop it and run: strandlog log cat DATA_DIR " +
          invocation.positionals[0]};
}

void note_short_partitions(const Invocation& invocation, const client::ReplayPlan& plan,
                           int64_t to) {
  const auto shorter =
      std::ranges::count_if(plan.ranges, [to](const auto& one) { return one.to < to; });
  if (shorter == 0) return;
  invocation.note(std::to_string(shorter) + " of " + std::to_string(plan.ranges.size()) +
                  " partitions end before --to and are read to their ends; --follow waits");
}

Result<Exit> print_range(Invocation& invocation, client::Client& client, client::ReplaySpec spec,
                         const client::TopicSummary& topic, const Reading& reading,
                         RecordView view) {
  using Beyond = client::ReplaySpec::Beyond;
  spec.from = reading.from;
  spec.skip_deleted = reading.skips_deleted;
  spec.order = client::ReplayOrder::kArrival;
  // Of one partition an offset is a place to wait for; several are rarely equally long.
  const bool waits = reading.waits_for_offset || spec.partitions.size() == 1;
  spec.beyond_end = waits ? Beyond::kWait : Beyond::kStopAtEnd;
  std::optional<LatestValues> table;
  std::optional<RangePrinter> lines;
  RangePrinter& printer = reading.is_latest ? table.emplace(invocation, std::move(view))
                                            : lines.emplace(invocation, std::move(view));
  if (!table) {
    spec.limit = reading.count;
    printer.filter(spec);
  }
  printer.use_index(topic, spec);
  auto replay = lift(client.replay(spec));
  if (!replay.ok()) return explained_range(invocation, replay.error());
  printer.tell(replay->plan());
  if (spec.to.kind == Kind::kOffset && !waits)
    note_short_partitions(invocation, replay->plan(), spec.to.value);
  const auto ran = replay->run(&printer);
  // A table of a part of the topic would show old values as the latest.
  if (table && replay->receipt().is_finished) table->print(reading.count.value_or(UINT64_MAX));
  return printer.outcome(ran, replay->receipt(), false);
}

Result<Exit> read_topic(Invocation& invocation, const Reading& reading) {
  ASSIGN(auto view, RecordView::of(invocation));
  ASSIGN(auto client, invocation.connect());
  const OnInterrupt on_interrupt([&client] { client.interrupt(); });
  auto admin = client.admin();
  ASSIGN(const auto topic, find_topic_to_read(invocation, admin));
  ASSIGN(auto partitions, chosen_partitions(invocation, topic));
  client::ConsumerConfig config;
  config.client_rack = rack_of(invocation);
  config.isolation_level = isolation_of(invocation);
  if (invocation.values.has("copy-on")) {
    ASSIGN(config.copy_at, address_of(invocation, admin));
    TRY(keep_copied(invocation, admin, partitions));
  }
  if (reading.to) {
    client::ReplaySpec spec{topic.name};
    for (const TopicPartition& where : partitions) spec.partitions.push_back(where.partition);
    spec.wait_timeout = invocation.values.duration("wait-timeout");
    spec.to = *reading.to;
    spec.consumer = config;
    return print_range(invocation, client, std::move(spec), topic, reading, std::move(view));
  }
  ASSIGN(auto consumer, lift(client.consumer(config)));
  Following following{.count = reading.count};
  ASSIGN(const Offsets starts, start_offsets(invocation, consumer, partitions, "from", reading.from,
                                             reading.skips_deleted));
  for (const auto& [where, offset] : starts) {
    if (invocation.verbose) invocation.note(name_of(where) + ": from " + std::to_string(offset));
    following.from[where] = client::Position::at(offset);
  }
  if (reading.from.kind == Kind::kRecordTime) following.times.from_ms = reading.from.value;
  following.grows = !invocation.values.has("partition") && !invocation.values.has("copy-on");
  auto result = follow_topic(invocation, client, consumer, following, std::move(view));
  if (!result.ok()) return explained(invocation, result.error());
  return result;
}

Result<Reading> common(const Invocation& invocation) {
  Reading reading;
  if (invocation.values.has("count"))
    reading.count = static_cast<uint64_t>(invocation.values.integer("count"));
  return reading;
}

/// --to, or the end as of now when it shall not follow.
Result<std::optional<client::Bound>> end_of(const Invocation& invocation, int64_t now_ms) {
  const OptionValues& values = invocation.values;
  const bool follows = values.flag("follow");
  if (!values.has("to")) {
    return follows ? std::nullopt : std::optional(client::Bound::end());
  }
  ASSIGN(const auto to, bound_of(invocation, "to", now_ms));
  if (follows && values.origin("follow") != Origin::kDefault && to.kind != Kind::kOffset)
    return Error{Code::kInvalidArgument, "--to can be used with --follow only if it is an offset"};
  return std::optional(to);
}

Result<Exit> consume(Invocation& invocation) {
  ASSIGN(auto reading, common(invocation));
  const int64_t now_ms = wall_now_ms();
  ASSIGN(reading.from, bound_of(invocation, "from", now_ms));
  reading.skips_deleted = invocation.values.flag("skip-deleted");
  if (invocation.values.flag("from-beginning") && reading.from.kind != Kind::kStart)
    return Error{Code::kInvalidArgument, "--from-beginning cannot be used with --from"};
  ASSIGN(reading.to, end_of(invocation, now_ms));
  reading.waits_for_offset =
      invocation.values.flag("follow") && invocation.values.origin("follow") != Origin::kDefault;
  if (!invocation.values.has("group")) return read_topic(invocation, reading);
  const bool follows = !reading.to;
  const bool is_reset = reading.from.kind == Kind::kStart || reading.from.kind == Kind::kEnd;
  const bool is_whole = !invocation.values.has("partition") && !invocation.values.has("copy-on") &&
                        (follows || reading.to->kind == Kind::kEnd) && is_reset;
  if (!is_whole) {
    return Error{Code::kInvalidArgument,
                 "-g cannot be used with -p, --copy-on, a --to other than end, or a --from other "
                 "than start or end: a consumer group resumes from its committed offsets\n  to "
                 "move them, see: strandlog help offsets set"};
  }
  const std::string& topic = invocation.positionals[0];
  if (!follows && topic.starts_with('^'))
    return Error{Code::kInvalidArgument,
                 "a topic pattern cannot be used with --to or --follow=false: it also matches "
                 "topics created later"};
  Membership membership{.group = invocation.values.text("group"),
                        .topic = topic,
                        .begins_at_end = reading.from.kind == Kind::kEnd,
                        .follows = follows,
                        .count = reading.count};
  const bool is_said = invocation.values.origin("wait-timeout") != Origin::kDefault;
  if (is_said) membership.patience = invocation.values.duration("wait-timeout");
  return read_as_member(invocation, membership);
}

Result<Exit> cat_topic(Invocation& invocation) {
  ASSIGN(auto reading, common(invocation));
  reading.to = client::Bound::end();
  reading.is_latest = invocation.values.flag("latest");
  return read_topic(invocation, reading);
}

Result<Exit> tail(Invocation& invocation) {
  Reading reading;
  reading.from = client::Bound::before_end(invocation.values.integer("lines"));
  if (!invocation.values.flag("follow")) reading.to = client::Bound::end();
  return read_topic(invocation, reading);
}

ExitMeanings reading_exits() {
  return asking(
      {{Exit::kNotFound, "no such topic or partition, or a position out of range"},
       {Exit::kUnreachable,
        "no broker is reachable, or no record arrived within --wait-timeout before the "
        "end was reached"},
       {Exit::kPartial, "some records cannot be read, or an open transaction holds them back"},
       {Exit::kCorruption, "some records are corrupt and cannot be read"}});
}

OptionTable with_view(OptionTable table) {
  table.push_back(
      {.name = "copy-on",
       .type = OptionType::kInteger,
       .unit = "BROKER",
       .min = 1,
       .help = "read this broker's replica even if it is not the leader, for example when a "
               "majority is lost; its last records may never have been acknowledged"});
  table.push_back(
      {.name = "rack",
       .unit = "NAME",
       .help = "read from a replica on a broker with this broker.rack, if there is one"});
  table.push_back({.name = "read-uncommitted",
                   .type = OptionType::kBool,
                   .help = "also print the records of open and aborted transactions"});
  table.push_back({.name = "wait-timeout",
                   .type = OptionType::kDuration,
                   .unit = "s",
                   .fallback = "30s",
                   .min = 1,
                   .max = 86400000,
                   .help = "when reading up to an end position, fail if no record arrives, or a "
                           "transaction stays open, for this long; with -g the default is 60s"});
  for (auto& option : view_options()) table.push_back(std::move(option));
  return table;
}

OptionTable reading_options() {
  return with_view({{.name = "partition",
                     .flag = 'p',
                     .type = OptionType::kList,
                     .help = "only these partitions, comma-separated"},
                    {.name = "count",
                     .flag = 'n',
                     .type = OptionType::kInteger,
                     .min = 0,
                     .help = "stop after this many records"}});
}

}  // namespace

std::vector<Command> consume_commands() {
  const Positional topic{.name = "TOPIC", .help = "the topic to read"};
  const std::string json =
      R"([{"topic","partition","offset","timestamp","append_time"|null,"key","value","headers":[{"key","value"}]},…],)"
      R"( one per line with jsonl; bytes that are not UTF-8 as base64 with "encoding":"base64")";
  const Option follow{
      .name = "follow",
      .type = OptionType::kBool,
      .fallback = "true",
      .help = "keep printing new records; --follow=false stops at the current end of the topic"};
  OptionTable consume_options = {
      {.name = "group",
       .flag = 'g',
       .unit = "GROUP",
       .help = "join this consumer group: resume from its committed offsets and share the "
               "partitions with its other members. -p is not allowed, and --to can only be end. "
               "--from (start or end) applies only where the group has no committed offset. A "
               "TOPIC that begins with ^ is a regular expression for topic names"},
      {.name = "from",
       .unit = "POS",
       .fallback = "start",
       .help = "where to start: start (or earliest), end (or latest), N (an offset), +N (records "
               "after the "
               "start), -N (records before the "
               "end), @TIME (append time: 2026-05-04T10:11:12Z, seconds since 1970, or @-15m), "
               "record-time:TIME (the same by the records' own timestamps, as in Kafka), "
               "group:NAME (that group's committed offset, or the start if it has none)"},
      {.name = "to",
       .unit = "POS",
       .help = "where to stop (exclusive), resolved when the command starts; without it the "
               "command keeps waiting for new records. Of several partitions, one that ends before "
               "offset N is read to its end; --follow waits for N"},
      follow,
      skip_deleted_option(),
      {.name = "from-beginning", .type = OptionType::kBool, .help = "the same as --from start"}};
  for (auto& option : reading_options()) consume_options.push_back(option);
  OptionTable cat_options = reading_options();
  cat_options.push_back({.name = "latest",
                         .type = OptionType::kBool,
                         .help =
                             "print the topic as a table: the last value of each key, without "
                             "deleted keys. It keeps all keys and their last values in memory"});
  return {
      {.path = "consume",
       .summary = "print the records of a topic, one value per line",
       .options = consume_options,
       .positionals = {topic},
       .examples = {"strandlog consume orders --from start --to end",
                    "strandlog consume orders --from -100 -p 0,2 -o jsonl",
                    "strandlog consume orders --from @-15m --to end",
                    "strandlog consume orders -g billing --follow=false",
                    "strandlog consume orders --grep 'error|warn' -f '%p/%o %k: %v\\n'"},
       .json = json,
       .exits = reading_exits(),
       .handler = consume},
      {.path = "cat",
       .summary = "print a topic from start to end",
       .options = cat_options,
       .positionals = {topic},
       .examples = {"strandlog cat orders | wc -l", "strandlog cat prices --latest"},
       .json = json,
       .exits = reading_exits(),
       .handler = cat_topic},
      {.path = "tail",
       .summary = "print the last records of each partition, then follow",
       .options = with_view({{.name = "lines",
                              .flag = 'n',
                              .type = OptionType::kInteger,
                              .fallback = "10",
                              .min = 0,
                              .help = "first print this many records of each partition"},
                             {.name = "partition",
                              .flag = 'p',
                              .type = OptionType::kList,
                              .help = "only these partitions, comma-separated"},
                             follow}),
       .positionals = {topic},
       .examples = {"strandlog tail orders", "strandlog tail orders -n 100 --follow=false"},
       .json = json,
       .exits = reading_exits(),
       .handler = tail},
  };
}

}  // namespace strandlog::tools
