// The states of a transactional ID under repeated, late and foreign requests.
#include "broker/coordinator/transaction_rules.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

class TransactionRules : public testing::Test {
 protected:
  using Action = wire::TransactionRequest::Action;
  using Phase = wire::TransactionPhase;

  TransactionRules() { init(); }

  /// Writes the markers while the request waits, as the coordinator does.
  std::optional<Code> decide(const wire::TransactionRequest& request) {
    const TransactionContext context{now_ms_, 1, [this] { return Result<int64_t>(++producers_); }};
    TransactionDecision decision = decide_transaction(state_, request, context);
    while (decision.must_wait)
      decision = decide_transaction(completed(decision.next, now_ms_), request, context);
    state_ = decision.next;
    return decision.error ? std::optional(decision.error->code) : std::nullopt;
  }
  void init() { CHECK(!decide({.action = Action::kInit})); }
  /// From the current producer.
  wire::TransactionRequest request(Action action, uint64_t number = 0, uint32_t partition = 0) {
    return {action, "id", state_.producer, state_.epoch, number, 0, {{TopicId{{1}}, partition}}};
  }

  int64_t now_ms_ = 5;
  int64_t producers_ = 0;
  wire::TransactionState state_;
};

TEST_F(TransactionRules, ANewProducerAbortsAndFencesTheOldOne) {
  ASSERT_FALSE(decide(request(Action::kAdd)));
  const auto late = {request(Action::kAdd), request(Action::kVerify), request(Action::kCommit),
                     request(Action::kInit)};
  init();
  EXPECT_EQ(state_.phase, Phase::kEmpty);
  for (const auto& one : late) EXPECT_EQ(decide(one), Code::kFenced);
}

TEST_F(TransactionRules, ARetiredProducerIsFencedAndItsSuccessorGetsANewId) {
  for (const bool is_open : {false, true}) {
    const auto previous = request(Action::kInit);
    ASSERT_FALSE(decide(previous));
    if (is_open) {
      ASSERT_FALSE(decide(request(Action::kAdd)));
    }
    auto end_of_epoch = request(Action::kAbort);
    end_of_epoch.raises_epoch = true;
    const auto old = {previous,
                      request(Action::kInit),
                      request(Action::kAdd),
                      request(Action::kVerify),
                      request(Action::kCommit),
                      end_of_epoch};
    state_.retire_producer();
    for (const auto& one : old) EXPECT_EQ(decide(one), Code::kFenced);
    init();
    EXPECT_GT(state_.producer, previous.producer);
    EXPECT_EQ(state_.epoch, 0);
    for (const auto& one : old) EXPECT_EQ(decide(one), Code::kFenced);
  }
}

TEST_F(TransactionRules, RetiringAProducerKeepsItsCommit) {
  ASSERT_FALSE(decide(request(Action::kAdd)));
  ASSERT_FALSE(decide(request(Action::kCommit)));
  state_.retire_producer();
  EXPECT_EQ(decide(request(Action::kTerminate)), Code::kConflict);
  EXPECT_EQ(completed(state_, now_ms_).phase, Phase::kCompleteCommit);
}

TEST_F(TransactionRules, ADecisionCanBeRepeatedButNotReversed) {
  ASSERT_FALSE(decide(request(Action::kAdd)));
  for (int i = 0; i < 2; ++i) {
    EXPECT_FALSE(decide(request(Action::kCommit)));
    EXPECT_EQ(decide(request(Action::kAbort)), Code::kConflict);
    EXPECT_EQ(decide(request(Action::kTerminate)), Code::kConflict);
  }
  EXPECT_EQ(state_.phase, Phase::kPrepareCommit);
}

TEST_F(TransactionRules, OnlyAPartitionOfTheOpenTransactionIsVerified) {
  EXPECT_EQ(decide(request(Action::kVerify)), Code::kConflict);
  ASSERT_FALSE(decide(request(Action::kAdd)));
  EXPECT_FALSE(decide(request(Action::kVerify)));
  EXPECT_EQ(decide(request(Action::kVerify, 0, 1)), Code::kConflict);
  ASSERT_FALSE(decide(request(Action::kCommit)));
  EXPECT_EQ(decide(request(Action::kVerify)), Code::kConflict);
}

TEST_F(TransactionRules, ALateNumberedRequestDoesNotAffectTheNextTransaction) {
  ASSERT_FALSE(decide(request(Action::kAdd, 1)));
  const uint64_t serial = state_.serial;
  ASSERT_FALSE(decide(request(Action::kCommit, 1)));
  EXPECT_EQ(decide(request(Action::kAdd, 1)), Code::kConflict);
  ASSERT_FALSE(decide(request(Action::kAdd, 2)));
  EXPECT_GT(state_.serial, serial);
  EXPECT_EQ(decide(request(Action::kCommit, 1)), Code::kConflict);
  EXPECT_EQ(state_.phase, Phase::kOngoing);
}

