// Reading a topic for its eyes alone.
#include "tools/cli/records/printing.h"

#include <span>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/last_records.h"

namespace strandlog::tools {
namespace {

using client::ConsumedRecord;
using client::milliseconds;
using client::Position;
using client::TopicPartition;
using Kind = PositionText::Kind;

constexpr size_t kReadAtOnce = 5000;
constexpr milliseconds kReadWait{200};
constexpr milliseconds kLookEvery{5000};

/// A read that ends with `taken` has not missed what lies after those.
void drop_later_gaps(std::span<const ConsumedRecord> taken,
                     std::vector<client::ConsumerEvent>& events) {
  std::map<TopicPartition, int64_t> last;
  for (const ConsumedRecord& record : taken) last[record.where] = record.offset;
  std::erase_if(events, [&](const auto& event) { return is_gap_from(event, last[event.where]); });
}

}  // namespace

Result<Exit> Printing::run(const std::vector<TopicPartition>& partitions, bool grows) {
  TRY(begin(partitions));
  if (grows && !reading_.to) looks_at_ = Clock::now() + kLookEvery;
  auto read = reading_.is_latest ? read_table() : read_all();
  // A table of a part of the topic would show old values as the latest.
  if (reading_.is_latest && read.ok() && finished_)
    written_ = latest_.print(invocation_, view_, reading_.count.value_or(UINT64_MAX));
  end_records(invocation_, written_ > 0);
  invocation_.out->flush();
  if (!read.ok()) return read.error();
  if (interrupted()) return Exit::kInterrupted;
  return view_.exit_code(misses_.worst());
}

Printing::~Printing() {
  if (look_.valid()) client_.interrupt();  // nobody waits for it
}

Result<void> Printing::begin(const std::vector<TopicPartition>& partitions) {
  const bool plain = reading_.from.kind == Kind::kStart || reading_.from.kind == Kind::kEnd;
  if (plain && !reading_.to) {
    const bool at_start = reading_.from.kind == Kind::kStart;
    std::map<TopicPartition, Position> positions;
    for (const auto& where : partitions)
      positions[where] = at_start ? Position::start() : Position::end();
    return lift(consumer_.assign(positions));
  }
  const bool is_tail = reading_.counts_records;
  ASSIGN(const auto logs, lift(consumer_.log_ends(partitions)));
  auto ends = logs;
  if (is_tail) {
    ASSIGN(ends, lift(consumer_.ends(partitions)));
    if (reading_.to) warn_of_held_records(ends, logs);
  }
  ASSIGN(const auto from,
         is_tail ? find_last_records(consumer_, ends, reading_.from.count)
                 : start_offsets(invocation_, client_, consumer_, reading_.from, ends));
  std::map<TopicPartition, int64_t> to;
  if (reading_.to) {
    time_limit_ = TimeLimit::take_from(invocation_, *reading_.to);
    ASSIGN(to, offsets_inside(invocation_, client_, "--to", *reading_.to, ends, true));
    // Of one partition an offset is a place to wait for; several are rarely equally long.
    if (reading_.to->kind == Kind::kOffset && !reading_.waits_for_offset && to.size() > 1) {
      stop_at_ends(to, ends);
    }
  }
  std::map<TopicPartition, Position> positions;
  for (const auto& [where, offset] : from) {
    if (invocation_.verbose)
      invocation_.note(name_of(where) + ": from " + std::to_string(offset) +
                       (reading_.to ? " to " + std::to_string(to[where]) : ""));
    if (reading_.to && offset >= to[where]) continue;
    if (reading_.to) bounds_[where] = to[where];
    positions[where] = Position::at(offset);
  }
  if (positions.empty()) {
    finished_ = true;
    return {};
  }
  if (reading_.to && !is_tail)
    TRY(transactions_.watch(consumer_, ends, bounds_,
                            reading_.to->kind != Kind::kEnd || time_limit_.is_set()));
  return lift(consumer_.assign(positions));
}

void Printing::stop_at_ends(std::map<TopicPartition, int64_t>& to,
                            const std::map<TopicPartition, client::Ends>& ends) const {
  size_t shorter = 0;
  for (auto& [where, offset] : to) {
    shorter += ends.at(where).end < offset ? 1 : 0;
    offset = std::min(offset, ends.at(where).end);
  }
  if (shorter == 0) return;
  invocation_.note(std::to_string(shorter) + " of " + std::to_string(to.size()) +
                   " partitions end before --to and are read to their ends; --follow waits");
}

Result<void> Printing::read_all() {
  auto last_progress = Clock::now();
  milliseconds wait{0};
  while (!finished_ && !interrupted() && !invocation_.out->stopped()) {
    if (has_enough()) return {};
    look_for_partitions();
    ASSIGN(const auto polled, poll(consumer_, kReadAtOnce, wait));
    std::vector<client::ConsumerEvent> events = in_range(polled.events);
    auto unread = polled.records.begin();
    for (; unread != polled.records.end() && !has_enough(); ++unread) take(*unread);
    if (has_enough()) drop_later_gaps({polled.records.begin(), unread}, events);
    for (const auto& event : events) TRY(misses_.take(event));
    if (!polled.records.empty() || !polled.events.empty()) TRY(drop_finished());
    const auto now = Clock::now();
    if (!polled.records.empty() || has_moved()) {
      if (polled.records.empty()) TRY(drop_finished());
      last_progress = now;
      wait = milliseconds{0};
      continue;
    }
    // Nothing at hand: let the reader see what there is, then wait.
    invocation_.out->flush();
    invocation_.out->look();
    give_up_on_transactions();
    TRY(drop_finished());
    wait = kReadWait;
    if (reading_.to && !finished_ && now - last_progress > reading_.patience) return stalled();
  }
  return {};
}

void Printing::give_up_on_transactions() {
  const auto position_of = [this](const TopicPartition& where) {
    const auto position = consumer_.position(where);
    return bounds_.contains(where) && position.ok() ? *position : INT64_MAX;
  };
  for (const auto& [where, position] : transactions_.give_up(consumer_, position_of))
    bounds_[where] = cut_at_[where] = position;
}

// Compaction can remove an unread record whose successor lies after the bound. The table would lack
// that key, so the read continues to the end of the compacted prefix.
Result<void> Printing::read_table() {
  for (;;) {
    Offsets read_to = bounds_;
    TRY(read_all());
    for (const auto& [where, position] : std::exchange(cut_at_, {})) read_to[where] = position;
    if (!finished_ || read_to.empty() || invocation_.values.has("copy-on")) return {};
    const std::string& name = read_to.begin()->first.topic;
    ASSIGN(const auto topic, lift(client_.admin().describe_topic(name)));
    std::map<TopicPartition, Position> positions;
    for (const client::PartitionDescription& partition : topic.partitions) {
      const auto read = read_to.find({name, partition.partition});
      if (read == read_to.end() || partition.compacted_to <= read->second) continue;
      positions[read->first] = Position::at(read->second);
      bounds_[read->first] = partition.compacted_to;
    }
    if (positions.empty()) return {};
    finished_ = false;
    TRY(lift(consumer_.assign(positions)));
  }
}

// A consumer passes aborted records without delivering any.
bool Printing::has_moved() {
  int64_t sum = 0;
  for (const auto& [where, bound] : bounds_) {
    if (const auto position = consumer_.position(where); position.ok()) sum += *position;
  }
  return std::exchange(position_sum_, sum) != sum;
}

// Before the records are taken: one beyond a bound takes that bound away.
std::vector<client::ConsumerEvent> Printing::in_range(
    std::vector<client::ConsumerEvent> events) const {
  if (!reading_.to) return events;
  std::erase_if(events, [this](const auto& event) {
    const auto bound = bounds_.find(event.where);
    return is_gap_from(event, bound == bounds_.end() ? 0 : bound->second);
  });
  return events;
}

// Asked on another thread: a broker that is paused may take long to answer, and the others' records
// come on meanwhile.
void Printing::look_for_partitions() {
  const bool is_due = looks_at_ && Clock::now() >= *looks_at_;
  const auto assigned = is_due ? consumer_.assignment() : std::vector<TopicPartition>{};
  if (is_due && !assigned.empty() && !look_.valid()) {
    look_ = std::async(std::launch::async, [this, name = assigned.front().topic]() -> uint32_t {
      auto admin = client_.admin();
      const auto topic = find_topic(invocation_, admin, name);
      return topic.ok() ? topic->partitions : 0;
    });
  }
  if (is_due) looks_at_ = Clock::now() + kLookEvery;
  if (!look_.valid() || look_.wait_for(milliseconds{0}) != std::future_status::ready) return;
  read_new(look_.get());
}

// Of a new partition everything is new, wherever the others began. What goes wrong here is tried
// again: what is read already tells of real trouble.
void Printing::read_new(uint32_t partitions) {
  std::map<TopicPartition, Position> positions;
  for (const auto& where : consumer_.assignment()) {
    const auto position = consumer_.position(where);
    if (!position.ok()) return;
    positions[where] = Position::at(*position);
  }
  if (positions.empty() || partitions <= positions.size()) return;
  const std::string name = positions.begin()->first.topic;
  for (uint32_t partition = 0; partition < partitions; ++partition) {
    positions.try_emplace({name, static_cast<int32_t>(partition)}, Position::at(0));
  }
  (void)consumer_.assign(positions);
}

Error Printing::stalled() const {
  const auto& [where, bound] = *bounds_.begin();
  const auto position = consumer_.position(where);
  std::string text = "no record for " + std::to_string(reading_.patience.count() / 1000) +
                     " s: " + name_of(where) + " is at " +
                     (position.ok() ? std::to_string(*position) : "?") + " of " +
                     std::to_string(bound);
  if (!misses_.last_warning().empty()) text += "; last warning: " + misses_.last_warning();
  return Error{Code::kTimeout, text + "\n  see: strandlog topic describe " + where.topic};
}

void Printing::take(const ConsumedRecord& record) {
  if (reading_.to) {
    const auto bound = bounds_.find(record.where);
    if (bound == bounds_.end()) return;
    if (record.offset >= bound->second) {
      passed_bound_ = true;
      bounds_.erase(bound);
      return;
    }
  }
  if (time_limit_.excludes(record)) return;
  if (reading_.is_latest) return latest_.take(record);
  if (const auto decoded = view_.select(invocation_, record))
    view_.write(invocation_, record, *decoded, written_++ == 0);
}

// Ends partitions whose position reached the bound; once a partition sends records beyond its
// bound, only the unfinished ones stay assigned.
Result<void> Printing::drop_finished() {
  if (!reading_.to) return {};
  std::map<TopicPartition, Position> left;
  for (auto bound = bounds_.begin(); bound != bounds_.end();) {
    ASSIGN(const int64_t position, lift(consumer_.position(bound->first)));
    if (position >= bound->second) {
      bound = bounds_.erase(bound);
      continue;
    }
    left[bound->first] = Position::at(position);
    ++bound;
  }
  finished_ = bounds_.empty();
  if (finished_ || !passed_bound_) return {};
  passed_bound_ = false;
  return lift(consumer_.assign(left));
}

}  // namespace strandlog::tools
