#include "broker/api/native_listener.h"

#include <utility>

#include "broker/api/request_traits.h"
#include "broker/common/counters.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

void count_response(const ReplyTo& to, Time now) {
  if (to.metrics) to.metrics->duration_us.add(static_cast<uint64_t>(now.us - to.arrived.us));
}

}  // namespace

void NativeListener::on_message(const NetEvent& event) {
  auto request = wire::decode_request(event.message.control);
  if (!request.ok()) {
    ++metrics_.counters[counter_name("requests_malformed_total")];
    const ReplyTo to{&responder_, event.link, wire::request_id_of(event.message.control)};
    return to.fail(request.error().code, request.error().text);
  }
  RequestMetrics& metrics = metrics_.requests[{"native", traits_of(request->body).name}];
  ReplyTo to{&responder_, event.link, request->id, {}, turn_.now, &metrics};
  auto principal = security_.authenticator.principal_of(event);
  if (!principal.ok()) return to.fail(principal.error().code, principal.error().text);
  to.principal = std::move(*principal);
  if (const auto counted = security_.quotas.use_link(to.principal, event.link); !counted.ok())
    return to.fail(counted.error().code, counted.error().text);
  dispatcher_.dispatch(to, std::move(*request), event.message.blobs);
}

void NativeResponder::respond(const ReplyTo& to, wire::AnswerBody body,
                              std::vector<Bytes> records) {
  const bool has_records = !records.empty();
  const wire::Answer answer{to.request, broker_state_.cluster, to.throttle_ms, std::nullopt,
                            std::move(body)};
  if (transport_.send(to.link, Message{wire::encode(answer), std::move(records)}))
    return count_response(to, turn_.now);
  if (has_records) {  // a short error may still fit
    return to.fail(Code::kBusy, "too much response data is waiting for clients to read it: retry");
  }
  ++metrics_.counters[counter_name("answers_dropped_total")];
}

void NativeResponder::fail(const ReplyTo& to, wire::WireError error) {
  const wire::Answer answer{
      to.request, broker_state_.cluster, to.throttle_ms, std::move(error), {}};
  ++metrics_.counters[counter_name("requests_failed_total")];
  count_response(to, turn_.now);
  if (to.metrics) ++to.metrics->failures;
  if (!transport_.send(to.link, Message{wire::encode(answer), {}})) {
    ++metrics_.counters[counter_name("answers_dropped_total")];
  }
}

}  // namespace strandlog::broker
