// Producer::Impl: what a producer is made of; its parts are in producer*.cc.
#pragma once

#include "client/lookup/transaction_session.h"
#include "client/producer/accumulator.h"
#include "client/producer/producer_core.h"
#include "client/runtime/runtime.h"
#include "strandlog/producer.h"

namespace strandlog::client {

class STRANDLOG_HIDDEN Producer::Impl : public BatchSource {
 public:
  Impl(std::shared_ptr<Client::Impl> client, const ProducerConfig& config)
      : client_(std::move(client)),
        config_(config),
        accumulator_(config, static_cast<uint32_t>(runtime().random().next())) {
    start_core();
  }
  ~Impl() override;

  Result<void> send(const Record& record, Callback done, bool may_wait = true,
                    const AppendIf* condition = nullptr);
  Result<void> send_if(int64_t last_offset, std::vector<Record> records, Callback done,
                       bool may_wait);
  /// See Accumulator::append_stored(). It waits as send() does.
  Result<void> send_stored(Record& batch, std::vector<Callback>& done);
  /// Waits for the callback that it gives to `send`.
  Result<Ack> await_outcome(const std::function<Result<void>(Callback)>& send);
  Result<void> flush(milliseconds patience);
  Result<Totals> close(milliseconds patience);
  std::map<TopicPartition, ProducerStatistics> statistics();
  Totals totals() {
    if (runtime().is_forked()) return {};
    return gate_.with([this] { return accumulator_.totals(); });
  }

  // ---- producer_transactions.cc
  Result<void> init_transactions();
  Result<void> begin_transaction();
  Result<void> send_offsets(const std::map<TopicPartition, int64_t>& offsets,
                            const GroupMetadata& group);
  Result<void> commit_transaction();
  Result<void> abort_transaction() {
    return abort_transaction(runtime(), config_.max_block.count());
  }

  void collect(const MayTakeOpen& may_take, std::vector<GatheredBatch>& out) override {
    look_up_held_topics();
    gate_.with([&] { accumulator_.collect(may_take, out); });
  }
  void settle(Settled settled) override {
    gate_.with([&] {
      accumulator_.settle(std::move(settled));
      ++settles_;
    });
    gate_.notify();
  }
  void set_partitions(const std::string& topic, Partitioning partitioning,
                      std::set<uint32_t> unavailable) override {
    gate_.with([&] { accumulator_.set_partitions(topic, partitioning, std::move(unavailable)); });
  }
  void forget_topic(const std::string& topic) override {
    gate_.with([&] { accumulator_.forget_topic(topic); });
  }

 private:
  enum class Phase { kPlain, kUninitialized, kReady, kOpen, kCommitting, kMustAbort };

  /// kInvalidArgument unless the producer is in one of these phases.
  Result<void> require(const char* call, std::initializer_list<Phase> phases);
  static Error wrong_phase(const char* call, Phase phase);
  void enter(Phase phase) {
    gate_.with([&] { phase_ = phase; });
  }
  Error fail_transaction(Error why);
  Result<void> abort_transaction(Port& port, int64_t timeout_ms);
  Result<void> finish_commit(Port& port, Result<void> flushed, Time deadline);
  Result<void> close_transaction(Time deadline);
  bool has_written() { return has_offsets_ || totals().records != records_before_; }
  void start_core();
  Runtime& runtime() { return client_->runtime; }
  /// `append` runs under the lock, and is called again after a wait.
  template <class Append>
  Result<void> enqueue(const Record& record, bool may_wait, Append append);
  Result<void> learn_topic(const Record& record, Time deadline);
  Result<void> await_room(uint64_t seen, Time deadline);
  uint64_t let_all_leave();
  bool await_completion(Time deadline, bool interruptible);
  void end();
  int64_t left_ms(Time deadline) { return runtime().left_ms(deadline); }

  // ---- producer_held.cc: records that wait for their topic's metadata
  struct Held {
    Record record;
    Callback done;
    Time since;
    uint64_t number = 0;
    std::unique_ptr<const AppendIf> condition;
  };
  /// These two need the lock.
  Accumulator::Verdict hold(Time now, const Record& record, Callback& done, Error& refusal,
                            const AppendIf* condition);
  bool holds_below(uint64_t number) const;
  void look_up_held_topics();
  void release_held(const std::string& topic,
                    const std::function<std::optional<Error>(const Held&)>& why_failed);
  void fail_all_held();

  std::shared_ptr<Client::Impl> client_;
  ProducerConfig config_;
  Gate gate_{runtime().turns()};
  Accumulator accumulator_;                       // under gate_
  uint64_t settles_ = 0;                          // under gate_
  std::map<std::string, std::deque<Held>> held_;  // under gate_; by topic
  uint64_t next_held_ = 0;                        // under gate_
  bool closed_ = false;                           // under gate_
  Phase phase_ =
      config_.transactional_id.empty() ? Phase::kPlain : Phase::kUninitialized;  // under gate_
  // Of the thread that makes the transactional calls.
  TransactionSession session_{config_};
  uint64_t records_before_ = 0;
  bool has_offsets_ = false;
  std::unique_ptr<ProducerCore> core_;       // of the library's thread
  Router* router_ = nullptr;                 // of the library's thread; null without a core
  std::map<std::string, uint64_t> lookups_;  // of the library's thread; by topic
};

}  // namespace strandlog::client
