// Replay: the public face of a planner and a run.
#include "strandlog/replay.h"

#include "client/consumer_impl.h"
#include "client/producer_impl.h"
#include "client/replay/replay_run.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

Error error_of_gaps(const std::vector<ReplayGap>& gaps) {
  const auto code_of = [](ReplayGap::Cause cause) {
    switch (cause) {
      case ReplayGap::Cause::kDeleted:
        return strandlog::Code::kExpired;
      case ReplayGap::Cause::kLost:
        return strandlog::Code::kLost;
      case ReplayGap::Cause::kCorrupt:
        return strandlog::Code::kCorruption;
      case ReplayGap::Cause::kOpenTransaction:
        return strandlog::Code::kTimeout;
      case ReplayGap::Cause::kLaterTimestamp:
        break;
    }
    return strandlog::Code::kOutOfRange;
  };
  return public_error(code_of(gaps.front().cause),
                      "the replay is not complete: " + gaps.front().text +
                          (gaps.size() > 1 ? "; its receipt has more gaps" : ""));
}

ReplaySpec with_key_filter(ReplaySpec spec) {
  if (spec.keys.empty()) return spec;
  spec.filter = [keys = std::set(spec.keys.begin(), spec.keys.end()),
                 filter = std::move(spec.filter)](const ConsumedRecord& record) -> Result<bool> {
    if (!record.key || !keys.contains(*record.key)) return false;
    return filter ? filter(record) : true;
  };
  return spec;
}

}  // namespace

void RangeReader::ask_for_whole_batches(Consumer& consumer) {
  consumer.impl_->give_whole_batches();
}

Result<void> RecordCopier::send_whole_batch(Producer& producer, Record& batch,
                                            std::vector<Callback>& done) {
  return producer.impl_->send_stored(batch, done);
}

class STRANDLOG_HIDDEN Replay::Impl {
 public:
  Impl(Client client, Runtime& runtime, milliseconds request_timeout, ReplaySpec spec)
      : client_(std::move(client)),
        runtime_(runtime),
        spec_(with_key_filter(std::move(spec))),
        context_{client_, runtime, spec_.consumer, spec_.wait_timeout},
        planner_(context_, spec_, request_timeout) {}

  ReplayPlanner& planner() { return planner_; }
  const ReplayReceipt& receipt() const { return receipt_; }

  Result<void> run(ReplayListener* listener, bool is_rehearsal) {
    if (runtime_.is_forked()) return forked_error();
    if (listener == nullptr && spec_.into.empty() && !is_rehearsal)
      return public_error(strandlog::Code::kInvalidArgument,
                          "a replay needs a listener, or a topic to copy into");
    if (std::exchange(has_run_, has_run_ || !is_rehearsal))
      return public_error(strandlog::Code::kInvalidArgument,
                          "a replay runs once: plan another one");
    ReplayListener nobody;
    receipt_ = {};
    TRY(ReplayRun(context_, runtime_, spec_, planner_, listener != nullptr ? *listener : nobody,
                  receipt_, is_rehearsal)
            .run());
    if (receipt_.is_complete) return {};
    return error_of_gaps(receipt_.gaps);
  }

 private:
  Client client_;
  Runtime& runtime_;
  const ReplaySpec spec_;
  const ReadContext context_;
  ReplayPlanner planner_;
  ReplayReceipt receipt_;
  bool has_run_ = false;
};

Result<Replay> Client::replay(ReplaySpec spec) {
  if (impl_->runtime.is_forked()) return forked_error();
  auto impl = std::make_unique<Replay::Impl>(Client(impl_), impl_->runtime,
                                             impl_->config.request_timeout, std::move(spec));
  TRY(impl->planner().make());
  return Replay(std::move(impl));
}

Replay::Replay(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Replay::Replay(Replay&&) noexcept = default;
Replay& Replay::operator=(Replay&&) noexcept = default;
Replay::~Replay() = default;

const ReplayPlan& Replay::plan() const { return impl_->planner().plan(); }
Result<void> Replay::run(ReplayListener* listener) { return impl_->run(listener, false); }
Result<void> Replay::rehearse(ReplayListener* listener) { return impl_->run(listener, true); }
const ReplayReceipt& Replay::receipt() const { return impl_->receipt(); }

}  // namespace strandlog::client
