// GuardedAppend: the records of `produce --if-offset` or `--id`, which are stored together.
#pragma once

#include <optional>
#include <vector>

#include "strandlog/producer.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

class GuardedAppend {
 public:
  /// Nothing without those options.
  static Result<std::optional<GuardedAppend>> of(const OptionValues& values);

  Result<void> add(client::Record record);
  /// Call it once, when all of the input has been read.
  client::Result<client::Ack> send(client::Producer& producer);
  /// Adds what a script needs for its next append.
  void add_outcome(Json& summary) const;

 private:
  std::optional<int64_t> last_offset_;
  std::optional<std::string> id_;
  std::vector<client::Record> records_;
  size_t bytes_ = 0;
  std::optional<client::Result<client::Ack>> outcome_;
};

}  // namespace strandlog::tools
