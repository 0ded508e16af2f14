#include "wire/stream/tls_server.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/log.h"

namespace strandlog::wire {
namespace {
constexpr uint8_t kHandshakeRecordType = 0x16;
constexpr size_t kRecordBytes = 16u << 10;
constexpr size_t kReadAheadBytes = 64u << 10;
constexpr int64_t kLogFailureMs = 1000;
}  // namespace

/// One connection. OpenSSL reads from the inner stream, and writes to the server's buffer.
class TlsServer::Session {
 public:
  Session(TlsServer& server, StreamEvent opened) : server_(server), opened_(std::move(opened)) {}
  ~Session() {
    if (ssl_ && is_open && !is_broken_) {
      SSL_shutdown(ssl_.get());
      (void)flush();
      ERR_clear_error();
    }
    server_.inner_.close(opened_.stream);
  }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  /// True when the stream can be used.
  Result<bool> shake_hands();
  const StreamEvent& opened() const { return opened_; }
  Result<size_t> read(MutableByteView into);
  Result<size_t> write(std::span<const ByteView> pieces);
  /// Sends what OpenSSL has written. True if nothing is left.
  Result<bool> flush();

  bool is_open = false;
  bool is_queued = false;

 private:
  static BIO_METHOD* bio_method();
  void start_tls();
  Result<size_t> read_raw(MutableByteView into);
  /// For a call of OpenSSL that has not succeeded. No error if it only needs more input.
  Result<void> outcome_of(int result);
  Result<void> encrypt(ByteView bytes);

  TlsServer& server_;
  StreamEvent opened_;
  std::optional<uint8_t> first_byte_;  ///< read to recognize TLS, and not passed on yet
  std::shared_ptr<const TlsContext> context_;
  std::unique_ptr<SSL, decltype(&SSL_free)> ssl_{nullptr, SSL_free};
  std::vector<uint8_t> unsent_;
  bool is_broken_ = false;
};

BIO_METHOD* TlsServer::Session::bio_method() {
  static BIO_METHOD* const kMethod = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "stream");
    BIO_meth_set_ctrl(
        method, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    BIO_meth_set_read_ex(method, [](BIO* bio, char* data, size_t size, size_t* done) {
      const auto count = static_cast<Session*>(BIO_get_data(bio))
                             ->read_raw({reinterpret_cast<uint8_t*>(data), size});
      *done = count.ok() ? *count : 0;
      BIO_clear_retry_flags(bio);
      if (count.ok() && *count == 0) BIO_set_retry_read(bio);
      return *done > 0 ? 1 : 0;
    });
    BIO_meth_set_write_ex(method, [](BIO* bio, const char* data, size_t size, size_t* done) {
      std::vector<uint8_t>& output = static_cast<Session*>(BIO_get_data(bio))->server_.output_;
      const ByteView bytes = view_of({data, size});
      output.insert(output.end(), bytes.begin(), bytes.end());
      *done = size;
      return 1;
    });
    return method;
  }();
  return kMethod;
}

void TlsServer::Session::start_tls() {
  context_ = server_.contexts_.at(opened_.listener)();
  ssl_.reset(SSL_new(context_->handle()));
  BIO* bio = BIO_new(bio_method());
  CHECK(ssl_ && bio);
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  SSL_set_read_ahead(ssl_.get(), 1);
  SSL_set_default_read_buffer_len(ssl_.get(), kReadAheadBytes);
  SSL_set_accept_state(ssl_.get());
}

Result<size_t> TlsServer::Session::read_raw(MutableByteView into) {
  if (!first_byte_) return server_.inner_.read(opened_.stream, into);
  into[0] = *std::exchange(first_byte_, std::nullopt);
  return size_t{1};
}

Result<void> TlsServer::Session::outcome_of(int result) {
  const int reason = SSL_get_error(ssl_.get(), result);
  if (reason == SSL_ERROR_WANT_READ) return {};
  is_broken_ = true;
  std::string why = take_tls_error();
  if (const long verdict = SSL_get_verify_result(ssl_.get()); verdict != X509_V_OK)
    why.append(": ").append(X509_verify_cert_error_string(verdict));
  return Error{reason == SSL_ERROR_SSL ? Code::kDenied : Code::kClosed, why};
}

Result<bool> TlsServer::Session::shake_hands() {
  if (!server_.contexts_.at(opened_.listener)) return true;
  if (!ssl_) {
    uint8_t first = 0;
    ASSIGN(const size_t count, read_raw({&first, 1}));
    if (count == 0) return false;
    first_byte_ = first;
    if (first != kHandshakeRecordType) return true;
    start_tls();
  }
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_.get());
  const Result<void> outcome = result == 1 ? Result<void>() : outcome_of(result);
  const auto flushed = flush();  // also an alert
  if (!outcome.ok()) return outcome.error();
  if (!flushed.ok()) return flushed.error();
  if (result != 1) return false;
  opened_.is_encrypted = true;
  opened_.certificate = context_->client_of(ssl_.get());
  return true;
}

Result<size_t> TlsServer::Session::read(MutableByteView into) {
  if (!ssl_) return read_raw(into);
  if (is_broken_) return Error{Code::kClosed, "the connection broke"};
  size_t count = 0;
  ERR_clear_error();
  const int result = SSL_read_ex(ssl_.get(), into.data(), into.size(), &count);
  const bool is_alive = result == 1 || outcome_of(result).ok();
  // A read can produce a key update or an alert.
  const bool is_flushed = server_.output_.empty() || flush().ok();
  if (!is_alive || !is_flushed) return Error{Code::kClosed, "the connection ended"};
  return count;
}

