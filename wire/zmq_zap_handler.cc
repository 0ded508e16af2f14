#include "wire/zmq_zap_handler.h"

#include <array>
#include <vector>

#include "base/decimal.h"
#include "base/security/acl.h"

namespace strandlog::wire {
namespace {

// ZMQ_ZAP_ENFORCE_DOMAIN. Debian's header hides the name, but its library has the option. Without
// it, a listener whose handler is gone admits every key.
constexpr int kEnforceZapDomain = 93;
constexpr size_t kZapRequestsPerPoll = 64;
enum ZapField : size_t {
  kZapVersion,
  kZapId,
  kZapDomain,
  kZapAddress,
  kZapRoute,
  kZapMechanism,
  kZapKey,
  kZapFields
};

const char* zap_domain(ListenerKind kind) {
  return kind == ListenerKind::kPeer ? "peer" : "client";
}

std::vector<std::string> receive_zap_request(zmq::socket_t& socket) {
  std::vector<std::string> fields;
  zmq::message_t frame;
  do {
    if (retry_on_signal(
            [&] { return zmq_msg_recv(frame.handle(), socket.handle(), ZMQ_DONTWAIT); }) < 0)
      break;
    fields.push_back(frame.to_string());
  } while (frame.more());
  return fields;
}

}  // namespace

ZapHandler::ZapHandler(zmq::context_t& context, const CurveOptions& options, CheckUsers check_users)
    : options_(options), check_users_(std::move(check_users)) {
  source_.open(context, zmq::socket_type::rep);
  source_.socket.set(zmq::sockopt::linger, 0);
  source_.socket.bind("inproc://zeromq.zap.01");
}

void ZapHandler::protect(zmq::socket_t& listener, ListenerKind kind,
                         const security::SecretKey& key) {
  listener.set(zmq::sockopt::curve_server, true);
  listener.set(zmq::sockopt::curve_secretkey, zmq::buffer(key.bytes));
  make_private(listener, kind);
}

void ZapHandler::make_private(zmq::socket_t& listener, ListenerKind kind) {
  const int on = 1;
  listener.set(zmq::sockopt::zap_domain, zap_domain(kind));
  if (zmq_setsockopt(listener.handle(), kEnforceZapDomain, &on, sizeof on) != 0)
    throw zmq::error_t();
}

void ZapHandler::serve() {
  for (size_t served = 0; served < kZapRequestsPerPoll && source_.may_have_news; ++served) {
    std::vector<std::string> request = receive_zap_request(source_.socket);
    source_.may_have_news = !request.empty();
    if (request.empty()) return;
    const bool is_curve = request.size() == kZapFields && request[kZapMechanism] == "CURVE" &&
                          request[kZapKey].size() == security::kKeyBytes;
    request.resize(kZapFields);
    const auto kind = request[kZapDomain] == zap_domain(ListenerKind::kPeer)
                          ? ListenerKind::kPeer
                          : ListenerKind::kClient;
    const std::string host = security::canonical_host(request[kZapAddress]);
    // A user who is refused gets the reason in response to each request.
    const bool is_plain = request[kZapMechanism] == "NULL";
    Admission admission = is_plain ? Admission::kAdmitted : Admission::kRejected;
    if (is_curve) admission = options_.admit(kind, {request[kZapKey]}, host);
    // With 300, "temporary error", libzmq would leave the client waiting.
    const char* status = admission == Admission::kAdmitted   ? "200"
                         : admission == Admission::kRejected ? "400"
                                                             : "500";
    // A client's own "User-Id" property counts unless this one is set.
    const std::string user_id =
        is_plain ? std::to_string(check_users_(kind)) : security::to_hex(request[kZapKey]) + host;
    const std::array<std::string, 6> reply = {"1.0", request[kZapId], status, "", user_id, ""};
    for (size_t i = 0; i < reply.size(); ++i) {
      const int flags = ZMQ_DONTWAIT | (i + 1 < reply.size() ? ZMQ_SNDMORE : 0);
      retry_on_signal([&] {
        return zmq_send(source_.socket.handle(), reply[i].data(), reply[i].size(), flags);
      });
    }
  }
}

uint64_t ZapHandler::check_number_of(zmq::message_t& frame) {
  const char* property = zmq_msg_gets(frame.handle(), "User-Id");
  return parse_decimal<uint64_t>(property != nullptr ? property : "").value_or(0);
}

bool ZapHandler::identify(zmq::message_t& frame, NetEvent& event) {
  constexpr size_t kDigits = 2 * security::kKeyBytes;
  const char* property = zmq_msg_gets(frame.handle(), "User-Id");
  const std::string_view user_id = property ? property : "";
  auto key =
      user_id.size() >= kDigits ? security::from_hex(user_id.substr(0, kDigits)) : std::nullopt;
  if (!key) return false;
  event.key = std::move(*key);
  event.host = user_id.substr(kDigits);
  return true;
}

}  // namespace strandlog::wire
