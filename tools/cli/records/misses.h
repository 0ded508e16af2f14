// Misses: what a reader of a topic meets besides records.
#pragma once

#include <string>

#include "strandlog/consumer.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

/// What a reader that stops at `offset` does not miss, though it has fetched so far.
inline bool is_gap_from(const client::ConsumerEvent& event, int64_t offset) {
  return event.kind == client::ConsumerEvent::Kind::kGap && event.offset >= offset;
}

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
  const std::string& last_warning() const { return last_warning_; }

 private:
  const Invocation& invocation_;
  std::string last_warning_;
  Exit worst_ = Exit::kDone;
};

}  // namespace strandlog::tools
