#include "tools/cli/records/guarded_append.h"

#include <algorithm>

#include "base/decimal.h"
#include "base/printable.h"
#include "base/record_batch.h"

namespace strandlog::tools {

Result<std::optional<GuardedAppend>> GuardedAppend::of(const OptionValues& values) {
  if (!values.has("if-offset") && !values.has("id")) return std::optional<GuardedAppend>();
  if (values.text("acks") != "all")
    return Error{Code::kInvalidArgument, "--if-offset and --id require --acks all"};
  GuardedAppend append;
  if (values.has("id")) append.id_ = values.text("id");
  if (!values.has("if-offset")) return std::optional(std::move(append));
  const std::string& text = values.text("if-offset");
  append.last_offset_ = text == "none" ? client::kNoRecord : parse_decimal<int64_t>(text);
  if (text != "none" && append.last_offset_.value_or(-1) < 0)
    return Error{Code::kInvalidArgument,
                 "--if-offset is \"" + printable(text) + "\", expected an offset or none"};
  return std::optional(std::move(append));
}

Result<void> GuardedAppend::add(client::Record record) {
  if (!last_offset_ && !records_.empty())
    return Error{Code::kInvalidArgument,
                 "--id names one record, but the input has more; with --format jsonl, each line "
                 "can have its own header strandlog-id"};
  if (id_ && std::ranges::count(record.headers, client::kMessageIdHeader, &client::Header::key) > 0)
    return Error{Code::kInvalidArgument, "give either --id or the header strandlog-id"};
  bytes_ += kMinRecordBytes + (record.key ? record.key->size() : 0) +
            (record.value ? record.value->size() : 0);
  if (bytes_ > kMaxBatchBytes)
    return Error{Code::kTooLarge, "the input of --if-offset must fit one batch"};
  records_.push_back(std::move(record));
  return {};
}

client::Result<client::Ack> GuardedAppend::send(client::Producer& producer) {
  if (records_.empty())
    return client::Error{client::Code::kInvalidArgument, client::Retry::kNever,
                         client::Written::kNo,
                         "--if-offset and --id need a record, but the input is empty"};
  records_.back().id = id_;
  return outcome_.emplace(last_offset_ ? producer.send_if_sync(*last_offset_, std::move(records_))
                                       : producer.send_sync(std::move(records_.back())));
}

void GuardedAppend::add_outcome(Json& summary) const {
  if (!outcome_) return;
  if (outcome_->ok()) {
    summary["partition"] = outcome_->value().partition;
    summary["offset"] = outcome_->value().offset;
  } else if (const std::optional<int64_t> last = outcome_->error().last_offset) {
    summary["last_offset"] = *last == client::kNoRecord ? Json() : Json(*last);
  }
}

}  // namespace strandlog::tools
