// Misses: gaps and errors of a reader, told.
#include "tools/cli/records/misses.h"

#include "tools/cli/frame/ask.h"

namespace strandlog::tools {

Result<void> Misses::take(const client::ConsumerEvent& event) {
  if (event.kind == client::ConsumerEvent::Kind::kGap) {
    invocation_.note("gap: " + name_of(event.where) + " offsets " + std::to_string(event.offset) +
                     " to " + std::to_string(event.next) + " cannot be read: " + event.error.text);
    const Exit exit = exit_of(event.error.code);
    if (worst_ != Exit::kCorruption)
      worst_ = exit == Exit::kCorruption ? Exit::kCorruption : Exit::kPartial;
    return {};
  }
  client::Error error = event.error;
  if (!event.where.topic.empty()) error.text = name_of(event.where) + ": " + error.text;
  if (error.retry != client::Retry::kSafe) return lifted(error);
  const std::string label = error.code == client::Code::kExpired ? "reset: " : "waiting: ";
  if (error.text != last_warning_) invocation_.note(label + error.text);
  last_warning_ = error.text;
  return {};
}

}  // namespace strandlog::tools
