// The order, the limits and the cancellation of Scheduler and TaskGroup.
#include <gtest/gtest.h>

#include <set>

#include "broker/common/scheduler.h"
#include "broker/common/task_group.h"

namespace strandlog::broker {
namespace {

class Coroutines : public testing::Test {
 protected:
  Async<int> job(int number) {
    ++started_;
    Scheduler::Until released(scheduler_, [&] { return released_.contains(number); });
    co_await released;
    ++ended_;
    if (number == failing_) co_return Error{Code::kIo, {}};
    co_return number;
  }
  Async<std::vector<int>> four_jobs() {
    TaskGroup<int> group(2);
    for (int i = 1; i <= 4; ++i) group.add([this, i] { return job(i); });
    std::vector<int> results;
    while (!group.empty()) {
      AWAIT_ASSIGN(results.emplace_back(), group.next());
    }
    co_return results;
  }
  void release(std::set<int> numbers) {
    released_.merge(numbers);
    scheduler_.run({});
  }

  Scheduler scheduler_;
  std::set<int> released_;
  int started_ = 0, ended_ = 0, failing_ = 0;
};

TEST_F(Coroutines, AGroupKeepsItsLimitAndItsOrder) {
  auto all = four_jobs();
  release({2, 4});
  EXPECT_EQ(started_, 2);
  release({1, 3});
  ASSERT_TRUE(all.is_done());
  EXPECT_EQ(all.take().value(), std::vector({1, 2, 3, 4}));
}

TEST_F(Coroutines, AnErrorCancelsTheOtherTasks) {
  failing_ = 1;
  auto all = four_jobs();
  release({1, 2, 3, 4});
  ASSERT_TRUE(all.is_done());
  EXPECT_FALSE(all.take().ok());
  EXPECT_EQ(std::pair(started_, ended_), std::pair(2, 1));
}

}  // namespace
}  // namespace strandlog::broker