Result<void> TlsServer::Session::encrypt(ByteView bytes) {
  size_t count = 0;
  if (bytes.empty() || SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &count) == 1) return {};
  is_broken_ = true;
  server_.output_.clear();
  return Error{Code::kClosed, take_tls_error()};
}

// Small pieces are gathered, because each call of OpenSSL makes a record.
Result<size_t> TlsServer::Session::write(std::span<const ByteView> pieces) {
  if (!ssl_) return server_.inner_.write(opened_.stream, pieces);
  if (is_broken_) return Error{Code::kClosed, "the connection broke"};
  ASSIGN(const bool has_room, flush());
  if (!has_room) return size_t{0};
  std::array<uint8_t, kRecordBytes> record;
  size_t gathered = 0;
  size_t taken = 0;
  for (ByteView piece : pieces) {
    piece = piece.first(std::min(piece.size(), kBytesPerWrite - taken));
    taken += piece.size();
    while (!piece.empty()) {
      const bool is_direct = gathered == 0 && piece.size() >= kRecordBytes;
      const ByteView part = piece.first(std::min(piece.size(), kRecordBytes - gathered));
      piece = piece.subspan(part.size());
      if (!is_direct) std::copy(part.begin(), part.end(), record.data() + gathered);
      gathered = (gathered + part.size()) % kRecordBytes;
      if (gathered == 0) TRY(encrypt(is_direct ? part : ByteView(record)));
    }
  }
  TRY(encrypt({record.data(), gathered}));
  TRY(flush());
  return taken;
}

Result<bool> TlsServer::Session::flush() {
  std::vector<uint8_t>& output = server_.output_;
  if (!unsent_.empty()) output.insert(output.begin(), unsent_.begin(), unsent_.end());
  ByteView rest = output;
  Result<size_t> count = size_t{1};
  while (!rest.empty() && count.ok() && *count > 0) {
    count = server_.inner_.write(opened_.stream, {&rest, 1});
    if (count.ok()) rest = rest.subspan(*count);
  }
  // Only a client that requests key updates and never reads can exceed this.
  const bool is_stuck = rest.size() > 2 * kBytesPerWrite;
  unsent_ = std::vector<uint8_t>(rest.begin(), rest.end());
  output.clear();
  if (is_stuck) return Error{Code::kClosed, "the client does not read"};
  if (!count.ok()) return count.error();
  return unsent_.empty();
}

TlsServer::TlsServer(StreamServer& inner, Clock& clock, std::vector<TlsSource> contexts)
    : inner_(inner), clock_(clock), contexts_(std::move(contexts)) {}

TlsServer::~TlsServer() = default;

void TlsServer::poll(std::vector<StreamEvent>& events) {
  inner_.poll(inner_events_);
  for (StreamEvent& event : inner_events_) on_event(std::move(event), events);
  inner_events_.clear();
  for (size_t step = 0; step < kHandshakeStepsPerPoll && !shaking_hands_.empty(); ++step) {
    shake_hands(shaking_hands_.front(), events);
    shaking_hands_.pop_front();
  }
  while (!deadlines_.empty() && deadlines_.begin()->second <= clock_.now())
    give_up(deadlines_.begin()->first, {Code::kTimeout, "it took more than 10 s"});
}

void TlsServer::on_event(StreamEvent event, std::vector<StreamEvent>& events) {
  const StreamId stream = event.stream;
  if (event.kind == StreamEvent::Kind::kOpened) {
    sessions_[stream] = std::make_unique<Session>(*this, event);
    deadlines_[stream] = clock_.now().plus_ms(kHandshakeMs);
  }
  const auto found = sessions_.find(stream);
  if (found == sessions_.end()) return;
  Session& session = *found->second;
  if (!session.is_open) {
    if (!std::exchange(session.is_queued, true)) shaking_hands_.push_back(stream);
    return;
  }
  if (event.kind == StreamEvent::Kind::kWritable)
    (void)session.flush();  // the user's next call fails too
  events.push_back(std::move(event));
}

void TlsServer::shake_hands(StreamId stream, std::vector<StreamEvent>& events) {
  const auto found = sessions_.find(stream);
  if (found == sessions_.end()) return;
  Session& session = *found->second;
  session.is_queued = false;
  const auto is_done = session.shake_hands();
  if (!is_done.ok()) return give_up(stream, is_done.error());
  if (!*is_done) return;
  session.is_open = true;
  deadlines_.erase(stream);
  events.push_back(session.opened());
}

void TlsServer::give_up(StreamId stream, const Error& why) {
  if (why.code != Code::kClosed) ++failed_handshakes_;
  if (why.code != Code::kClosed && clock_.now() >= next_log_) {
    next_log_ = clock_.now().plus_ms(kLogFailureMs);
    LOG(kWarn, "a TLS handshake failed", kv("client", sessions_.at(stream)->opened().peer_host),
        kv("why", why.text));
  }
  close(stream);
}

Result<size_t> TlsServer::read(StreamId stream, MutableByteView into) {
  return sessions_.at(stream)->read(into);
}

Result<size_t> TlsServer::write(StreamId stream, std::span<const ByteView> pieces) {
  return sessions_.at(stream)->write(pieces);
}

void TlsServer::close(StreamId stream) {
  deadlines_.erase(stream);
  sessions_.erase(stream);
}

}  // namespace strandlog::wire
