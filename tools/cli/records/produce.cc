// produce: stdin to a topic.
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <thread>

#include "base/option_types.h"
#include "strandlog/queue.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/producing.h"
#include "tools/cli/frame/time_text.h"
#include "tools/cli/records/deliveries.h"
#include "tools/cli/records/guarded_append.h"
#include "tools/cli/records/input_warnings.h"
#include "tools/cli/records/line_reader.h"
#include "tools/cli/records/line_shape.h"
#include "tools/cli/records/partitioners.h"
#include "tools/cli/records/record_format.h"

namespace strandlog::tools {
namespace {

using Clock = std::chrono::steady_clock;
using client::milliseconds;

constexpr size_t kMaxLine = 64 << 20;
constexpr uint64_t kMeasuredEvery = 64;
constexpr int kInputWaitMs = 100;
constexpr milliseconds kFlushSlice{60000};
/// For what is still on its way after Ctrl-C.
constexpr milliseconds kClosePatience{500};

Result<LineShape> shape_of(const Invocation& invocation) {
  LineShape shape;
  const auto& values = invocation.values;
  shape.base.topic = invocation.positionals[0];
  if (values.has("key")) shape.base.key = values.text("key");
  if (values.has("partition"))
    shape.base.partition = static_cast<int32_t>(values.integer("partition"));
  for (const auto& header : values.list("header")) {
    const auto equals = header.find('=');
    if (equals == std::string::npos)
      return Error{Code::kInvalidArgument, "-H is \"" + header + "\", expected KEY=VALUE"};
    shape.base.headers.push_back({header.substr(0, equals), header.substr(equals + 1)});
  }
  if (values.has("separator")) {
    shape.separator = unescaped(values.text("separator"));
    if (shape.separator->empty())
      return Error{Code::kInvalidArgument,
                   "-K is empty; expected the separator between key and value"};
  }
  shape.json = values.text("format") == "jsonl";
  shape.tombstone = values.flag("tombstone");
  shape.ignores_partition = values.flag("ignore-partition");
  shape.keeps_partition = values.flag("keep-partition");
  shape.allows_keyless = values.flag("allow-keyless");
  if (shape.ignores_partition && shape.keeps_partition)
    return Error{Code::kInvalidArgument, "--ignore-partition cannot be used with --keep-partition"};
  shape.partitioner = values.text("partitioner");
  if (values.flag("text") && values.text("format") == "raw")
    return Error{Code::kInvalidArgument, "--text cannot be used with --format raw"};
  if (shape.json && (shape.separator || shape.tombstone)) {
    return Error{Code::kInvalidArgument,
                 "-K and --tombstone cannot be used with --format jsonl: each line has its own key "
                 "and value, and a null value is a tombstone"};
  }
  return shape;
}

client::ProducerConfig config_of(const OptionValues& values) {
  client::ProducerConfig config = config_for_any_record();
  const auto& acks = values.text("acks");
  config.acks = acks == "0"   ? client::Acks::kNone
                : acks == "1" ? client::Acks::kLeader
                              : client::Acks::kAll;
  CHECK(set(config, "compression.type", values.text("compression")).ok());
  config.delivery_timeout = values.duration("wait-timeout");
  config.max_block = values.duration("wait-timeout");
  return config;
}

/// Feeds one producer from one descriptor.
class Feed {
 public:
  Feed(Deliveries& deliveries, LineShape shape, std::optional<double> rate,
       std::optional<GuardedAppend> guarded)
      : deliveries_(deliveries),
        shape_(std::move(shape)),
        rate_(rate),
        guarded_(std::move(guarded)),
        begun_(Clock::now()) {}

  /// Until the input ends, Ctrl-C, or an error that the next record would meet again.
  Result<void> run(client::Producer& producer, int descriptor, const OptionValues& values,
                   uint32_t partitions) {
    producer_ = &producer;
    partitions_ = partitions;
    if (values.has("delay")) delay_ = values.duration("delay");
    if (values.has("priority")) priority_ = std::to_string(values.integer("priority"));
    TRY(values.text("format") == "raw"
            ? run_raw(descriptor)
            : run_lines(descriptor, shape_.json || values.flag("text"), values.flag("quiet")));
    if (!guarded_ || !is_read_ || refused_ > 0) return {};
    const auto ack = guarded_->send(producer);
    return ack.ok() || interrupted() ? Result<void>() : lifted(ack.error());
  }

  /// It is asked at the first line without a key.
  void set_compaction_check(std::function<bool()> check) { is_compacted_ = std::move(check); }

