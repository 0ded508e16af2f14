// RangePrinter: what cat, tail, consume and replay do with the records of a bounded read.
#pragma once

#include "strandlog/admin.h"
#include "strandlog/replay.h"
#include "tools/cli/records/reader_watch.h"
#include "tools/cli/records/record_view.h"

namespace strandlog::tools {

/// It prints records to stdout, and gaps to stderr.
class RangePrinter : public client::ReplayListener {
 public:
  RangePrinter(Invocation& invocation, RecordView view)
      : invocation_(invocation),
        view_(std::move(view)),
        watch_(*invocation.out, invocation.values.duration("wait-timeout")) {}

  /// Gives the spec the view's filter. This object must outlive the replay.
  void filter(client::ReplaySpec& spec);
  /// Lets the replay read only the view's keys, if the topic has an index of them.
  void use_index(const client::TopicSummary& topic, client::ReplaySpec& spec) const {
    if (topic.has_key_index) spec.keys = view_.index_keys();
  }
  /// Says what a user may not expect of the plan.
  void tell(const client::ReplayPlan& plan) const;
  /// What the command leaves with. A reader that has closed the pipe is no failure unless
  /// `needs_all`.
  Result<Exit> outcome(const client::Result<void>& ran, const client::ReplayReceipt& receipt,
                       bool needs_all) const;

  client::Result<void> on_record(const client::ConsumedRecord& record) override;
  client::Result<uint64_t> processed(uint64_t given, bool is_last) override;
  void on_gap(const client::ReplayGap& gap) override;
  void on_trouble(const client::Error& error) override;
  void on_delay(const client::ConsumedRecord& record, client::milliseconds delay) override;
  client::Result<void> on_idle() override;

 protected:
  Invocation& invocation() const { return invocation_; }
  RecordView& view() { return view_; }

 private:
  client::Result<void> check_output() const;

  Invocation& invocation_;
  RecordView view_;
  ReaderWatch watch_;
  DecodedFields decoded_;  ///< of the record that the filter has selected last
  bool saves_position_ = false;
  bool has_written_ = false;
  int waiting_gaps_ = 0;  ///< those that a later run can read
};

}  // namespace strandlog::tools
