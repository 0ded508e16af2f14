#include "broker/api/forwarder.h"

#include <string>
#include <utility>

#include "wire/codec.h"

namespace strandlog::broker {
namespace {

bool is_survey(const wire::RequestBody& body) {
  using enum wire::BackupStepRequest::Step;
  const auto* request = std::get_if<wire::BackupStepRequest>(&body);
  return request != nullptr && (request->step == kSurvey || request->step == kListReplicas ||
                                request->step == kReadGroups);
}

}  // namespace

void Forwarder::forward(BrokerId broker, const ReplyTo& to, wire::Request request,
                        const std::vector<Bytes>& frames) {
  std::optional<BrokerId> next = health_.links().route_to(broker);
  const bool asks_stranger = !next && is_survey(request.body) && health_.stranger(broker);
  if (asks_stranger) next = broker;
  const bool was_relayed = to.responder == this;
  if (!next || (was_relayed && next != broker))
    return to.fail(Code::kStale, name_of(broker) + " is unreachable");
  if (waiting_.size() >= kMaxWaiting)
    return to.fail(Code::kBusy, "10000 requests are already waiting for other brokers: retry");
  request.id = ++last_id_;
  const bool is_own = to.principal.kind == Principal::Kind::kBroker;
  if (!is_own || !frames.empty())
    request.on_behalf_of = {to.principal.name, to.principal.host, to.principal.is_external,
                            frames.empty() ? "" : std::string(frames.front().text()), is_own};
  const Bytes frame = wire::encode(request);
  if (frame.size() > kMaxBytes)
    return to.fail(Code::kTooLarge, "a forwarded request can have at most 3 MiB");
  waiting_[request.id] = {to, *next, turn_.now.plus_ms(request.deadline_ms), asks_stranger};
  peers_.request(*next, std::string(frame.text()), next == broker ? BrokerId{} : broker);
}

void Forwarder::on_message(const wire::PeerMessage& message) {
  if (!message.request.empty()) {
    const ByteView frame = view_of(message.request);
    ReplyTo to{this, LinkId{message.from.value}, wire::request_id_of(frame), Principal::broker()};
    auto request = wire::decode_request(frame);
    if (request.ok()) {
      std::vector<Bytes> frames;
      if (const auto& caller = request->on_behalf_of) {
        if (!caller->is_broker)
          to.principal = Principal::served(caller->user, caller->host, caller->is_external);
        if (!caller->batch.empty()) frames.push_back(Bytes::copy(view_of(caller->batch)));
      }
      if (message.request_for == BrokerId{}) {
        dispatcher_.dispatch(to, std::move(*request), frames);
      } else {
        forward(message.request_for, to, std::move(*request), frames);
      }
    } else {
      to.fail(request.error().code, request.error().text);
    }
  }
  take_response(message, false);
}

void Forwarder::take_response(const wire::PeerMessage& message, bool is_from_stranger) {
  if (message.response.empty()) return;
  auto answer = wire::decode_answer(view_of(message.response));
  const auto found = answer.ok() ? waiting_.find(answer->id) : waiting_.end();
  if (found == waiting_.end() || (is_from_stranger && !found->second.asks_stranger)) return;
  const auto waiting = waiting_.extract(found);
  if (answer->error) return waiting.mapped().to.fail(std::move(*answer->error));
  std::vector<Bytes> records;
  for (const std::string& frame : answer->forwarded_frames)
    records.push_back(Bytes::copy(view_of(frame)));
  waiting.mapped().to.answer(std::move(answer->body), std::move(records));
}

void Forwarder::expire() {
  std::erase_if(waiting_, [this](const auto& entry) {
    const Waiting& waiting = entry.second;
    const bool is_late = waiting.deadline <= turn_.now;
    const bool is_heard = health_.is_reachable(waiting.broker) ||
                          (waiting.asks_stranger && health_.stranger(waiting.broker));
    if (!is_late && is_heard) return false;
    waiting.to.fail(
        is_late ? Code::kTimeout : Code::kStale,
        name_of(waiting.broker) + " did not respond: the request may or may not have been applied");
    return true;
  });
}

void Forwarder::respond(const ReplyTo& to, wire::AnswerBody body, std::vector<Bytes> records) {
  wire::Answer answer{to.request, {}, 0, std::nullopt, std::move(body)};
  for (const Bytes& run : records) answer.forwarded_frames.emplace_back(run.text());
  const Bytes frame = wire::encode(answer);
  if (frame.size() > kMaxBytes)
    return to.fail(Code::kTooLarge, "a forwarded response can have at most 3 MiB: request less");
  peers_.response(BrokerId{to.link.value}, std::string(frame.text()));
}

void Forwarder::fail(const ReplyTo& to, wire::WireError error) {
  const Bytes frame = wire::encode(wire::Answer{to.request, {}, 0, std::move(error), {}});
  peers_.response(BrokerId{to.link.value}, std::string(frame.text()));
}

}  // namespace strandlog::broker
