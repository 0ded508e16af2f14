// How the Router batches, retries and reports, with leaders that the test plays.
#include "broker/view/router.h"

#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

class RouterTest : public BrokerOne {
 protected:
  using Items = std::vector<wire::ListOffsetsAnswer::Item>;

  RouterTest() {
    create_topic({group(0), group(1), group(2), group(3)});
    for (int i = 0; i < 3; ++i) tick();  // brokers 2 and 3 are alive
    health_.watch_brokers(turn_.now);
    internal_client_.connect([this](const InternalClient::Call& call, const ReplyTo& to) {
      const auto& asked = std::get<wire::ListOffsetsRequest>(call.body).items;
      sent_.emplace_back(call.broker.value, asked.size());
      user_ = call.principal.name;
      if (call.broker == failing_) return to.fail(failure_, "it fails");
      wire::ListOffsetsAnswer answer;
      for (const auto& item : asked)
        answer.items.push_back({item.where, {}, {}, {call.broker.value}});
      to.answer(answer);
    });
  }
  static GroupId group(uint8_t number) { return {{1, number}}; }
  void lead(uint8_t number, uint64_t broker) {
    term_ = term_.plus(1);
    leaders_.learn({group(number), term_, Uid{9}, {broker}});
  }
  Task<Items> ask(const std::vector<uint32_t>& numbers, RouteLimits limits) {
    wire::ListOffsetsRequest request;
    for (const uint32_t number : numbers) request.items.push_back({partition(number)});
    return router_.ask_leaders<wire::ListOffsetsAnswer>(request, limits);
  }
  void run_ms(int ms) {
    for (; ms > 0; --ms) {
      turn_.now = turn_.now.plus_ms(1);
      do {
        scheduler_.run(turn_.now);
      } while (internal_client_.exchange());
    }
  }
  /// For each item, the broker that has responded, or the name of the error.
  static std::string outcomes(Task<Items>& task) {
    if (!task.is_done()) return "running";
    std::string text;
    for (const auto& item : task.take())
      text.append(item.error ? std::string(code_name(item.error->code))
                             : std::to_string(item.end.value))
          .append(" ");
    return text;
  }

  using Sent = std::vector<std::pair<uint64_t, size_t>>;
  Router router_{turn_, locator_, internal_client_, scheduler_};
  Term term_;
  Sent sent_;  ///< each request's broker and number of items
  std::string user_;
  BrokerId failing_;
  Code failure_ = Code::kNotLeader;
};

TEST_F(RouterTest, BatchesByLeaderAndReportsEachPartitionInOrder) {
  lead(0, 2);
  lead(1, 1);
  lead(2, 2);
  router_ = router_.as(Principal::served("ann", ""));
  auto task = ask({2, 1, 3, 0, 2, 7}, {.batch = 2});
  run_ms(1);
  EXPECT_EQ(outcomes(task), "2 1 no-leader 2 2 not-found ");
  EXPECT_EQ(sent_, (Sent{{1, 1}, {2, 2}, {2, 1}}));
  EXPECT_EQ(user_, "ann");
}

TEST_F(RouterTest, NamesThePartitionThatHasNoLeader) {
  auto task = ask({3}, {});
  run_ms(1);
  ASSERT_TRUE(task.is_done());
  EXPECT_EQ(task.take().at(0).error.value_or(wire::WireError{}).text,
            name_of(router_.catalog(), partition(3)) + " has no leader");
}

TEST_F(RouterTest, RetriesOnlyWhatHasFailedAndFollowsTheLeader) {
  lead(0, 1);
  lead(1, 2);
  failing_ = {2};
  auto task = ask({0, 1}, {.retry_ms = 1000});
  run_ms(5);
  lead(1, 3);
  run_ms(20);
  EXPECT_EQ(outcomes(task), "1 3 ");
  EXPECT_EQ(sent_, (Sent{{1, 1}, {2, 1}, {3, 1}}));
}

TEST_F(RouterTest, RepeatsAnUncertainRequestOnlyIfThatIsSafe) {
  lead(0, 2);
  failing_ = {2};
  const struct {
    Code failure;
    bool is_repeatable, is_retried;
  } rows[] = {{Code::kNotLeader, false, true},
              {Code::kStale, false, false},
              {Code::kTimeout, false, false},
              {Code::kStale, true, true},
              {Code::kDenied, true, false}};
  for (const auto& row : rows) {
    sent_.clear();
    failure_ = row.failure;
    auto task = ask({0}, {.retry_ms = 100, .is_repeatable = row.is_repeatable});
    run_ms(200);
    EXPECT_EQ(outcomes(task), std::string(code_name(row.failure)) + " ");
    EXPECT_EQ(sent_.size() > 1, row.is_retried) << &row - rows;
  }
}

TEST_F(RouterTest, DoesNotAskASilentBrokerAgain) {
  lead(0, 2);
  failing_ = {2};
  failure_ = Code::kTimeout;
  router_ = router_.as(Principal::broker(), std::make_shared<Router::Brokers>());
  auto task = ask({0}, {.retry_ms = 100});
  run_ms(200);
  EXPECT_EQ(outcomes(task), "timeout ");
  EXPECT_EQ(sent_.size(), 1U);
}

}  // namespace
}  // namespace strandlog::broker
