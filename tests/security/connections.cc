#include "tests/security/connections.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <csignal>

#include "base/endian.h"
#include "base/system_env.h"
#include "wire/codec.h"

namespace strandlog::matrix {
namespace {

constexpr int64_t kPatienceMs = 60'000;

wire::ZmqOptions options_with(const std::optional<security::KeyFile>& keys) {
  if (!keys) return {};
  return {.curve = {[file = std::make_shared<const security::KeyFile>(*keys)] { return file; }}};
}

std::vector<NetEvent> next_events(wire::ZmqTransport& transport, int64_t ms) {
  std::vector<NetEvent> events;
  for (const Time end = SystemClock().now().plus_ms(ms);
       events.empty() && SystemClock().now() < end;) {
    transport.wait(10'000, {});
    transport.poll(events);
  }
  return events;
}

}  // namespace

ZmqConnection::ZmqConnection(int port, const std::optional<security::KeyFile>& keys)
    : transport_(options_with(keys)),
      link_(transport_.connect("127.0.0.1:" + std::to_string(port))) {
  is_up_ = next_events(transport_, kPatienceMs).at(0).kind == NetEvent::Kind::kUp;
}

void ZmqConnection::send(Message message) { CHECK(transport_.send(link_, std::move(message))); }

Message ZmqConnection::call(const wire::RequestBody& body, std::vector<Bytes> frames) {
  wire::Request request;
  request.body = body;
  request.on_behalf_of = {"admin", "127.0.0.1"};  // the client port must ignore it
  send({wire::encode(request), std::move(frames)});
  return next_events(transport_, kPatienceMs).at(0).message;
}

size_t ZmqConnection::count_responses(int64_t ms) {
  size_t count = 0;
  for (const Time end = SystemClock().now().plus_ms(ms); SystemClock().now() < end;) {
    for (const NetEvent& event : next_events(transport_, 10))
      count += event.kind == NetEvent::Kind::kMessage ? 1 : 0;
  }
  return count;
}

KafkaConnection::KafkaConnection(int port, bool is_encrypted)
    : socket_(::socket(AF_INET, SOCK_STREAM, 0)) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  const int on = 1;
  setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const sockaddr_in address{
      AF_INET, htons(static_cast<uint16_t>(port)), {htonl(INADDR_LOOPBACK)}, {}};
  CHECK(::connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
  if (!is_encrypted) return;
  static SSL_CTX* const kContext = SSL_CTX_new(TLS_client_method());
  tls_ = SSL_new(kContext);
  CHECK(SSL_set_fd(tls_, socket_) == 1 && SSL_connect(tls_) == 1);
}

KafkaConnection::~KafkaConnection() {
  SSL_free(tls_);
  ::close(socket_);
}

bool KafkaConnection::log_in(const std::string& user, const std::string& password) {
  if (!call(kafka::SaslHandshakeRequest{"PLAIN"})) return false;
  const auto response = call(kafka::SaslAuthenticateRequest{'\0' + user + '\0' + password});
  return response && response->error == kafka::ErrorCode::kNone;
}

bool KafkaConnection::read(MutableByteView into) {
  while (!into.empty()) {
    const ssize_t count = tls_ ? SSL_read(tls_, into.data(), static_cast<int>(into.size()))
                               : ::read(socket_, into.data(), into.size());
    if (count <= 0) return false;
    into = into.subspan(static_cast<size_t>(count));
  }
  return true;
}

std::optional<Bytes> KafkaConnection::exchange(const std::vector<Bytes>& request) {
  for (const Bytes& piece : request) {
    const ssize_t count = tls_ ? SSL_write(tls_, piece.data(), static_cast<int>(piece.size()))
                               : ::write(socket_, piece.data(), piece.size());
    if (count <= 0) return std::nullopt;
  }
  std::vector<uint8_t> bytes(sizeof(uint32_t));
  if (!read(bytes)) return std::nullopt;
  bytes.resize(load_be<uint32_t>(bytes.data()));
  if (!read(bytes)) return std::nullopt;
  return Bytes::take(std::move(bytes));
}

}  // namespace strandlog::matrix
