#include "broker/api/native_listener.h"

#include <utility>

#include "broker/api/request_traits.h"
#include "broker/common/counters.h"
#include "wire/codec.h"
#include "wire/packing/packed_frames.h"

namespace strandlog::broker {
namespace {

void count_response(const ReplyTo& to, Time now) {
  if (to.metrics) to.metrics->duration_us.add(static_cast<uint64_t>(now.us - to.arrived.us));
}

}  // namespace

void NativeListener::refuse(const NetEvent& event, Code code, const std::string& why) {
  const ReplyTo to{&responder_, event.link, wire::request_id_of(event.message.control)};
  to.fail(code, why);
}

void NativeListener::on_message(const NetEvent& event) {
  if (!event.denial.empty()) return refuse(event, Code::kDenied, event.denial);
  auto request = wire::decode_request(event.message.control);
  const auto frames = request.ok() && request->has_packed_frames
                          ? wire::unpack_frames(event.message.blobs)
                          : Result<std::vector<Bytes>>(event.message.blobs);
  if (!request.ok() || !frames.ok()) {
    ++metrics_.counters[counter_name("requests_malformed_total")];
    const Error& why = request.ok() ? frames.error() : request.error();
    return refuse(event, why.code, why.text);
  }
  RequestMetrics& metrics = metrics_.requests[{"native", traits_of(request->body).name}];
  ReplyTo to{&responder_, event.link, request->id, {}, turn_.now, &metrics};
  auto principal = security_.authenticator.principal_of(event);
  if (!principal.ok()) return to.fail(principal.error().code, principal.error().text);
  to.principal = std::move(*principal);
  if (const auto counted = security_.quotas.use_link(to.principal, event.link); !counted.ok())
    return to.fail(counted.error().code, counted.error().text);
  note_request(to, request->client_id);
  dispatcher_.dispatch(to, std::move(*request), *frames);
}

// ZeroMQ does not report a closed connection, so each new one checks a few of the others.
void NativeListener::note_request(const ReplyTo& to, const std::string& client_id) {
  constexpr int kChecksPerConnection = 3;
  const auto [client, is_new] = clients_.try_emplace(to.link, Client{ClientActivity(turn_.now)});
  client->second.activity.on_request(turn_.now, client_id);
  client->second.user = to.principal.name;
  for (int i = 0; is_new && i < kChecksPerConnection && !clients_.empty(); ++i) {
    const auto next = clients_.upper_bound(checked_);
    checked_ = (next == clients_.end() ? clients_.begin() : next)->first;
    if (!transport_.peer_host(checked_)) clients_.erase(checked_);
  }
}

uint64_t NativeListener::list_connections(uint64_t after, std::vector<wire::Connection>& page) {
  for (auto next = clients_.upper_bound({after}); next != clients_.end();) {
    const auto host = transport_.peer_host(next->first);
    if (!host) {
      next = clients_.erase(next);
      continue;
    }
    page.push_back(next->second.activity.describe(turn_.now, "native", next->second.user, *host));
    if (page.size() == wire::ListConnectionsAnswer::kPage) return next->first.value;
    ++next;
  }
  return 0;
}

// A client that has left, such as a consumer with a waiting fetch, misses nothing.
void NativeResponder::count_dropped(LinkId link) {
  if (transport_.peer_host(link)) ++metrics_.counters[counter_name("answers_dropped_total")];
}

void NativeResponder::respond(const ReplyTo& to, wire::AnswerBody body,
                              std::vector<Bytes> records) {
  const bool has_records = !records.empty();
  wire::Answer answer{to.request, broker_state_.cluster, to.throttle_ms, std::nullopt,
                      std::move(body)};
  answer.reads_packed_frames = true;
  if (transport_.send(to.link, Message{wire::encode(answer), std::move(records)}))
    return count_response(to, turn_.now);
  if (has_records) {  // a short error may still fit
    return to.fail(Code::kBusy, "too much response data is waiting for clients to read it: retry");
  }
  count_dropped(to.link);
}

void NativeResponder::fail(const ReplyTo& to, wire::WireError error) {
  const wire::Answer answer{
      to.request, broker_state_.cluster, to.throttle_ms, std::move(error), {}};
  ++metrics_.counters[counter_name("requests_failed_total")];
  count_response(to, turn_.now);
  if (to.metrics) ++to.metrics->failures;
  if (!transport_.send(to.link, Message{wire::encode(answer), {}})) count_dropped(to.link);
}

}  // namespace strandlog::broker
