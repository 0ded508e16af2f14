// One message, frame by frame; what is long is not copied.
#include "wire/zmq_send.h"

#include <array>
#include <cerrno>
#include <memory>
#include <utility>

#include "base/endian.h"
#include "wire/zmq_socket.h"

namespace strandlog::wire {
namespace {

constexpr size_t kCopyBelow = 1024;  // a smaller frame is cheaper to copy than to share

/// Keeps shared bytes alive until the library has written them.
struct Held {
  Bytes bytes;
  UnsentBytes unsent;
  size_t count;
};

/// Runs on the library's thread; the count in Bytes and `unsent` are atomic.
void release(void*, void* hint) {
  std::unique_ptr<Held> held(static_cast<Held*>(hint));
  held->unsent->remove(held->count);
}

/// A frame that shares `bytes` and answers for `count` unsent bytes.
zmq::message_t shared_frame(Bytes bytes, const UnsentBytes& unsent, size_t count) {
  if (bytes.empty()) return zmq::message_t();
  // The library only reads what it sends; its interface has no const.
  void* data = const_cast<uint8_t*>(bytes.data());
  size_t size = bytes.size();
  auto held = std::make_unique<Held>(Held{std::move(bytes), unsent, count});
  zmq::message_t frame(data, size, release, held.get());
  (void)held.release();  // NOLINT: now release() owns it
  unsent->add(count);
  return frame;
}

/// One multipart message on its way out. The first frame decides; if a later one fails then the
/// connection broke, and the rest is handed over all the same so that the socket finds the end.
class Sending {
 public:
  explicit Sending(zmq::socket_t& socket) : socket_(socket) {}

  /// 0, or the errno of the first frame: nothing was sent.
  int frame(zmq::message_t frame, bool more) {
    int flags = ZMQ_DONTWAIT | (more ? ZMQ_SNDMORE : 0);
    // A frame that a signal left out would shift the following ones to other items of the request.
    auto send = [&] { return zmq_msg_send(frame.handle(), socket_.handle(), flags); };
    bool sent = retry_on_signal(send) >= 0;
    if (!sent && first_ && errno == EAGAIN) {
      (void)process_commands(socket_);
      sent = retry_on_signal(send) >= 0;
    }
    if (!sent && first_) return errno;
    broken_ = broken_ || !sent;
    first_ = false;
    return 0;
  }
  bool broken() const { return broken_; }

 private:
  zmq::socket_t& socket_;
  bool first_ = true;
  bool broken_ = false;
};

}  // namespace

bool process_commands(zmq::socket_t& socket) {
  int events = 0;
  size_t size = sizeof events;
  auto ask = [&] { return zmq_getsockopt(socket.handle(), ZMQ_EVENTS, &events, &size); };
  if (retry_on_signal(ask) != 0) return true;
  return (events & ZMQ_POLLIN) != 0;
}

int send_message(zmq::socket_t& socket, std::optional<uint32_t> route, Message message,
                 const UnsentBytes& unsent) {
  Sending sending(socket);
  if (route) {
    std::array<uint8_t, 5> id{};
    store_be(id.data() + 1, *route);
    if (int error = sending.frame(zmq::message_t(id.data(), id.size()), true)) return error;
  }
  // The control frame answers for the copied frames, too: they are written right after it.
  size_t count = message.control.size();
  for (const Bytes& blob : message.blobs) count += blob.size() < kCopyBelow ? blob.size() : 0;
  zmq::message_t control = shared_frame(std::move(message.control), unsent, count);
  if (int error = sending.frame(std::move(control), !message.blobs.empty())) return error;
  for (size_t i = 0; i < message.blobs.size(); ++i) {
    Bytes& blob = message.blobs[i];
    size_t size = blob.size();
    zmq::message_t frame = size < kCopyBelow ? zmq::message_t(blob.data(), size)
                                             : shared_frame(std::move(blob), unsent, size);
    (void)sending.frame(std::move(frame), i + 1 < message.blobs.size());
  }
  return sending.broken() ? EHOSTUNREACH : 0;
}

}  // namespace strandlog::wire