TEST_F(TransactionRules, AProducerContinuesAfterATimeoutWithANewEpoch) {
  ASSERT_FALSE(decide(request(Action::kAdd)));
  const auto commit = request(Action::kCommit), again = request(Action::kInit);
  state_ = aborted_by_force(state_, 6);
  EXPECT_EQ(decide(commit), Code::kFenced);
  ASSERT_FALSE(decide(again));
  const int16_t epoch = state_.epoch;
  EXPECT_GT(epoch, commit.epoch);
  ASSERT_FALSE(decide(again));
  EXPECT_EQ(state_.epoch, epoch);
}

TEST_F(TransactionRules, ExhaustedEpochsGiveANewProducerId) {
  for (int i = 0; i < 20'000; ++i) {
    ASSERT_FALSE(decide(request(Action::kAdd)));
    init();
    ASSERT_GE(state_.epoch, 0);
  }
  EXPECT_EQ(state_.producer, 2);
}

TEST_F(TransactionRules, TooManyPartitionsChangeNothing) {
  auto add = request(Action::kAdd);
  for (uint32_t i = 1; i <= kMaxTransactionPartitions; ++i)
    add.partitions.push_back({TopicId{{1}}, i});
  EXPECT_EQ(decide(add), Code::kTooLarge);
  EXPECT_EQ(state_.phase, Phase::kEmpty);
}

class TransactionEpochs : public TransactionRules {
 protected:
  wire::TransactionRequest end(Action action) {
    wire::TransactionRequest ending = request(action);
    ending.raises_epoch = true;
    return ending;
  }
};

TEST_F(TransactionEpochs, ALateRequestCannotTouchTheNextTransaction) {
  ASSERT_FALSE(decide(request(Action::kAdd)));
  const auto late = {end(Action::kCommit), end(Action::kAbort), request(Action::kAdd, 0, 1)};
  ASSERT_FALSE(decide(end(Action::kCommit)));
  ASSERT_FALSE(decide(request(Action::kAdd)));
  const wire::TransactionState open = state_;
  for (const auto& one : late) EXPECT_EQ(decide(one), Code::kFenced);
  EXPECT_EQ(state_, open);
}

TEST_F(TransactionEpochs, ARetryGetsTheSameEpochAndCannotReverse) {
  ASSERT_FALSE(decide(request(Action::kAdd)));
  const auto commit = end(Action::kCommit), abort = end(Action::kAbort);
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(decide(commit));
    EXPECT_EQ(state_.epoch, commit.epoch + 1);
    EXPECT_EQ(decide(abort), Code::kFenced);
    if (i == 1) state_ = completed(state_, 5);
  }
}

TEST_F(TransactionEpochs, AnAbortWithoutATransactionFencesItsLateBatch) {
  const auto late = request(Action::kAdd);
  EXPECT_EQ(decide(end(Action::kCommit)), Code::kBusy);
  EXPECT_FALSE(decide(end(Action::kAbort)));
  EXPECT_EQ(decide(late), Code::kFenced);
}

TEST_F(TransactionEpochs, ACommitThatOvertakesItsBatchesCanBeRetried) {
  for (const Action ending : {Action::kCommit, Action::kAbort, Action::kCommit}) {
    const auto early = end(Action::kCommit);
    EXPECT_EQ(decide(early), Code::kBusy);
    EXPECT_EQ(state_.epoch, early.epoch);
    ASSERT_FALSE(decide(request(Action::kAdd)));
    ASSERT_FALSE(decide(end(ending)));
    now_ms_ += 60'000;
  }
}

TEST_F(TransactionEpochs, ACommitWithoutBatchesIsNotRetriedForever) {
  now_ms_ += kEarlyCommitMs - 1;
  EXPECT_EQ(decide(end(Action::kCommit)), Code::kBusy);
  ++now_ms_;
  EXPECT_EQ(decide(end(Action::kCommit)), Code::kConflict);
}

TEST_F(TransactionEpochs, ATimeoutCannotBeCommitted) {
  ASSERT_FALSE(decide(request(Action::kAdd)));
  const auto commit = end(Action::kCommit), abort = end(Action::kAbort);
  state_ = aborted_by_force(state_, 5);
  EXPECT_EQ(decide(commit), Code::kFenced);
  EXPECT_FALSE(decide(abort));
}

TEST_F(TransactionEpochs, TheLastEpochIsFollowedByANewProducerId) {
  state_.epoch = INT16_MAX - 1;
  ASSERT_FALSE(decide(request(Action::kAdd)));
  const auto commit = end(Action::kCommit);
  for (int i = 0; i < 2; ++i) {
    EXPECT_FALSE(decide(commit));
    EXPECT_EQ(std::pair(state_.producer, state_.epoch), std::pair(commit.producer + 1, int16_t{0}));
  }
  EXPECT_FALSE(decide(request(Action::kAdd)));
}

}  // namespace
}  // namespace strandlog::broker
