#include "broker/common/internal_client.h"

namespace strandlog::broker {

void InternalClient::send(Call call, Callback done) {
  unsent_.emplace_back(++last_id_, std::move(call));
  if (done) waiting_.emplace(last_id_, std::move(done));
}

std::optional<InternalClient::Response> InternalClient::send_now(Call call, Callback done) {
  CHECK(immediate_id_ == 0);
  immediate_id_ = ++last_id_;
  start(immediate_id_, std::move(call));
  const uint64_t id = std::exchange(immediate_id_, 0);
  if (!immediate_) waiting_.emplace(id, std::move(done));
  return std::exchange(immediate_, std::nullopt);
}

bool InternalClient::exchange() {
  if (!has_work()) return false;
  for (auto& [id, call] : std::exchange(unsent_, {})) start(id, std::move(call));
  for (auto& [done, response] : std::exchange(arrived_, {})) done(std::move(response));
  return true;
}

void InternalClient::start(uint64_t id, Call call) {
  const ReplyTo to{this, {}, id, call.principal};
  route_(std::move(call), to);
}

void InternalClient::complete(uint64_t id, Response response) {
  if (id == immediate_id_ && !immediate_) {
    immediate_ = std::move(response);
  } else if (auto waiting = waiting_.extract(id)) {
    arrived_.emplace_back(std::move(waiting.mapped()), std::move(response));
  }
}

void InternalClient::respond(const ReplyTo& to, wire::AnswerBody body, std::vector<Bytes> records) {
  complete(to.request, {std::nullopt, std::move(body), std::move(records)});
}

void InternalClient::fail(const ReplyTo& to, wire::WireError error) {
  complete(to.request, {std::move(error), {}, {}});
}

}  // namespace strandlog::broker
