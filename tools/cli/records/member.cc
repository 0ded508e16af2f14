// Member: a topic as one of a group of consumers reads it, to stdout.
#include "tools/cli/records/member.h"

#include <algorithm>
#include <deque>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/records/misses.h"
#include "tools/cli/records/open_transactions.h"
#include "tools/cli/records/reader_watch.h"
#include "tools/cli/records/record_format.h"
#include "tools/cli/records/record_view.h"

namespace strandlog::tools {
namespace {

using client::milliseconds;
using Clock = std::chrono::steady_clock;
using Ends = std::map<client::TopicPartition, client::Ends>;

constexpr size_t kPollRecords = 5000;
constexpr milliseconds kPollWait{200};
constexpr milliseconds kAskEvery{1000};
constexpr milliseconds kSession{10'000};  // killed, its partitions are read by others after this

bool passes(client::Code code) {
  return code == client::Code::kFenced || code == client::Code::kTimeout;
}

class Member : public client::GroupListener {
 public:
  Member(Invocation& invocation, client::Consumer& consumer, const Membership& membership,
         RecordView view)
      : invocation_(invocation),
        consumer_(consumer),
        membership_(membership),
        view_(std::move(view)) {}

  /// With ends: until the group has come there.
  Result<Exit> read(std::optional<Ends> ends) {
    if (ends) {
      TRY(transactions_.watch(consumer_, *ends, membership_.patience));
      got_on_at_ = Clock::now();
    }
    const auto result = read_on(ends);
    const auto committed = commit_read(true);
    end_records(invocation_, written_ > 0);
    if (interrupted()) return Exit::kInterrupted;
    if (!result.ok()) return result.error();
    TRY(committed);
    if (reader_.is_unread()) return reader_.unread_error();
    if (uncommitted_) return *uncommitted_;
    return view_.exit_code(misses_.worst());
  }

  void on_revoking(const std::vector<client::TopicPartition>& partitions) override {
    (void)commit_read(true).ok();  // the loop finds a closed output too
    on_lost(partitions);
  }
  void on_lost(const std::vector<client::TopicPartition>& partitions) override {
    for (Checkpoint& checkpoint : checkpoints_) {
      for (const auto& where : partitions) checkpoint.positions.erase(where);
    }
    for (const auto& where : partitions) positions_.erase(where);
  }

 private:
  struct Checkpoint {
    uint64_t written;
    Offsets positions;  ///< those that have moved since the checkpoint before
  };

  Result<void> read_on(std::optional<Ends>& ends) {
    const uint64_t most = membership_.count.value_or(UINT64_MAX);
    while (written_ < most && !interrupted()) {
      const auto room = static_cast<size_t>(std::min<uint64_t>(kPollRecords, most - written_));
      ASSIGN(const auto polled, poll(consumer_, room, kPollWait));
      TRY(take(polled));
      // Where it begins, too: else who reads on there would begin somewhere else.
      if (Offsets moved = take_moves(); !moved.empty())
        checkpoints_.push_back({written_, std::move(moved)});
      TRY(commit_read(false));
      if (invocation_.out->stopped()) return closed_output(*invocation_.out);
      if (reader_.is_unread() && !membership_.follows) return reader_.unread_error();
      const auto now = Clock::now();  // before give_up(), whose deadline is never the later one
      if (ends && polled.records.empty() && !come_to_.empty()) {
        for (const auto& [where, position] : transactions_.give_up(consumer_, come_to_))
          ends->at(where).end = position;
      }
      // The group's offsets cost the broker time for each partition.
      if (!ends || (!polled.records.empty() && now < asked_at_ + kAskEvery && is_behind(*ends)))
        continue;
      asked_at_ = now;
      if (has_come_to(*ends)) break;
      if ((checkpoints_.empty() || uncommitted_) && now - got_on_at_ > membership_.patience)
        return stalled(*ends);
    }
    return {};
  }

  Result<void> take(const client::Polled& polled) {
    for (const auto& record : polled.records) {
      ASSIGN(const auto decoded, view_.select_or_stop(invocation_, record));
      if (decoded) view_.write(invocation_, record, *decoded, written_++ == 0);
    }
    for (const auto& event : polled.events) {
      // It joins again by itself; and what matches a pattern may go.
      const bool is_of_group = event.where.topic.empty() && passes(event.error.code);
      const bool goes_on = event.kind == client::ConsumerEvent::Kind::kError &&
                           (is_of_group || membership_.topic.starts_with('^'));
      if (goes_on) {
        invocation_.note(event.error.text);
        continue;
      }
      const auto taken = misses_.take(event);
      if (taken.ok()) continue;
      if (taken.error().code != Code::kOutOfRange) return taken;
      return Error{Code::kOutOfRange,
                   taken.error().text + "\n  reset the offset: strandlog offsets set " +
                       membership_.group + " " + event.where.topic + " --to start|end|@TIME"};
    }
    return {};
  }
  /// A new assignment, a marker and an aborted record all move a position without a record.
  Offsets take_moves() {
    Offsets moved;
    for (const auto& where : consumer_.assignment()) {
      const auto position = consumer_.position(where);
      if (!position.ok() || *position < 0) continue;
      int64_t& known = positions_.try_emplace(where, -1).first->second;
      if (std::exchange(known, *position) != *position) moved.emplace(where, *position);
    }
    return moved;
  }
  /// This member has not read all of its own partitions.
  bool is_behind(const Ends& ends) const {
    return std::ranges::any_of(positions_, [&](const auto& one) {
      const auto range = ends.find(one.first);
      return range != ends.end() && one.second < range->second.end;
    });
  }
  /// Commits what the reader of the output has safely taken. A failed commit is tried again.
  Result<void> commit_read(bool waits) {
    ASSIGN(const uint64_t confirmed, reader_.confirm(written_, waits));
    while (checkpoints_.size() > 1 && checkpoints_[1].written <= confirmed) {
      checkpoints_[1].positions.merge(checkpoints_[0].positions);
      checkpoints_.pop_front();
    }
    if (checkpoints_.empty() || checkpoints_.front().written > confirmed) return {};
    const auto done = lift(consumer_.commit(checkpoints_.front().positions));
    uncommitted_.reset();
    if (done.ok()) checkpoints_.pop_front();
    if (done.ok() || interrupted()) return {};
    uncommitted_ = Error{
        done.error().code,
        "offset commit failed, so these records will be delivered again: " + done.error().text};
    invocation_.note(uncommitted_->text);
    return {};
  }
  /// Whichever of its members read there. Not known now is not yet.
  bool has_come_to(const Ends& ends) {
    const auto committed = consumer_.committed({membership_.topic});
    if (!committed.ok()) return false;
    bool is_there = true;
    for (const auto& [where, range] : ends) {
      const auto known = committed->find(where);
      const int64_t at = known == committed->end() ? range.start : known->second;
      is_there &= at >= range.end;
      int64_t& before = come_to_[where];
      if (std::min(at, range.end) == before) continue;  // what comes later is no progress
      before = std::min(at, range.end);
      got_on_at_ = Clock::now();
    }
    return is_there;
  }

  /// Some of it may be nobody's to read: its leader is gone, or another member has it and hangs.
  Error stalled(const Ends& ends) const {
    std::string text = "the consumer group has made no progress for " +
                       std::to_string(membership_.patience.count() / 1000) + " s:";
    for (const auto& [where, at] : come_to_) {
      const int64_t end = ends.at(where).end;
      if (at < end)
        text +=
            " " + name_of(where) + " is at " + std::to_string(at) + " of " + std::to_string(end);
    }
    return Error{Code::kTimeout, text + "\n  see: strandlog group describe " + membership_.group};
  }

  Invocation& invocation_;
  client::Consumer& consumer_;
  const Membership& membership_;
  RecordView view_;
  Misses misses_{invocation_};
  OpenTransactions transactions_{misses_};
  ReaderWatch reader_{*invocation_.out, membership_.patience};
  std::deque<Checkpoint> checkpoints_;  ///< not committed yet
  uint64_t written_ = 0;
  std::map<client::TopicPartition, int64_t> come_to_;  ///< by the group, as last heard
  Clock::time_point got_on_at_ = Clock::now();
  Clock::time_point asked_at_;
  Offsets positions_;                 ///< as of the last checkpoint
  std::optional<Error> uncommitted_;  ///< why the last commit failed
};

}  // namespace

Result<Exit> read_as_member(Invocation& invocation, const Membership& membership) {
  ASSIGN(auto view, RecordView::of(invocation));
  ASSIGN(auto client, invocation.connect());
  const OnInterrupt on_interrupt([&client] { client.interrupt(); });
  client::ConsumerConfig config;
  config.group_id = membership.group;
  config.client_rack = rack_of(invocation);
  config.isolation_level = isolation_of(invocation);
  config.session_timeout = kSession;
  config.enable_auto_commit = false;
  if (membership.begins_at_end) config.auto_offset_reset = client::OffsetReset::kEnd;
  ASSIGN(auto consumer, lift(client.consumer(config)));
  std::optional<Ends> ends;
  auto admin = client.admin();
  const bool is_pattern = membership.topic.starts_with('^');
  if (!membership.follows) {
    ASSIGN(const auto topic, find_topic(invocation, admin, membership.topic));
    ASSIGN(const auto partitions, chosen_partitions(invocation, topic));
    ASSIGN(ends, lift(consumer.log_ends(partitions)));
  } else if (!is_pattern) {
    TRY(find_topic(invocation, admin, membership.topic));
  }
  Member member(invocation, consumer, membership, std::move(view));
  const auto joined = lift(consumer.subscribe({membership.topic}, &member));
  if (!joined.ok()) return explained(invocation, joined.error());
  return member.read(ends);
}

}  // namespace strandlog::tools
