// Misses: what a reader of a topic meets besides records.
#pragma once

#include <string>

#include "strandlog/consumer.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

/// Says each on stderr, and knows what the command leaves with for them.
class Misses {
 public:
  explicit Misses(const Invocation& invocation) : invocation_(invocation) {}
  /// An error that passes is a word; one that does not ends the read.
  Result<void> take(const client::ConsumerEvent& event);
  /// The read has ended before its range did.
  void note_shortfall() {
    if (worst_ == Exit::kDone) worst_ = Exit::kPartial;
  }
  Exit worst() const { return worst_; }

 private:
  const Invocation& invocation_;
  std::string last_warning_;
  Exit worst_ = Exit::kDone;
};

}  // namespace strandlog::tools
