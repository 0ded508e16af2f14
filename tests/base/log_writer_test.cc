// Logging to a pipe that nobody reads.
#include "base/log_writer.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <string>

namespace strandlog {
namespace {

TEST(LogWriter, DropsAndCountsLinesWhileTheReaderIsStuckAndKeepsTheOthersInOrder) {
  constexpr uint64_t kLines = 20'000;
  constexpr size_t kLineBytes = 100;
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  LogWriter writer(ends[1], 10'000);

  for (uint64_t i = 0; i < kLines; ++i) {
    std::string line = std::to_string(i);
    line.resize(kLineBytes, ' ');
    writer.write(line);
  }

  EXPECT_GT(writer.dropped_lines(), 0U);
  int64_t previous = -1;
  for (uint64_t left = kLines - writer.dropped_lines(); left > 0; --left) {
    std::string line(kLineBytes, ' ');
    ASSERT_EQ(read(ends[0], line.data(), line.size()), static_cast<ssize_t>(kLineBytes));
    ASSERT_GT(std::stoll(line), previous);
    previous = std::stoll(line);
  }
  EXPECT_TRUE(writer.flush(std::chrono::seconds(30)));
  close(ends[0]);
  close(ends[1]);
}

}  // namespace
}  // namespace strandlog
