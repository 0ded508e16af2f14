// The topics with their sizes, and the choice of topics by a pattern.
#pragma once

#include <optional>

#include "base/expression.h"
#include "strandlog/admin.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

inline bool is_internal_topic(const std::string& name) { return name == "__groups"; }

struct TopicSize {
  uint64_t bytes = 0;  ///< of one replica of each partition
  uint64_t remote_bytes = 0;
  bool is_complete = true;  ///< every leader has responded
};
Result<std::map<std::string, TopicSize>> topic_sizes(client::Admin& admin);

Positional topic_pattern_argument();
/// From the first positional. Without one, it matches every name.
Result<Expression> topic_pattern_of(const Invocation& invocation);

}  // namespace strandlog::tools
