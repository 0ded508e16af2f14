#include "tools/cli/records/reader_watch.h"

#include <thread>

#include "tools/cli/frame/interrupt.h"

namespace strandlog::tools {

Result<uint64_t> ReaderWatch::confirm(uint64_t written, bool waits) {
  using Clock = std::chrono::steady_clock;
  is_unread_ = false;
  if (written > (taken_.empty() ? confirmed_ : taken_.back().records)) {
    if (out_.wait_until_read(timeout_)) {
      taken_.push_back({written, Clock::now() + (out_.has_reader() ? kGrace : Clock::duration{})});
    } else {
      is_unread_ = !interrupted();
    }
  }
  if (waits && !taken_.empty() && !out_.stopped())
    std::this_thread::sleep_until(taken_.back().counts_at);
  const auto now = Clock::now();
  out_.look();
  if (out_.stopped() && written > confirmed_) return closed_output(out_);
  for (; !taken_.empty() && taken_.front().counts_at <= now; taken_.pop_front())
    confirmed_ = taken_.front().records;
  return confirmed_;
}

Error closed_output(const Out& out) {
  if (!out.state().ok()) return out.state().error();
  return {Code::kClosed,
          "the reader has closed the output, so the records since the last commit will be "
          "delivered again\n  to take only the first records, use -n"};
}

}  // namespace strandlog::tools