  const std::optional<GuardedAppend>& guarded() const { return guarded_; }
  uint64_t offered() const { return offered_; }
  uint64_t refused() const { return refused_; }
  bool is_read() const { return is_read_; }  ///< the input, to its end
  double seconds() const { return std::chrono::duration<double>(Clock::now() - begun_).count(); }

 private:
  Result<void> run_lines(int descriptor, bool is_text, bool is_quiet) {
    LineReader reader(descriptor, kMaxLine, is_text);
    InputWarnings warnings;
    for (uint64_t number = 1; !interrupted() && !deliveries_.gave_up();) {
      const auto read = reader.next(kInputWaitMs);
      if (!read.ok() && read.error().code == Code::kTooLarge)
        return Error{Code::kTooLarge, "line " + std::to_string(number) + ": " + read.error().text};
      ASSIGN(const auto next, read);
      is_read_ = next == LineReader::Next::kEnd;
      if (is_read_) return {};
      if (next == LineReader::Next::kPending) continue;
      const uint64_t line = number++;
      const std::string_view content = shape_.json ? trimmed(reader.line()) : reader.line();
      if (shape_.json && (content.empty() || content.starts_with('#'))) continue;
      auto record = shape_.record(reader.line());
      if (!record.ok())
        return Error{record.error().code,
                     "line " + std::to_string(line) + ": " + record.error().text};
      if (!record->key && requires_keys()) {
        leave_out(line, trimmed(reader.line()).empty());
        continue;
      }
      if (!record->key && shape_.needs_keys() && trimmed(reader.line()).empty()) continue;
      if (!is_quiet && !is_text) warnings.check_bytes(line, reader.line());
      if (const auto fits = shape_.check(*record, partitions_); !fits.ok())
        return Error{fits.error().code, "line " + std::to_string(line) + " " + fits.error().text};
      TRY(send(std::move(*record), line));
    }
    return {};
  }

  bool requires_keys() {
    if (is_compacted_) requires_keys_ = std::exchange(is_compacted_, nullptr)();
    return requires_keys_;
  }

  /// The broker would refuse the whole batch, with the valid lines in it.
  void leave_out(uint64_t line, bool is_blank) {
    if (is_blank) {
      if (!std::exchange(has_skipped_blank_, true))
        print_warning("line " + std::to_string(line) +
                      " is blank: a compacted topic needs keys, so blank lines are skipped");
      return;
    }
    ++offered_;
    ++refused_;
    deliveries_.fail({client::Code::kCorruptBatch, client::Retry::kNever, client::Written::kNo,
                      "line " + std::to_string(line) +
                          " has no key, which a compacted topic needs: see -K and -k"},
                     line);
  }

  /// All of the input is one record.
  Result<void> run_raw(int descriptor) {
    std::string all;
    std::string block(1 << 20, '\0');
    while (true) {
      pollfd readable{descriptor, POLLIN, 0};
      const bool ready = ::poll(&readable, 1, kInputWaitMs) > 0;
      if (interrupted()) return {};
      if (!ready) continue;
      const ssize_t count = ::read(descriptor, block.data(), block.size());
      if (count < 0 && errno != EINTR)
        return Error{Code::kIo, std::string("reading the input failed: ") + std::strerror(errno)};
      is_read_ = count == 0;
      if (is_read_) break;
      if (count > 0) all.append(block, 0, static_cast<size_t>(count));
      if (all.size() > kMaxLine)
        return Error{Code::kTooLarge, "the input is longer than " + std::to_string(kMaxLine) +
                                          " bytes, the limit for one record"};
    }
    ASSIGN(auto record, shape_.record(all));
    if (const auto fits = shape_.check(record, partitions_); !fits.ok())
      return Error{fits.error().code, "the input " + fits.error().text};
    return send(std::move(record), 0);
  }

  Result<void> send(client::Record record, uint64_t line) {
    pace();
    if (interrupted()) return {};
    // The library's own choice is murmur2, and it also follows new partitions.
    if (record.key && !record.partition && shape_.partitioner != "murmur2")
      record.partition = partition_of_key(shape_.partitioner, *record.key, partitions_);
    if (delay_)
      record.headers.push_back(
          {client::kNotBeforeHeader, std::to_string(wall_now_ms() + delay_->count())});
    if (priority_) record.headers.push_back({client::kPriorityHeader, *priority_});
    if (guarded_) {
      ++offered_;
      return guarded_->add(std::move(record));
    }
    std::optional<Deliveries::Timed> timed;
    if (offered_++ % kMeasuredEvery == 0) timed = deliveries_.timed(line);
    const auto sent = producer_->send(
        std::move(record), timed ? std::move(timed->callback) : deliveries_.untimed(line));
    if (timed) timed->restart();
    if (sent.ok()) return {};
    ++refused_;
    if (sent.error().code == client::Code::kInterrupted) return {};
    deliveries_.fail(sent.error(), line);
    // Too large concerns this record alone; anything else meets every record.
    if (sent.error().code == client::Code::kTooLarge) return {};
    return lifted(sent.error());
  }

