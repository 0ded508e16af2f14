// RequestTable: links, deadlines and the delivery of answers.
#include "client/rpc/request_table.h"

#include <algorithm>

#include "client/rpc/error.h"
#include "wire/codec.h"
#include "wire/packing/packed_frames.h"

namespace strandlog::client {
namespace {
// A broker answers sooner unless it is paused, cut off, or waits for a slow disk.
constexpr int64_t kSilentMs = 500;
// While one is silent its users look again so often whether others have taken over.
constexpr int64_t kRouteAgainMs = 100;
constexpr int64_t kLateConnectionMs = 1000;
}  // namespace

void RequestTable::connect(Time now, Link& link, const std::string& address) {
  link.id = transport_.connect(address);
  link.state = State::kConnecting;
  link.late_at = now.plus_ms(kLateConnectionMs);
  addresses_[link.id] = address;
}

void RequestTable::want(Time now, const std::string& address) {
  Link& link = links_[address];
  if (link.state == State::kIdle && now >= link.not_before) connect(now, link, address);
}

bool RequestTable::is_up(const std::string& address) const {
  auto link = links_.find(address);
  return link != links_.end() && link->second.state == State::kUp;
}

bool RequestTable::is_down(const std::string& address) const {
  const auto link = links_.find(address);
  return link != links_.end() && link->second.is_down;
}

void RequestTable::report_failure(Link& link, const std::string& address,
                                  const std::string& reason) {
  link.is_down = true;
  link.late_at = kNoDeadline;
  if (std::exchange(link.failure, reason) != reason)
    events_.push_back({ConnectionEvent::Kind::kFailed, address, reason});
}

std::map<std::string, BrokerStatistics> RequestTable::statistics() const {
  std::map<std::string, BrokerStatistics> all;
  for (const auto& [address, link] : links_) {
    BrokerStatistics& one = all[address] = link.statistics;
    one.is_connected = link.state == State::kUp;
    one.in_flight = link.due.size();
  }
  return all;
}

Time RequestTable::Link::silent_at() const {
  return due.empty() ? kNoDeadline : std::max(*due.begin(), heard.plus_ms(kSilentMs));
}

bool RequestTable::is_silent(Time now, const std::string& address) const {
  auto link = links_.find(address);
  return link != links_.end() && now >= link->second.silent_at();
}

uint64_t RequestTable::send(Time now, Outgoing outgoing, ReplyHandler handler) {
  uint64_t id = next_id_++;
  Pending& pending = pending_[id];
  pending.address = outgoing.address;
  pending.deadline = outgoing.deadline;
  pending.drop_link_on_timeout = outgoing.drop_link_on_timeout;
  pending.handler = std::move(handler);
  deadlines_.insert({outgoing.deadline, id});
  std::string address = outgoing.address;
  want(now, address);
  Link& link = links_[address];
  if (link.state == State::kUp) {
    dispatch(now, link, id, std::move(outgoing));
  } else {
    link.waiting.emplace_back(id, std::move(outgoing));
  }
  return id;
}

bool RequestTable::send_only(Time now, Outgoing outgoing) {
  auto link = links_.find(outgoing.address);
  if (link == links_.end() || link->second.state != State::kUp) return false;
  return transmit(now, link->second, next_id_++, std::move(outgoing));
}

void RequestTable::dispatch(Time now, Link& link, uint64_t id, Outgoing outgoing) {
  std::string address = outgoing.address;
  Pending& pending = pending_[id];
  pending.link = link.id;
  pending.due = now.plus_ms(outgoing.wait_ms + kSilentMs);
  link.due.insert(pending.due);
  if (outgoing.wait_ms == 0) pending.timed_from = now;
  if (!transmit(now, link, id, std::move(outgoing))) {
    fail(id, public_error(strandlog::Code::kBusy, "the send queue to " + address + " is full"));
  }
}

bool RequestTable::transmit(Time now, Link& link, uint64_t id, Outgoing outgoing) {
  wire::Request request;
  request.id = id;
  // A tenth less than is left: what a broker says at its deadline is still heard. An answer about
  // several partitions waits for the slowest of them.
  int64_t left_ms = (outgoing.deadline.us - now.us) * 9 / 10'000;
  request.deadline_ms = static_cast<uint32_t>(std::clamp<int64_t>(left_ms, 1, 3'600'000));
  // An empty broker would refuse it, and this request is meant for such brokers.
  if (!std::holds_alternative<wire::FoundRequest>(outgoing.body)) request.cluster = cluster_;
  request.client_id = client_id_;
  request.trace_id = id;
  request.minimum_catalog_index = outgoing.minimum_catalog_index;
  request.body = std::move(outgoing.body);
  request.has_packed_frames = link.takes_packed_frames && wire::is_worth_packing(outgoing.blobs);
  if (request.has_packed_frames) outgoing.blobs = {wire::pack_frames(outgoing.blobs)};
  Message message{wire::encode(request), std::move(outgoing.blobs)};
  ++link.statistics.requests;
  link.statistics.sent_bytes += message.byte_count();
  return transport_.send(link.id, std::move(message));
}

bool RequestTable::has_failed(uint64_t id) const {
  return std::any_of(failed_.begin(), failed_.end(),
                     [id](const Failed& failed) { return failed.id == id; });
}

RequestTable::Pending RequestTable::close(Open pending) {
  uint64_t id = pending->first;
  Pending closed = std::move(pending->second);
  deadlines_.erase({closed.deadline, id});
  pending_.erase(pending);
  Link& link = links_[closed.address];
  if (closed.link == LinkId{}) {
    std::erase_if(link.waiting, [id](const auto& waiting) { return waiting.first == id; });
  } else {
    link.due.erase(link.due.find(closed.due));
  }
  return closed;
}

void RequestTable::cancel(uint64_t id) {
  auto pending = pending_.find(id);
  if (pending != pending_.end()) close(pending);
  std::erase_if(failed_, [id](const Failed& failed) { return failed.id == id; });
}

void RequestTable::handle(Time now, NetEvent event) {
  auto address = addresses_.find(event.link);
  if (address == addresses_.end()) return;  // of a link closed meanwhile
  switch (event.kind) {
    case NetEvent::Kind::kUp:
      went_up(now, address->second);
      break;
    case NetEvent::Kind::kDown:
      drop(now, std::string(address->second), "the connection was lost");
      break;
    case NetEvent::Kind::kRefused:
      refused(now, address->second, event.refusal);
      break;
    case NetEvent::Kind::kMessage:
      answered(now, event);
      break;
  }
}

std::optional<Error> RequestTable::refusal(Time now, const std::string& address) const {
  constexpr int64_t kRefusalValidMs = 3000;  // the transport tries again every second
  const auto link = links_.find(address);
  if (link == links_.end() || now >= link->second.refused_at.plus_ms(kRefusalValidMs))
    return std::nullopt;
  switch (link->second.refusal) {
    case Refusal::kNone:
      break;
    case Refusal::kKeyRequired:
      return public_error(strandlog::Code::kDenied,
                          address +
                              " requires a key: pass a key file with --key-file, "
                              "STRANDLOG_KEY_FILE or security.key.file");
    case Refusal::kNotEncrypted:
      return public_error(strandlog::Code::kDenied,
                          address +
                              " does not encrypt: leave out the key file, or allow plaintext with "
                              "--allow-plaintext or security.allow.plaintext");
    case Refusal::kKeyRejected:
      return public_error(
          strandlog::Code::kDenied,
          address + " rejected this client's key: it was revoked, or belongs to no user");
    case Refusal::kOtherProtocol:
      return public_error(
          strandlog::Code::kUnreachable,
          address +
              " accepts connections, but does not speak Strandlog's native protocol: if it is a "
              "Kafka or HTTP port, use the broker's `listen` address");
    case Refusal::kNoDescriptor:
      return public_error(strandlog::Code::kUnreachable,
                          "cannot connect to " + address +
                              ": this process has no file descriptor left; see ulimit -n");
    case Refusal::kNoHandshake:
      return public_error(strandlog::Code::kUnreachable,
                          address +
                              " ended the handshake: the key file may be for another cluster, or "
                              "lack a new cluster key");
  }
  return std::nullopt;
}

void RequestTable::refused(Time now, const std::string& address, Refusal why) {
  Link& link = links_[address];
  if (why == Refusal::kNoHandshake && link.refusal != why && refusal(now, address)) return;
  link.refusal = why;
  link.refused_at = now;
  const std::optional<Error> error = refusal(now, address);
  if (error) report_failure(link, address, error->text);
  while (error && error->code == Code::kDenied && !link.waiting.empty())
    fail(link.waiting.front().first, *error);
}

void RequestTable::went_up(Time now, const std::string& address) {
  Link& link = links_[address];
  link.is_down = false;
  link.takes_packed_frames = false;
  link.late_at = kNoDeadline;
  link.failure.clear();
  ++link.statistics.connects;
  events_.push_back({ConnectionEvent::Kind::kConnected, address});
  link.state = State::kUp;
  link.refusal = Refusal::kNone;
  link.backoff.reset();
  auto waiting = std::move(link.waiting);
  link.waiting.clear();
  for (auto& [id, outgoing] : waiting) {
    if (pending_.contains(id)) dispatch(now, link, id, std::move(outgoing));
  }
}

void RequestTable::answered(Time now, const NetEvent& event) {
  strandlog::Result<wire::Answer> answer = wire::decode_answer(event.message.control);
  if (!answer.ok()) return;  // the request meets its deadline
  auto pending = pending_.find(answer->id);
  // A late answer, or one to a request that went over another link.
  if (pending == pending_.end() || pending->second.link != event.link) return;
  Link& link = links_[pending->second.address];
  link.heard = now;
  link.takes_packed_frames |= answer->reads_packed_frames;
  BrokerStatistics& counted = link.statistics;
  ++counted.responses;
  counted.received_bytes += event.message.byte_count();
  if (const auto sent = pending->second.timed_from) {
    const std::chrono::microseconds latency(now.us - sent->us);
    counted.latency = counted.latency.count() == 0 ? latency : (7 * counted.latency + latency) / 8;
  }
  ReplyHandler handler = close(pending).handler;
  handler(Reply{std::nullopt, std::move(*answer), event.message.blobs});
}

void RequestTable::drop(Time now, const std::string& address, const std::string& reason) {
  Link& link = links_[address];
  if (link.state == State::kIdle) return;
  if (link.state == State::kUp)
    events_.push_back({ConnectionEvent::Kind::kDisconnected, address, reason});
  link.is_down = true;
  LinkId gone = link.id;
  transport_.close(gone);
  addresses_.erase(gone);
  link.state = State::kIdle;
  link.id = {};
  link.not_before = now.plus_ms(link.backoff.next_ms());
  std::vector<uint64_t> lost;
  for (const auto& [id, pending] : pending_) {
    if (pending.link == gone) lost.push_back(id);
  }
  for (uint64_t id : lost) {
    fail(id, public_error(strandlog::Code::kUnreachable, address + ": " + reason, Written::kMaybe));
  }
}

void RequestTable::fail(uint64_t id, Error error) {
  auto pending = pending_.find(id);
  if (pending == pending_.end()) return;
  failed_.push_back({id, close(pending).handler, std::move(error)});
}

void RequestTable::expire(Time now) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    uint64_t id = deadlines_.begin()->second;
    Pending& pending = pending_[id];
    std::string address = pending.address;
    bool sent = pending.link != LinkId{};
    ++links_[address].statistics.timeouts;
    bool drop_link = sent && pending.drop_link_on_timeout;
    fail(id, sent ? public_error(strandlog::Code::kTimeout, address + ": the request timed out",
                                 Written::kMaybe)
                  : public_error(strandlog::Code::kUnreachable, address + ": cannot connect"));
    if (drop_link) drop(now, address, "the connection was dropped after a timeout");
  }
}

void RequestTable::deliver() {
  while (!failed_.empty()) {
    Failed failed = std::move(failed_.front());
    failed_.pop_front();
    Reply reply;
    reply.failure = std::move(failed.error);
    failed.handler(std::move(reply));
  }
}

void RequestTable::turn(Time now) {
  now_ = now;
  expire(now);
  for (auto& [address, link] : links_) {
    if (!link.waiting.empty()) want(now, address);
    if (now >= link.late_at) report_failure(link, address, "cannot connect");
  }
  deliver();
  for (const ConnectionEvent& event : std::exchange(events_, {})) {
    if (observer_) observer_(event);
  }
}

Time RequestTable::next_deadline() const {
  if (!failed_.empty() || (observer_ && !events_.empty())) return Time{0};
  Time next = deadlines_.empty() ? kNoDeadline : deadlines_.begin()->first;
  for (const auto& [address, link] : links_) {
    if (!link.waiting.empty() && link.state == State::kIdle) next = std::min(next, link.not_before);
    const Time silent_at = link.silent_at();
    next = std::min(next, silent_at > now_ ? silent_at : now_.plus_ms(kRouteAgainMs));
  }
  return next;
}

}  // namespace strandlog::client
