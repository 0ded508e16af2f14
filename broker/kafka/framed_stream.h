// FramedStream: size-prefixed messages on one byte stream.
#pragma once

#include <array>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "base/env.h"
#include "base/stream_server.h"

namespace strandlog::broker {

/// Reads a request only when asked to, and holds at most one incomplete request. Its buffer grows
/// with the bytes that arrive, not with the size that the client claims. Closes the stream when it
/// is destroyed.
class FramedStream {
 public:
  FramedStream(StreamServer& server, StreamId id, Time now)
      : server_(server), id_(id), active_at_(now) {}
  ~FramedStream() { server_.close(id_); }
  FramedStream(const FramedStream&) = delete;
  FramedStream& operator=(const FramedStream&) = delete;

  void on_event(StreamEvent::Kind kind);
  /// Reads at most the next request's size, and so notices that the client has closed. kClosed.
  Result<void> check_open(Time now);
  /// The next request without its size; nothing if it is not complete yet. kClosed, or kTooLarge
  /// for a size above `max_bytes`.
  Result<std::optional<Bytes>> read(Time now, uint64_t max_bytes);
  void send(std::vector<Bytes> pieces, Time now);
  /// Writes as much as the stream takes. kClosed.
  Result<void> flush(Time now);

  /// read() may make progress without a new event.
  bool has_input() const { return is_readable_ || (size_filled_ == size_field_.size() && !body_); }
  /// The size of the next request, if it is known and nothing else of it has been read.
  std::optional<size_t> unread_size() const;
  /// Of the incomplete request.
  size_t buffer_bytes() const { return capacity_; }
  size_t unsent_bytes() const { return unsent_bytes_; }
  /// When the incomplete request's buffer was allocated.
  Time reading_since() const { return reading_since_; }
  /// When the client last took bytes, or when there were none to take.
  Time written_at() const { return written_at_; }
  /// When a byte last moved in either direction.
  Time active_at() const { return active_at_; }

 private:
  /// Reads into `buffer` from `filled` on. True when it is full.
  Result<bool> fill(MutableByteView buffer, size_t& filled, Time now);
  void grow(size_t capacity);

  StreamServer& server_;
  StreamId id_;
  bool is_readable_ = true;
  bool is_writable_ = true;
  std::array<uint8_t, sizeof(uint32_t)> size_field_{};
  size_t size_filled_ = 0;
  std::shared_ptr<uint8_t[]> body_;
  size_t capacity_ = 0;
  size_t body_filled_ = 0;
  std::list<Bytes> unsent_;
  size_t unsent_bytes_ = 0;
  Time reading_since_;
  Time written_at_;
  Time active_at_;
};

}  // namespace strandlog::broker
