// Consumer::Impl: what a consumer is made of; its parts are in consumer*.cc.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <vector>

#include "client/consumer/consumer_core.h"
#include "client/consumer/group_core.h"
#include "client/consumer/start_finder.h"
#include "client/lookup/offset_lookup.h"
#include "client/one_owner.h"
#include "client/ready_fd.h"
#include "client/runtime/runtime.h"
#include "strandlog/consumer.h"

namespace strandlog::client {

class STRANDLOG_HIDDEN Consumer::Impl : public FetchSink, public GroupSink {
 public:
  Impl(std::shared_ptr<Client::Impl> client, const ConsumerConfig& config)
      : client_(std::move(client)), config_(config) {
    runtime().run([this](Core& core, Time) {
      core_ = std::make_unique<ConsumerCore>(core.requests(), core.router(), *this, config_,
                                             client_->config.request_timeout.count());
      core.add(*core_);
      if (!config_.group_id.empty()) begin_group(core);
    });
  }
  ~Impl() override;
  Result<void> close(milliseconds timeout);

  /// For calls of the owner thread; kInvalidArgument while another one's is under way.
  template <class Call>
  std::invoke_result_t<Call> alone(Call call) {
    if (runtime().is_forked()) return forked_error();
    const OneOwner::Stay stay(owner_);
    if (!stay.is_alone()) return two_threads();
    if (is_closed_) return public_error(strandlog::Code::kClosed, "the consumer is closed");
    return call();
  }

  // ---- consumer_group.cc
  Result<void> subscribe(const std::vector<std::string>& topics, GroupListener* listener);
  std::vector<TopicPartition> assignment() const;
  Result<void> commit(const std::map<TopicPartition, int64_t>& offsets);
  Result<void> commit_async(const std::map<TopicPartition, int64_t>& offsets,
                            std::function<void(Result<void>)> done);
  std::map<TopicPartition, int64_t> positions() const;
  /// What is committed without a word of the application.
  std::map<TopicPartition, int64_t> proven_positions() const;
  void processed(const std::map<TopicPartition, int64_t>& offsets);
  Result<std::map<TopicPartition, int64_t>> committed(const std::vector<std::string>& topics);
  Result<GroupMetadata> group_metadata();
  void assigned(std::set<TopicPartition> partitions) override;
  void lost(Error why) override;
  void unheard(Error why) override;
  void gone(const std::string& topic, Error why) override;

  Result<void> assign(const std::map<TopicPartition, Position>& positions);
  Result<void> seek(const TopicPartition& where, Position position);
  Result<void> set_paused(const std::vector<TopicPartition>& partitions, bool is_paused);
  Result<std::map<TopicPartition, int64_t>> lag();
  Result<std::map<TopicPartition, ConsumerStatistics>> statistics();
  Result<Polled> poll(size_t max_records, milliseconds wait);
  Result<int64_t> position(const TopicPartition& where) const;
  Result<std::map<TopicPartition, int64_t>> resolve(
      const std::map<TopicPartition, Position>& positions);
  Result<std::map<TopicPartition, Ends>> ends(const std::vector<TopicPartition>& partitions,
                                              bool passes_transactions = false);
  void wake() {
    if (runtime().is_forked()) return;
    woken_ = true;
    ready_.raise();
    gate_.notify();
  }
  /// Its consumer ends: perhaps in its listener, in the middle of a poll().
  void let_go() {
    if (!is_polling_) return;
    listener_ = nullptr;
    wake();
  }
  int fd();
  /// See whole_batch.h.
  void give_whole_batches() { gives_batches_ = true; }
  /// Gives `use` a BoundFinder for these partitions, with this consumer's configuration.
  template <class Use>
  Result<std::map<TopicPartition, int64_t>> with_finder(
      const std::vector<TopicPartition>& partitions, Use use);

  void deliver(FetchedRun run) override {
    tell([&] { runs_.push_back(std::move(run)); });
  }
  void trouble(FetchTrouble trouble) override {
    tell([&] { troubles_.push_back(std::move(trouble)); });
  }

 private:
  static constexpr int64_t kTellEveryMs = 1'000;  ///< that somebody polls
  struct Assigned {
    int64_t position = 0;
    uint64_t generation = 0;
    bool is_paused = false;
    /// Nothing was given from there yet: it may lie outside the log.
    bool is_sought = false;
    TopicId topic = {};    ///< that the position is of; nil: of a member, before its first record
    bool is_gone = false;  ///< poll() has told so: the next seek() means its successor
  };

  /// What the coordinator has of the group.
  struct Kept {
    std::map<TopicPartition, int64_t> offsets;

    std::set<TopicPartition> unstable;  ///< an open transaction may change their offsets
  };

