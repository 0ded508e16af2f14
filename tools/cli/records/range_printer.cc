#include "tools/cli/records/range_printer.h"

#include <algorithm>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

client::Error lowered(const Error& error) {
  return {static_cast<client::Code>(error.code), client::Retry::kNever, client::Written::kNo,
          error.text};
}

}  // namespace

void RangePrinter::filter(client::ReplaySpec& spec) {
  saves_position_ = !spec.name.empty();
  spec.filter_name =
      "options: " + view_.filter_name();  // --decode alone is a filter that takes all
  if (!view_.selects()) return;
  spec.filter = [this, is_final = saves_position_ || !spec.into.empty()](
                    const client::ConsumedRecord& record) -> client::Result<bool> {
    auto selected =
        is_final ? view_.select_or_stop(invocation_, record) : view_.select(invocation_, record);
    if (!selected.ok()) return lowered(selected.error());
    if (auto& decoded = *selected) {
      decoded_ = std::move(*decoded);
      return true;
    }
    return false;
  };
}

void RangePrinter::tell(const client::ReplayPlan& plan) const {
  size_t skipping = 0;
  for (const client::ReplayRange& range : plan.ranges) {
    skipping += range.skips_deleted ? 1 : 0;
    if (invocation_.verbose)
      invocation_.note(name_of(range.where) + ": from " + std::to_string(range.from) + " to " +
                       std::to_string(range.to));
  }
  if (skipping > 0)
    invocation_.note("starting after deleted records in " + counted(skipping, "partition"));
}

Result<Exit> RangePrinter::outcome(const client::Result<void>& ran,
                                   const client::ReplayReceipt& receipt, bool needs_all) const {
  if (!receipt.is_finished) {
    if (interrupted()) return Exit::kInterrupted;
    if (invocation_.out->stopped() && !saves_position_ && needs_all)
      return Error{Code::kClosed, "the reader has closed the output before the end"};
    if (!invocation_.out->stopped() || saves_position_)
      return explained_range(invocation_, lifted(ran.error()));
  }
  if (std::ranges::count(receipt.gaps, client::ReplayGap::Cause::kCorrupt,
                         &client::ReplayGap::cause) > 0)
    return view_.exit_code(Exit::kCorruption);
  return view_.exit_code(receipt.gaps.empty() ? Exit::kDone : Exit::kPartial);
}

client::Result<void> RangePrinter::check_output() const {
  if (invocation_.out->stopped()) return lowered(closed_output(*invocation_.out));
  return {};
}

client::Result<void> RangePrinter::on_record(const client::ConsumedRecord& record) {
  view_.write(invocation_, record, decoded_, !std::exchange(has_written_, true));
  return check_output();
}

client::Result<uint64_t> RangePrinter::processed(uint64_t given, bool is_last) {
  if (is_last) end_records(invocation_, has_written_);
  invocation_.out->flush();
  if (!saves_position_) {
    TRY(check_output());
    return given;
  }
  const Result<uint64_t> confirmed = watch_.confirm(given, is_last);
  if (!confirmed.ok()) return lowered(confirmed.error());
  if (is_last && watch_.is_unread()) return lowered(watch_.unread_error());
  return *confirmed;
}

void RangePrinter::on_gap(const client::ReplayGap& gap) {
  using Cause = client::ReplayGap::Cause;
  constexpr int kMaxWarnings = 10;
  if (gap.cause != Cause::kOpenTransaction && gap.cause != Cause::kLaterTimestamp)
    return invocation_.note("gap: " + with_flags(gap.text));
  if (++waiting_gaps_ > kMaxWarnings) return;
  const std::string remedy =
      "\n  wait longer: --wait-timeout 2m      see: strandlog txn list --topic " + gap.where.topic;
  print_warning(gap.text + (gap.cause == Cause::kOpenTransaction ? remedy : "") +
                (waiting_gaps_ == kMaxWarnings ? "\n  further partitions are not listed" : ""));
}

void RangePrinter::on_trouble(const client::Error& error) {
  invocation_.note("waiting: " + error.text);
}

// A producer's clock may have been decades off.
void RangePrinter::on_delay(const client::ConsumedRecord& record, client::milliseconds delay) {
  if (delay <= std::chrono::minutes(1)) return;
  invocation_.note(name_of(record.where) + " at " + std::to_string(record.offset) +
                   " is next, in " + std::to_string(delay.count() / 1000) +
                   " s: its timestamp is " + rfc3339(record.timestamp_ms) +
                   "; --speed max does not wait");
}

client::Result<void> RangePrinter::on_idle() {
  invocation_.out->flush();
  invocation_.out->look();
  return check_output();
}

}  // namespace strandlog::tools
