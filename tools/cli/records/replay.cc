// replay: a range of a topic once more, in the order of its time, to stdout or into a topic.
#include <algorithm>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/producing.h"
#include "tools/cli/frame/time_text.h"
#include "tools/cli/records/partitioners.h"
#include "tools/cli/records/range_printer.h"
#include "tools/cli/records/receipt.h"

namespace strandlog::tools {
namespace {

/// "10x"; "max" is 0.
Result<double> parse_speed(const std::string& text) {
  if (text == "max") return 0.0;
  char* end = nullptr;
  const double factor = std::strtod(text.c_str(), &end);
  if (std::string(end) == "x" && factor >= 0.001 && factor <= 1e6) return factor;
  return Error{Code::kInvalidArgument,
               "--speed is \"" + text + "\", expected 1x, 10x, 0.5x or max"};
}

Result<void> check_replay_options(const Invocation& invocation) {
  const OptionValues& values = invocation.values;
  for (const std::string name : {"name", "into"}) {
    if (values.has(name) && values.text(name).empty())
      return Error{Code::kInvalidArgument, "--" + name + " is empty"};
  }
  if (values.text("order") != "time" && values.text("speed") != "max")
    return Error{Code::kInvalidArgument, "--speed requires --order time"};
  const bool asks_once =
      values.flag("exactly-once") && values.origin("exactly-once") != Origin::kDefault;
  if (asks_once && !(values.has("into") && values.has("name")))
    return Error{Code::kInvalidArgument, "--exactly-once requires --into and --name"};
  if (values.has("into") && (values.has("format") || invocation.format_given) &&
      !values.flag("dry-run"))
    return Error{Code::kInvalidArgument,
                 "--into cannot be used with -f or -o: it prints no records"};
  return {};
}

/// All but the topic and the filter.
Result<void> take_replay_options(const Invocation& invocation, client::ReplaySpec& spec) {
  const OptionValues& values = invocation.values;
  TRY(check_replay_options(invocation));
  const int64_t now_ms = wall_now_ms();
  ASSIGN(spec.from, bound_of(invocation, "from", now_ms));
  ASSIGN(spec.to, bound_of(invocation, "to", now_ms));
  ASSIGN(spec.speed, parse_speed(values.text("speed")));
  if (values.has("rate")) {
    ASSIGN(spec.rate, parse_rate(values.text("rate")));
  }
  if (values.has("count")) spec.limit = static_cast<uint64_t>(values.integer("count"));
  if (values.has("into")) spec.into = values.text("into");
  if (values.has("name")) spec.name = values.text("name");
  if (values.text("order") == "partition") spec.order = client::ReplayOrder::kPartition;
  if (const std::string& name = values.text("partitioner"); name != "murmur2")
    spec.partitioner = [name](std::string_view key, uint32_t partitions) {
      return partition_of_key(name, key, partitions);
    };
  spec.skip_deleted = values.flag("skip-deleted");
  spec.mark_origin = values.flag("mark-origin");
  spec.force = values.flag("force");
  spec.retarget = values.flag("retarget");
  spec.exactly_once = values.flag("exactly-once");
  return {};
}

/// What --from says is for partitions that the name does not know yet.
void tell_resumed(const Invocation& invocation, const client::ReplayPlan& plan) {
  const std::string name = "\"" + invocation.values.text("name") + "\"";
  const auto fresh = std::ranges::count(plan.ranges, false, &client::ReplayRange::is_resumed);
  if (fresh == std::ssize(plan.ranges))
    return invocation.note("no saved position for " + name + ": starting at --from");
  if (fresh > 0) {
    invocation.note(std::to_string(fresh) + " of " + std::to_string(plan.ranges.size()) +
                    " partitions " + (fresh == 1 ? "is" : "are") + " new to " + name +
                    ": starting at --from there");
  } else if (invocation.values.origin("from") == Origin::kFlag) {
    invocation.note(name + " resumes from its saved position; --from is ignored");
  }
  if (plan.from_timestamp_ms)
    invocation.note(name + " leaves out timestamps before " + rfc3339(*plan.from_timestamp_ms) +
                    ", like its first run");
}

Result<client::Replay> plan_replay(Invocation& invocation, client::Client& client,
                                   client::ReplaySpec& spec, RangePrinter& printer) {
  auto admin = client.admin();
  ASSIGN(const auto topic, find_topic(invocation, admin, spec.topic));
  ASSIGN(const auto partitions, chosen_partitions(invocation, topic));
  for (const client::TopicPartition& where : partitions) spec.partitions.push_back(where.partition);
  if (!spec.into.empty()) TRY(find_topic(invocation, admin, spec.into));
  printer.filter(spec);
  printer.use_index(topic, spec);
  auto replay = lift(client.replay(spec));
  if (!replay.ok()) return explained_range(invocation, replay.error());
  printer.tell(replay->plan());
  if (!spec.name.empty()) tell_resumed(invocation, replay->plan());
  return replay;
}

/// It keeps `receipt` up to date.
Result<Exit> run_replay(Invocation& invocation, client::ReplaySpec& spec, Json& receipt) {
  const auto begun = std::chrono::steady_clock::now();
  const bool is_dry_run = invocation.values.flag("dry-run");
  ASSIGN(auto view, RecordView::of(invocation));
  RangePrinter printer(invocation, std::move(view));
  ASSIGN(auto client, invocation.connect());
  const OnInterrupt on_interrupt([&client] { client.interrupt(); });
  ASSIGN(auto replay, plan_replay(invocation, client, spec, printer));
  const bool has_table = is_dry_run && invocation.format == OutputFormat::kTable;
  if (has_table) invocation.out->write(plan_table(replay.plan()));
  invocation.out->flush();
  const auto ran = is_dry_run ? replay.rehearse(&printer) : replay.run(&printer);
  const client::ReplayReceipt& counts = replay.receipt();
  auto exit = printer.outcome(ran, counts, invocation.values.has("receipt"));
  receipt = receipt_json(spec, replay.plan(), counts, exit.ok() && *exit == Exit::kDone);
  const std::string summary =
      std::to_string(counts.read) + " read, " + std::to_string(counts.matched) + " matched" +
      (counts.duplicates > 0 ? ", " + counted(counts.duplicates, "duplicate") : "");
  if (is_dry_run) {
    receipt["dry_run"] = true;
    invocation.print({receipt, summary + "; dry run: nothing was written\n"});
    return exit;
  }
  const std::chrono::duration<double> seconds = std::chrono::steady_clock::now() - begun;
  invocation.note(std::to_string(counts.written) + " records of " +
                  std::to_string(replay.plan().ranges.size()) + " partitions, " +
                  fixed(seconds.count(), 1) + " s; " + summary +
                  (receipt["complete"] == true ? ", complete" : ", not complete"));
  return exit;
}

// The file says "not complete" from the start, so that a killed run leaves no older receipt behind.
Result<Exit> replay(Invocation& invocation) {
  client::ReplaySpec spec{invocation.positionals[0]};
  spec.wait_timeout = invocation.values.duration("wait-timeout");
  const Result<void> taken = take_replay_options(invocation, spec);
  client::ReplayPlan unplanned;
  unplanned.is_exactly_once = spec.exactly_once && !spec.name.empty() && !spec.into.empty();
  Json receipt = receipt_json(spec, unplanned, {}, false);
  const auto run = [&] {
    return taken.ok() ? run_replay(invocation, spec, receipt) : taken.error();
  };
  if (!invocation.values.has("receipt")) return run();
  const std::string& path = invocation.values.text("receipt");
  TRY(write_receipt(path, receipt));
  auto exit = run();
  if (!exit.ok()) receipt["error"] = exit.error().text;
  const auto written = write_receipt(path, receipt);
  if (exit.ok()) TRY(written);
  return exit;
}

}  // namespace

std::vector<Command> replay_commands() {
  OptionTable options = {
      {.name = "from",
       .unit = "POS",
       .fallback = "start",
       .help = "where to start, as for consume --from"},
      {.name = "to",
       .unit = "POS",
       .fallback = "end",
       .help = "where to stop (exclusive), resolved when the command starts"},
      {.name = "partition",
       .flag = 'p',
       .type = OptionType::kList,
       .help = "only these partitions, comma-separated"},
      {.name = "into",
       .unit = "TOPIC",
       .help = "write the records to this topic with their keys, headers and timestamps; they keep "
               "their partition number if both topics have the same partition count, and are "
               "otherwise partitioned by key"},
      partitioner_option(),
      {.name = "order",
       .type = OptionType::kChoice,
       .fallback = "time",
       .choices = {"time", "partition"},
       .help = "time merges the partitions by timestamp; partition replays one partition after "
               "another"},
      {.name = "speed",
       .fallback = "max",
       .help = "replay speed relative to the timestamps: 1x (original pace), 10x, 0.5x, or max (no "
               "waiting)"},
      {.name = "rate", .unit = "N/s", .help = "maximum number of records per second"},
      {.name = "count",
       .flag = 'n',
       .type = OptionType::kInteger,
       .min = 0,
       .help = "stop after this many records"},
      {.name = "name",
       .help = "save progress under this name and resume from it next time, ignoring --from. The "
               "name belongs to its topic, target and filters. Progress is stored as the offsets "
               "of consumer group replay.NAME, which stay until group delete"},
      {.name = "exactly-once",
       .type = OptionType::kBool,
       .fallback = "true",
       .help = "with --into and --name: write records and progress in transactions with the ID "
               "replay.NAME. With false, a kill repeats about one second of records"},
      {.name = "mark-origin",
       .type = OptionType::kBool,
       .help = "with --into: add the header strandlog-origin, with TOPIC/PARTITION/OFFSET"},
      {.name = "force",
       .type = OptionType::kBool,
       .help = "with --into: copy even into a compacted topic that has records, where the copies "
               "replace the newer values of their keys"},
      skip_deleted_option(),
      {.name = "dry-run",
       .type = OptionType::kBool,
       .help = "print the plan, then read and count the records, but write and save nothing"},
      {.name = "receipt",
       .unit = "FILE",
       .help = "write a JSON object to this file, with the counts read, matched and written, the "
               "gaps, and whether the replay is complete"},
      {.name = "wait-timeout",
       .type = OptionType::kDuration,
       .unit = "s",
       .fallback = "30s",
       .min = 1,
       .max = 86400000,
       .help = "fail if no record arrives, or a transaction stays open, for this long"},
      {.name = "retarget",
       .type = OptionType::kBool,
       .help = "with --name: resume from the saved position, although the topic, the target or the "
               "filters have changed"}};
  for (auto& option : view_options()) options.push_back(std::move(option));
  return {
      {.path = "replay",
       .summary = "replay a range of a topic in timestamp order, to stdout or into another topic",
       .options = std::move(options),
       .positionals = {{.name = "TOPIC", .help = "the topic to read"}},
       .examples = {"strandlog replay orders --from @-1h --to @-30m",
                    "strandlog replay orders --from @-1h --speed 10x --key 42",
                    "strandlog replay orders --field customer.id=42 --dry-run",
                    "strandlog replay orders --into orders-again --name copy --receipt copy.json"},
       .json = "the same as for consume; with --dry-run, the receipt",
       .exits = asking(
           {{Exit::kNotFound, "no such topic or partition, or out of range"},
            {Exit::kConflict,
             "--name was used with another topic, target or filter, or is in use; or the target is "
             "compacted"},
            {Exit::kPartial, "some records cannot be read, or an open transaction holds them back"},
            {Exit::kCorruption, "some records are corrupt and cannot be read"}}),
       .handler = replay}};
}

}  // namespace strandlog::tools
