// replay: a range of a topic once more, in the order of its time, to stdout or into a topic.
#include <algorithm>
#include <mutex>
#include <thread>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/producing.h"
#include "tools/cli/frame/time_text.h"
#include "tools/cli/records/bookmark.h"
#include "tools/cli/records/misses.h"
#include "tools/cli/records/range_reader.h"
#include "tools/cli/records/record_view.h"

namespace strandlog::tools {
namespace {

using Clock = std::chrono::steady_clock;
using client::ConsumedRecord;
using client::milliseconds;
using client::TopicPartition;

constexpr milliseconds kReplayWait{200};
constexpr milliseconds kFlushPatience{60'000};
constexpr milliseconds kLastPatience{1'000};   // after an interrupt
constexpr std::chrono::seconds kLongWait{60};  // between two records: said

/// How fast the time of the records passes.
class Pace {
 public:
  /// "10x"; "max" does not wait.
  static Result<Pace> of(const std::string& text) {
    Pace pace;
    if (text == "max") return pace;
    char* end = nullptr;
    pace.factor_ = std::strtod(text.c_str(), &end);
    const bool is_good = std::string(end) == "x" && pace.factor_ >= 0.001 && pace.factor_ <= 1e6;
    if (is_good) return pace;
    return Error{Code::kInvalidArgument,
                 "--speed is \"" + text + "\", expected 1x, 10x, 0.5x or max"};
  }
  /// When a record of that time is.
  Clock::time_point due(int64_t timestamp_ms) {
    if (factor_ == 0) return {};
    if (!begun_) {
      begun_ = Clock::now();
      first_ms_ = timestamp_ms;
    }
    const double later_ms = static_cast<double>(timestamp_ms - first_ms_) / factor_;
    return *begun_ + std::chrono::duration_cast<Clock::duration>(
                         std::chrono::duration<double, std::milli>(later_ms));
  }
  static void wait(Clock::time_point due, Out& out) {
    if (Clock::now() < due) out.flush();
    while (!interrupted() && !out.stopped() && Clock::now() < due)
      std::this_thread::sleep_until(std::min(due, Clock::now() + kReplayWait));
  }

 private:
  double factor_ = 0;
  std::optional<Clock::time_point> begun_;
  int64_t first_ms_ = 0;
};

/// Copies that another topic did not take; callbacks tell it on the library's thread.
class Refusals {
 public:
  /// `was_sent`: its leader refused it, and more may be on its way there.
  void take(const TopicPartition& from, int64_t offset, const client::Error& error, bool was_sent) {
    const std::lock_guard lock(mutex_);
    by_leader_ |= was_sent;
    if (!first_) {
      first_ = lifted(error);
      first_->text = name_of(from) + " at " + std::to_string(offset) + ": " + first_->text;
    }
    auto& least = offsets_.try_emplace(from, offset).first->second;
    least = std::min(least, offset);
  }
  Result<void> check() const {
    const std::lock_guard lock(mutex_);
    return first_ ? Result<void>(*first_) : Result<void>();
  }
  bool by_leader() const {
    const std::lock_guard lock(mutex_);
    return by_leader_;
  }
  /// The least of each partition.
  Offsets offsets() const {
    const std::lock_guard lock(mutex_);
    return offsets_;
  }

 private:
  mutable std::mutex mutex_;
  std::optional<Error> first_;
  bool by_leader_ = false;
  Offsets offsets_;
};

/// Where the records go: stdout, or another topic as they are.
class Target {
 public:
  Target(Invocation& invocation, RecordView view)
      : invocation_(invocation), view_(std::move(view)) {}

  Result<void> into(client::Client& client, const std::string& name, uint32_t partitions) {
    auto admin = client.admin();
    ASSIGN(const auto topic, find_topic(invocation_, admin, name));
    topic_ = topic.name;
    keeps_partitions_ = topic.partitions == partitions;
    client::ProducerConfig any = config_for_any_record();
    const bool is_transactional = invocation_.values.flag("exactly-once");
    if (is_transactional) any.transactional_id = replay_id(invocation_.values.text("name"));
    // With a client of its own, it can still commit after an interrupt.
    std::optional<client::Client> own;
    if (is_transactional) {
      ASSIGN(own, invocation_.connect());
    }
    ASSIGN(auto producer, lift((own ? *own : client).producer(any)));
    producer_.emplace(std::move(producer));
    if (!is_transactional) return {};
    TRY(lift(producer_->init_transactions()));
    return lift(producer_->begin_transaction());
  }
  client::Producer& producer() { return *producer_; }
  /// Nothing comes behind a record that is known to be refused: then this one was not sent.
  Result<void> give(const ConsumedRecord& record) {
    ASSIGN(const auto decoded, saves_position_ ? view_.select_or_stop(invocation_, record)
                                               : view_.select(invocation_, record));
    if (!decoded) return {};
    TRY(refusals_.check());
    ++records_;
    if (!producer_) {
      view_.write(invocation_, record, *decoded, records_ == 1);
      return {};
    }
    client::Record copy;
    copy.topic = topic_;
    if (keeps_partitions_) copy.partition = record.where.partition;
    copy.key = record.key;
    copy.value = record.value;
    copy.headers = record.headers;
    copy.timestamp_ms = record.timestamp_ms;
    auto told = [this, from = record.where, offset = record.offset](const auto& ack) {
      if (!ack.ok()) refusals_.take(from, offset, ack.error(), true);
    };
    const auto sent = producer_->send(std::move(copy), told);
    if (!sent.ok()) refusals_.take(record.where, record.offset, sent.error(), false);
    return {};  // the next one hears of it: this one is on its way, or known to be refused
  }
  /// When it returns, what was given is there.
  Result<void> settle() {
    invocation_.out->flush();
    if (!producer_) return {};
    const auto flushed = lift(producer_->flush(kFlushPatience));
    TRY(refusals_.check());
    return flushed;
  }
  /// The same for the last time, whatever ended it.
  Result<void> end() {
    if (!producer_) end_records(invocation_, records_ > 0);
    invocation_.out->flush();
    if (!producer_) return {};
    // Behind a refused record as little as possible is to be there.
    const bool waits = !refusals_.by_leader();
    if (waits) (void)producer_->flush(kFlushPatience).ok();  // an interrupt ends this, not close()
    const auto closed = lift(producer_->close(waits ? kLastPatience : milliseconds{0}));
    TRY(refusals_.check());
    return closed.ok() ? Result<void>() : closed.error();
  }
  /// Where the copies end that have arrived; complete after end().
  Offsets refused() const { return refusals_.offsets(); }
  const RecordView& view() const { return view_; }
  uint64_t records() const { return records_; }

 private:
  Invocation& invocation_;
  RecordView view_;
  const bool saves_position_ = invocation_.values.has("name");
  Refusals refusals_;
  std::string topic_;
  bool keeps_partitions_ = false;
  uint64_t records_ = 0;
  std::optional<client::Producer> producer_;
};

/// Partitions merged by the time of their records, as far as those are in order; or, by --order
/// partition, one after the other.
class Merge {
 public:
  Merge(Invocation& invocation, Target& target, Bookmark& bookmark, Misses& misses, Pace pace,
        TimeLimit time_limit)
      : invocation_(invocation),
        target_(target),
        bookmark_(bookmark),
        misses_(misses),
        pace_(pace),
        reader_(invocation, misses, time_limit) {}

  Result<void> open(client::Client& client, const Offsets& from, const Offsets& to,
                    const std::map<TopicPartition, client::Ends>& ends) {
    return reader_.open(client, from, to, ends);
  }
  Result<Exit> run() {
    Out& out = *invocation_.out;
    for (auto& [where, range] : reader_.ranges()) TRY(queue(range));
    while (!next_.empty() && !interrupted() && !out.stopped()) {
      RangeReader::Range& range = *next_.extract(next_.begin()).mapped();
      const ConsumedRecord* record = &range.records.front();
      const auto due = pace_.due(record->timestamp_ms);
      if (bookmark_.is_due(std::max(due, Clock::now()))) TRY(save());
      if (due - Clock::now() > kLongWait) tell_wait(*record, due);
      Pace::wait(due, out);
      if (interrupted() || out.stopped()) break;
      TRY(target_.give(*record));
      bookmark_.pass(record->where, record->offset + 1);
      // It may be the one at which the last replay ended: then no other may be on its way already.
      if (!range.has_begun && invocation_.values.has("name")) TRY(target_.settle());
      reader_.pop(range);
      TRY(queue(range));
    }
    return interrupted() ? Exit::kInterrupted : target_.view().exit_code(misses_.worst());
  }

 private:
  // A producer's clock may have been decades off.
  void tell_wait(const ConsumedRecord& record, Clock::time_point due) const {
    const auto left = std::chrono::duration_cast<std::chrono::seconds>(due - Clock::now());
    invocation_.note(name_of(record.where) + " at " + std::to_string(record.offset) +
                     " is next, in " + std::to_string(left.count()) + " s: its timestamp is " +
                     rfc3339(record.timestamp_ms) + "; --speed max does not wait");
  }
  Result<void> save() {
    TRY(target_.settle());
    // What is still in the pipe would be lost with its reader.
    const milliseconds timeout = invocation_.values.duration("wait-timeout");
    if (!invocation_.out->wait_until_read(timeout)) return bookmark_.postpone();
    return bookmark_.save();
  }
  Result<void> queue(RangeReader::Range& range) {
    ASSIGN(const ConsumedRecord* record, reader_.head(range));
    if (record == nullptr) {
      // Markers and aborted records can follow the last record.
      if (!interrupted()) bookmark_.pass(range.where, range.end);
      return {};
    }
    next_.emplace(by_time_ ? record->timestamp_ms : record->where.partition, &range);
    return {};
  }

  Invocation& invocation_;
  Target& target_;
  Bookmark& bookmark_;
  Misses& misses_;
  Pace pace_;
  const bool by_time_ = invocation_.values.text("order") == "time";
  RangeReader reader_;
  std::multimap<int64_t, RangeReader::Range*> next_;  ///< in the order of their turns
};

/// What --from says is for partitions that the name does not know yet.
void tell_fresh(const Invocation& invocation, size_t fresh, size_t all) {
  const std::string name = "\"" + invocation.values.text("name") + "\"";
  if (fresh == all) {
    invocation.note("no saved position for " + name + ": starting at --from");
  } else if (fresh > 0) {
    invocation.note(std::to_string(fresh) + " of " + std::to_string(all) + " partitions " +
                    (fresh == 1 ? "is" : "are") + " new to " + name + ": starting at --from there");
  } else if (invocation.values.origin("from") == Origin::kFlag) {
    invocation.note(name + " resumes from its saved position; --from is ignored");
  }
}

/// For a named replay, which has stopped at the first later timestamp in each partition.
void warn_of_earlier_timestamps(const Invocation& invocation, client::Client& client,
                                client::Consumer& consumer, const Offsets& stops,
                                int64_t before_ms) {
  const auto warn = [&]() -> Result<void> {
    ASSIGN(const auto ends, lift(consumer.ends(partitions_in(stops))));
    Offsets to;
    for (const auto& [where, range] : ends) to[where] = range.end;
    Misses misses(invocation);
    RangeReader rest(invocation, misses, TimeLimit(before_ms));
    TRY(rest.open(client, stops, to, ends));
    for (auto& [where, range] : rest.ranges()) {
      ASSIGN(const ConsumedRecord* record, rest.head(range));
      if (record == nullptr) continue;
      print_warning(name_of(where) + " has stopped at offset " + std::to_string(stops.at(where)) +
                    ", whose timestamp is not before --to; the earlier record at offset " +
                    std::to_string(record->offset) + " waits for a run with a later --to");
      break;
    }
    return {};
  };
  if (const auto looked = warn(); !looked.ok())
    print_warning("earlier timestamps may follow the saved position: " + looked.error().text);
}

Result<Exit> replay(Invocation& invocation) {
  const OptionValues& values = invocation.values;
  const int64_t now_ms = wall_now_ms();
  ASSIGN(const auto begin, parse_position(values.text("from"), now_ms));
  ASSIGN(auto end, parse_position(values.text("to"), now_ms));
  ASSIGN(const auto pace, Pace::of(values.text("speed")));
  if (values.text("order") != "time" && values.text("speed") != "max") {
    return Error{Code::kInvalidArgument, "--speed requires --order time"};
  }
  if (values.has("into") && values.flag("decode"))
    return Error{Code::kInvalidArgument,
                 "--into cannot be used with --decode: it copies records unchanged"};
  const bool is_exactly_once = values.flag("exactly-once");
  if (is_exactly_once && !(values.has("into") && values.has("name"))) {
    return Error{Code::kInvalidArgument, "--exactly-once requires --into and --name"};
  }
  ASSIGN(auto view, RecordView::of(invocation));
  ASSIGN(auto client, invocation.connect());
  const OnInterrupt on_interrupt([&client] { client.interrupt(); });
  auto admin = client.admin();
  ASSIGN(const auto topic, find_topic(invocation, admin, invocation.positionals[0]));
  ASSIGN(const auto partitions, chosen_partitions(invocation, topic));
  ASSIGN(auto consumer, lift(client.consumer({})));
  ASSIGN(const auto ends, lift(consumer.log_ends(partitions)));
  // A saved position must not pass a record that a later run needs.
  const TimeLimit time_limit =
      values.has("name") ? TimeLimit() : TimeLimit::take_from(invocation, end);
  ASSIGN(const auto to, offsets_inside(invocation, client, "--to", end, ends));
  Target target(invocation, std::move(view));
  if (values.has("into") && (values.has("format") || invocation.format_given)) {
    return Error{Code::kInvalidArgument,
                 "--into cannot be used with -f or -o: it prints no records"};
  }
  Bookmark bookmark;
  if (values.has("name")) TRY(bookmark.open(invocation, values.text("name"), partitions));
  if (values.has("into")) TRY(target.into(client, values.text("into"), topic.partitions));
  if (is_exactly_once) bookmark.save_with(target.producer());
  Misses misses(invocation);
  ASSIGN(auto from, bookmark.remembered(ends, misses));
  auto fresh = ends;
  std::erase_if(fresh, [&](const auto& one) { return from.contains(one.first); });
  if (values.has("name")) tell_fresh(invocation, fresh.size(), ends.size());
  if (!fresh.empty()) {
    ASSIGN(auto begun, start_offsets(invocation, client, consumer, begin, fresh));
    from.merge(begun);
  }
  TRY(bookmark.begin(from));
  const auto begun = Clock::now();
  Merge merge(invocation, target, bookmark, misses, pace, time_limit);
  TRY(merge.open(client, from, to, ends));
  const auto result = merge.run();
  // The last transaction commits before the producer closes. After an error it is aborted.
  Result<void> saved = is_exactly_once && result.ok() ? target.settle() : Result<void>();
  if (is_exactly_once && result.ok() && saved.ok()) saved = bookmark.save();
  const auto ended = target.end();
  const milliseconds timeout = values.duration("wait-timeout");
  const bool is_seen = !values.has("name") || invocation.out->wait_until_read(timeout);
  if (is_seen && !is_exactly_once) saved = bookmark.save(target.refused());
  if (!is_seen && !invocation.out->stopped()) saved = unread_output(timeout);
  if (result.ok() && values.has("name") && end.is_record_time && !interrupted())
    warn_of_earlier_timestamps(invocation, client, consumer, to, end.count);
  const std::chrono::duration<double> seconds = Clock::now() - begun;
  invocation.note(std::to_string(target.records()) + " records of " + std::to_string(from.size()) +
                  " partitions, " + fixed(seconds.count(), 1) + " s");
  if (!result.ok()) return result;
  if (interrupted()) return Exit::kInterrupted;
  if (!ended.ok()) return ended.error();
  if (!saved.ok()) return saved.error();
  return result;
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
      {.name = "name",
       .help = "save progress under this name and resume from it next time, ignoring --from. Run "
               "only one replay per name at a time. After a kill, about one second of records is "
               "repeated. Progress is stored as the offsets of consumer group replay.NAME, which "
               "expire after offsets.retention (7 days) without a run"},
      {.name = "exactly-once",
       .type = OptionType::kBool,
       .help = "with --into and --name: write records and progress in transactions, so that no "
               "record is repeated after a kill. The transactional ID is replay.NAME"},
      {.name = "wait-timeout",
       .type = OptionType::kDuration,
       .unit = "s",
       .fallback = "30s",
       .min = 1,
       .max = 86400000,
       .help = "fail if no record arrives for this long"},
      {.name = "retarget",
       .type = OptionType::kBool,
       .help = "with --name: resume from the saved position, although the last run wrote somewhere "
               "else"}};
  for (auto& option : view_options()) options.push_back(std::move(option));
  return {
      {.path = "replay",
       .summary = "replay a range of a topic in timestamp order, to stdout or into another topic",
       .options = std::move(options),
       .positionals = {{.name = "TOPIC", .help = "the topic to read"}},
       .examples = {"strandlog replay orders --from @-1h --to @-30m",
                    "strandlog replay orders --from @-1h --speed 10x --key 42",
                    "strandlog replay orders --into orders-again --name copy"},
       .json = "the same as for consume",
       .exits = asking(
           {{Exit::kNotFound, "no such topic or partition, or out of range"},
            {Exit::kConflict, "--name was used with another target, or is in use"},
            {Exit::kPartial, "some records cannot be read, or an open transaction holds them back"},
            {Exit::kCorruption, "some records are corrupt and cannot be read"}}),
       .handler = replay}};
}

}  // namespace strandlog::tools