  void pace() {
    if (!rate_) return;
    const auto due =
        begun_ + std::chrono::duration_cast<Clock::duration>(
                     std::chrono::duration<double>(static_cast<double>(offered_) / *rate_));
    while (!interrupted() && Clock::now() < due)
      std::this_thread::sleep_until(std::min(due, Clock::now() + milliseconds{kInputWaitMs}));
  }

  client::Producer* producer_ = nullptr;
  uint32_t partitions_ = 1;
  Deliveries& deliveries_;
  LineShape shape_;
  std::optional<double> rate_;
  std::optional<GuardedAppend> guarded_;
  std::optional<milliseconds> delay_;
  std::optional<std::string> priority_;
  Clock::time_point begun_;
  uint64_t offered_ = 0;
  uint64_t refused_ = 0;
  bool is_read_ = false;
  std::function<bool()> is_compacted_;
  bool requires_keys_ = false;
  bool has_skipped_blank_ = false;
};

Json summary_of(const Feed& feed, const Deliveries& deliveries,
                const client::Producer::Totals& totals) {
  const double seconds = feed.seconds();
  const auto latency = deliveries.latency_us();
  Json summary = {
      {"records", feed.offered()},
      {"acked", totals.acked},
      {"failed", totals.failed + feed.refused()},
      {"possible_duplicates", totals.possible_duplicates},
      {"duplicates", totals.duplicates},
      {"bytes", totals.bytes},
      {"seconds", seconds},
      {"records_per_s", seconds > 0 ? static_cast<double>(totals.acked) / seconds : 0.0},
      {"p50_us", latency.quantile(0.5)},
      {"p99_us", latency.quantile(0.99)}};
  if (const auto& guarded = feed.guarded()) guarded->add_outcome(summary);
  return summary;
}

void print_summary(const Invocation& invocation, const Json& summary, bool begun) {
  if (invocation.format == OutputFormat::kJson || invocation.format == OutputFormat::kJsonl) {
    std::fputs(json_line(summary).c_str(), stderr);
    return;
  }
  const auto duplicates = summary["duplicates"].get<uint64_t>();
  if (summary.contains("offset"))
    return invocation.note(std::string(duplicates > 0 ? "already stored" : "stored") +
                           " at offset " + summary["offset"].dump() + " of partition " +
                           summary["partition"].dump());
  if (!begun || summary.contains("last_offset")) return;
  std::string text = std::to_string(summary["acked"].get<uint64_t>()) + " records, " +
                     human_bytes(summary["bytes"].get<uint64_t>()) + ", " +
                     fixed(summary["seconds"].get<double>(), 2) + " s, " +
                     fixed(summary["records_per_s"].get<double>(), 0) + " rec/s, p99 ack " +
                     fixed(summary["p99_us"].get<double>() / 1000, 1) + " ms, " +
                     std::to_string(summary["failed"].get<uint64_t>()) + " failed";
  if (const auto again = summary["possible_duplicates"].get<uint64_t>(); again > 0)
    text += ", " + std::to_string(again) + " possible duplicates";
  if (duplicates > 0) text += ", " + std::to_string(duplicates) + " of them already stored";
  invocation.note(text);
}

/// Returns its number of partitions.
Result<uint32_t> require_topic(const Invocation& invocation, client::Client& client) {
  auto admin = client.admin();
  auto topic = find_topic(invocation, admin, invocation.positionals[0]);
  if (!topic.ok() && topic.error().code == Code::kNotFound && invocation.values.flag("create")) {
    client::TopicSpec spec;
    spec.name = invocation.positionals[0];
    auto created = lift(admin.create_topic(spec));
    // Somebody else may have been quicker.
    if (!created.ok() && created.error().code != Code::kConflict)
      return explained(invocation, created.error());
    topic = find_topic(invocation, admin, invocation.positionals[0]);
  }
  if (!topic.ok()) return topic.error();
  if (!invocation.values.has("partition")) return topic->partitions;
  if (invocation.values.integer("partition") < topic->partitions) return topic->partitions;
  return Error{Code::kNotFound, "topic \"" + topic->name + "\" has no partition " +
                                    invocation.values.text("partition") + ", the last is " +
                                    std::to_string(topic->partitions - 1)};
}

/// False also if the user may not see the settings. The broker refuses the records then.
bool is_compacted(client::Client& client, const std::string& topic) {
  const auto settings = client.admin().describe_settings(topic);
  return settings.ok() && std::ranges::any_of(*settings, [](const client::TopicSetting& one) {
           return one.name == "cleanup.policy" && one.value.find("compact") != std::string::npos;
         });
}

Error with_failed_lines(Error error, const std::set<uint64_t>& lines, uint64_t failed) {
  if (lines.empty()) return error;
  error.text += "\n  not acknowledged:";
  for (const uint64_t line : lines)
    error.text += (line == *lines.begin() ? " line " : ", line ") + std::to_string(line);
  if (failed > lines.size())
    error.text += " and " + std::to_string(failed - lines.size()) + " more";
  return error;
}

/// What the command leaves with, after its errors were printed.
Exit outcome(const Deliveries& deliveries, const Json& summary, const Result<void>& fed) {
  if (interrupted()) return Exit::kInterrupted;
  const auto failure = deliveries.first_failure();
  const uint64_t acked = summary["acked"].get<uint64_t>();
  const uint64_t failed = summary["failed"].get<uint64_t>();
  if (failed > 0 && failure)
    print_error(with_failed_lines(lifted(*failure), deliveries.failed_lines(), failed),
                "the first failure: ");
  const bool same = failure && !fed.ok() && failure->text == fed.error().text;
  if (!fed.ok() && !same) print_error(fed.error());
  if (acked > 0 && (failed > 0 || !fed.ok())) return Exit::kPartial;
  if (!fed.ok()) return exit_of(fed.error().code);
  if (failed == 0) return Exit::kDone;
  if (failure && failure->code == client::Code::kDenied) return Exit::kDenied;
  const bool unreachable = failure && exit_of(failure->code) == Exit::kUnreachable;
  return unreachable ? Exit::kUnreachable : Exit::kPartial;
}

/// Everything that can wait, so that whatever it waited for a summary can follow.
Result<void> produce_lines(const Invocation& invocation, client::Client& client,
                           Deliveries& deliveries, Feed& feed, client::Producer::Totals& totals) {
  ASSIGN(const uint32_t partitions, require_topic(invocation, client));
  const auto config = config_of(invocation.values);
  ASSIGN(auto producer, lift(client.producer(config)));
  if (isatty(STDIN_FILENO) != 0) invocation.note("enter one record per line; end with Ctrl-D");
  feed.set_compaction_check([&] { return is_compacted(client, invocation.positionals[0]); });
  const auto fed = feed.run(producer, STDIN_FILENO, invocation.values, partitions);
  // In slices, because Ctrl-C may come while it waits; close() itself waits whatever happens.
  while (!interrupted() && !deliveries.gave_up()) {
    const auto flushed = producer.flush(kFlushSlice);
    if (flushed.ok() || flushed.error().code != client::Code::kTimeout) break;
  }
  const auto closed = producer.close(kClosePatience);
  totals = closed.ok() ? *closed : producer.totals();
  return fed;
}

Result<Exit> produce(Invocation& invocation) {
  ASSIGN(auto shape, shape_of(invocation));
  std::optional<double> rate;
  if (invocation.values.has("rate")) {
    ASSIGN(rate, parse_rate(invocation.values.text("rate")));
  }
  ASSIGN(auto guarded, GuardedAppend::of(invocation.values));
  Deliveries deliveries;
  ASSIGN(auto client, invocation.connect());
  const OnInterrupt on_interrupt([&client] { client.interrupt(); });
  Feed feed(deliveries, std::move(shape), rate, std::move(guarded));
  client::Producer::Totals totals;
  const auto fed = produce_lines(invocation, client, deliveries, feed, totals);
  const Json summary = summary_of(feed, deliveries, totals);
  const Exit exit = outcome(deliveries, summary, fed);
  if (feed.offered() > 0 && !feed.is_read() && !interrupted()) {
    invocation.note("the rest of the input was not read");
  }
  print_summary(invocation, summary, fed.ok() || interrupted() || feed.offered() > 0);
  return exit;
}

}  // namespace

std::vector<Command> produce_commands() {
  return {
      {.path = "produce",
       .summary = "send each line of stdin to a topic as one record",
       .options =
           {{.name = "key", .flag = 'k', .help = "key of every record"},
            {.name = "separator",
             .flag = 'K',
             .unit = "SEP",
             .help = "split each line into key and value at the first SEP (\\t for a tab, "
                     "\\xNN for any byte)"},
            {.name = "header",
             .flag = 'H',
             .type = OptionType::kRepeated,
             .unit = "KEY=VALUE",
             .help = "header of every record; may be repeated"},
            {.name = "delay",
             .type = OptionType::kDuration,
             .unit = "s",
             .min = 0,
             .max = 315'360'000'000,
             .help = "queues deliver each record only this long after it is sent"},
            {.name = "priority",
             .type = OptionType::kInteger,
             .min = 0,
             .max = 3,
             .help =
                 "for queues with --priorities: 3 is the most urgent, and a job without it has 1"},
            {.name = "partition",
             .flag = 'p',
             .type = OptionType::kInteger,
             .min = 0,
             .max = 1000000,
             .help = "send to this partition instead of choosing one by key"},
            {.name = "compression",
             .flag = 'z',
             .type = OptionType::kChoice,
             .fallback = "lz4",
             .choices = {"none", "gzip", "snappy", "lz4", "zstd"},
             .help = "compression codec for batches"},
            {.name = "acks",
             .type = OptionType::kChoice,
             .fallback = "all",
             .choices = {"0", "1", "all"},
             .help = "when a record is acknowledged: 0 do not wait, 1 on the leader's disk, "
                     "all on a majority's disks"},
            {.name = "format",
             .type = OptionType::kChoice,
             .fallback = "lines",
             .choices = {"lines", "raw", "jsonl"},
             .help = "input format: lines (one record per line), raw (all input is one "
                     "record) or jsonl (one JSON object per line)"},
            {.name = "text",
             .type = OptionType::kBool,
             .help = "read lines as a text file: require UTF-8, or convert the encoding that a "
                     "byte-order mark names, and accept CRLF and CR line ends (always on for "
                     "jsonl); without it, every byte before a newline is sent"},
            {.name = "ignore-partition",
             .type = OptionType::kBool,
             .help = "with jsonl, ignore each line's \"partition\" and choose by key"},
            {.name = "keep-partition",
             .type = OptionType::kBool,
             .help = "with jsonl, obey a line's \"partition\" even if its key belongs in another"},
            {.name = "allow-keyless",
             .type = OptionType::kBool,
             .help =
                 "with -K, send a line without SEP as a value without a key, instead of failing"},
            {.name = "rate", .unit = "N/s", .help = "maximum number of records per second"},
            {.name = "wait-timeout",
             .type = OptionType::kDuration,
             .unit = "s",
             .fallback = "120s",
             .min = 1,
             .max = 600000,
             .help = "fail if a record is not acknowledged within this time"},
            {.name = "create",
             .type = OptionType::kBool,
             .help = "create the topic if it does not exist"},
            {.name = "tombstone",
             .type = OptionType::kBool,
             .help = "send an empty value as null (a tombstone)"},
            {.name = "if-offset",
             .unit = "N|none",
             .help = "store all of the input, which must have one key, only if that key's last "
                     "offset is N, or if it has no record; the topic needs key.index=true"},
            {.name = "id",
             .unit = "ID",
             .help = "message ID of the one record, or of the append with --if-offset: it is not "
                     "stored again within message.id.window.ms; the topic needs key.index=true"},
            partitioner_option()},
       .positionals = {{.name = "TOPIC", .help = "the topic to write to"}},
       .examples =
           {"strandlog produce orders --create < orders.txt",
            "printf 'k1:v1\\n' | strandlog produce orders -K : -o json",
            "echo paid | strandlog produce orders -k order-42 --if-offset 17 --id payment-7"},
       .json =
           R"(the last line of stderr: {"records","acked","failed","possible_duplicates",)"
           R"("duplicates","bytes","seconds","records_per_s","p50_us","p99_us"}; with --if-offset )"
           R"(or --id also "partition" and "offset", or "last_offset" after a failed condition)",
       .exits = asking(
           {{Exit::kNotFound, "no such topic or partition"},
            {Exit::kUnreachable,
             "no broker is reachable, or no record was acknowledged within --wait-timeout"},
            {Exit::kConflict, "the condition of --if-offset has failed, or another key has the ID"},
            {Exit::kPartial, "some records were not acknowledged"},
            {Exit::kInterrupted, "interrupted; the summary is still printed"}}),
       .handler = produce},
  };
}

}  // namespace strandlog::tools
