// TlsServer: a StreamServer that adds TLS to another one.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>

#include "base/env.h"
#include "base/stream_server.h"
#include "wire/stream/tls_context.h"

namespace strandlog::wire {

/// A stream is reported as opened after its handshake. One whose first byte does not begin a TLS
/// handshake is reported as not encrypted, and the user decides about it.
class TlsServer : public StreamServer {
 public:
  /// A connection that has not finished its handshake by then is closed.
  static constexpr int64_t kHandshakeMs = 10'000;
  /// A step can take a millisecond of CPU time.
  static constexpr size_t kHandshakeStepsPerPoll = 4;
  /// Also the most that waits for one slow reader.
  static constexpr size_t kBytesPerWrite = 256u << 10;

  /// One source for each listener. That of a listener without TLS is unset.
  TlsServer(StreamServer& inner, Clock& clock, std::vector<TlsSource> contexts);
  ~TlsServer() override;

  void poll(std::vector<StreamEvent>& events) override;
  Result<size_t> read(StreamId stream, MutableByteView into) override;
  Result<size_t> write(StreamId stream, std::span<const ByteView> pieces) override;
  void close(StreamId stream) override;

  /// poll() has work without a new event of the inner server.
  bool has_handshakes_waiting() const { return !shaking_hands_.empty(); }
  uint64_t failed_handshakes() const { return failed_handshakes_; }

 private:
  class Session;

  void on_event(StreamEvent event, std::vector<StreamEvent>& events);
  void shake_hands(StreamId stream, std::vector<StreamEvent>& events);
  void give_up(StreamId stream, const Error& why);

  StreamServer& inner_;
  Clock& clock_;
  std::vector<TlsSource> contexts_;
  std::vector<uint8_t> output_;  ///< what OpenSSL writes during one call, for any session
  std::map<StreamId, std::unique_ptr<Session>> sessions_;
  std::map<StreamId, Time> deadlines_;  ///< of handshakes; they rise with the IDs
  std::deque<StreamId> shaking_hands_;  ///< those that have input
  std::vector<StreamEvent> inner_events_;
  uint64_t failed_handshakes_ = 0;
  Time next_log_;
};

}  // namespace strandlog::wire