  Runtime& runtime() { return client_->runtime; }
  /// Changes what is under gate_ and wakes the owner thread: in poll(), or by its fd().
  template <class Change>
  void tell(Change&& change) {
    gate_.with([&] {
      change();
      ready_.set(true);
    });
    gate_.notify();
  }
  bool has_news() const {
    return woken_ || !runs_.empty() || !troubles_.empty() || to_read_ || lost_ ||
           !group_events_.empty() || !found_.starts.empty() || found_.trouble;
  }
  static constexpr int64_t kUntilSought = -1;  ///< a position
  static Error either_or();
  static Error two_threads();
  Polled read(size_t max_records, milliseconds wait);
  Polled given(Polled polled);
  void begin_group(Core& core);
  Result<void> shut_down(Time deadline, int64_t leave_ms);
  Result<void> leave_group(Time deadline, int64_t leave_ms);
  void follow_group(Polled& out);
  void let_go(const std::set<TopicPartition>& partitions);
  void give_away(const std::set<TopicPartition>& partitions);
  void find_starts(std::set<TopicPartition> partitions);
  void take_in(const std::map<TopicPartition, FoundStart>& found, Polled& out);
  Result<Kept> kept_of(const std::vector<std::string>& topics, Time deadline);
  /// The same, after waiting for open transactions. `unstable` is empty unless time is up.
  Result<Kept> stable_of(const std::vector<std::string>& topics, Time deadline);
  void tell_resets(const std::map<TopicPartition, FoundStart>& found,
                   const std::map<TopicPartition, int64_t>& starts, Polled& out);
  bool is_added(const TopicPartition& where) const;
  void say_where_it_began(const std::map<TopicPartition, int64_t>& offsets);
  void begin(const std::map<TopicPartition, int64_t>& offsets);
  /// Checks the offsets, and looks up the partitions that are not assigned.
  Result<void> prepare_commit(const std::map<TopicPartition, int64_t>& offsets);
  void post_commit(const std::map<TopicPartition, int64_t>& offsets, GroupCore::Committed done);
  void commit_now_and_then();
  std::set<TopicPartition> now_read() const;
  void want_topics(const std::map<TopicPartition, Position>& positions, int64_t age_ms);
  Result<std::map<TopicPartition, TopicId>> topics_of(
      const std::map<TopicPartition, Position>& positions, int64_t age_ms);
  bool next_run();
  void take_troubles(Polled& out);
  void tell_event(ConsumerEvent event, Polled& out);
  void release();
  void drop_outdated();
  bool is_current(const TopicPartition& where, uint64_t generation) const;

  std::shared_ptr<Client::Impl> client_;
  ConsumerConfig config_;
  Gate gate_{runtime().turns()};
  std::deque<FetchedRun> runs_;        // under gate_
  std::deque<FetchTrouble> troubles_;  // under gate_
  std::atomic<bool> woken_ = false;
  std::optional<std::set<TopicPartition>> to_read_;  // under gate_: news of the group
  std::optional<Error> lost_;                        // under gate_: the same
  std::vector<ConsumerEvent> group_events_;          // under gate_: the same
  FoundStarts found_;                                // under gate_
  uint64_t search_ = 0;                              // under gate_: the one that counts
  Result<void> final_commits_;         // under gate_: the first error that only close() can report
  bool has_failed_to_commit_ = false;  // under gate_
  ReadyFd ready_;                      // under gate_
  OneOwner owner_;
  // The rest belongs to the owner thread.
  std::map<TopicPartition, Assigned> assigned_;
  uint64_t generation_ = 0;
  std::optional<RunReader> reader_;
  GroupListener* listener_ = nullptr;
  bool is_subscribed_ = false;
  std::set<std::string> told_gone_;              ///< topics
  std::map<std::string, size_t> subscribed_to_;  ///< and how many partitions they had then
  bool is_polling_ = false;
  bool gives_batches_ = false;
  std::atomic<bool> is_closed_ = false;
  size_t last_poll_records_ = 0;  ///< the next poll reserves as many
  /// Where the last poll() began in what it gave: that may not be processed yet.
  std::map<TopicPartition, int64_t> last_given_;
  Time commits_at_, tells_at_;
  std::optional<std::set<TopicPartition>> wants_;  ///< what it is to read, until it reads that
  std::map<TopicPartition, int64_t> committed_;    ///< last, by itself
  std::unique_ptr<ConsumerCore> core_;             // of the library's thread
  std::unique_ptr<GroupCore> group_;               // of the library's thread; none without group.id
  std::unique_ptr<StartFinder> finder_;            // the same
};

}  // namespace strandlog::client
