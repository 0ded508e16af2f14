#include "wire/zmq_socket.h"

#include <atomic>

#include "base/endian.h"
#include "wire/zmq_zap_handler.h"

namespace strandlog::wire {

void set_common_options(zmq::socket_t& socket, const ZmqOptions& options) {
  socket.set(zmq::sockopt::maxmsgsize,
             options.max_message_bytes + (options.curve.keys ? int64_t{kCurveFrameOverhead} : 0));
  socket.set(zmq::sockopt::sndhwm, options.send_high_water_mark);
  // libzmq 4.3 aborts the process if a connection is reset at its receive high-water mark and a
  // heartbeat follows, from either side. InboundGuard limits the receive queues instead.
  socket.set(zmq::sockopt::rcvhwm, 0);
  socket.set(zmq::sockopt::handshake_ivl, 3000);
  socket.set(zmq::sockopt::linger, 100);
}

Source open_monitor(zmq::context_t& context, zmq::socket_t& socket, int events) {
  static std::atomic<uint64_t> count{0};
  const std::string name = "inproc://monitor-" + std::to_string(++count);
  Source monitor;
  monitor.open(context, zmq::socket_type::pair);
  monitor.socket.set(zmq::sockopt::linger, 0);
  monitor.socket.set(zmq::sockopt::rcvhwm, 0);  // a full monitor would block the I/O thread
  if (retry_on_signal([&] { return zmq_socket_monitor(socket.handle(), name.c_str(), events); }) ||
      retry_on_signal([&] { return zmq_connect(monitor.socket.handle(), name.c_str()); })) {
    throw zmq::error_t();
  }
  return monitor;
}

void stop_monitor(zmq::socket_t& socket) {
  if (socket) (void)zmq_socket_monitor(socket.handle(), nullptr, 0);
}

std::optional<MonitorEvent> next_monitor_event(Source& monitor) {
  auto receive = [&](zmq::message_t& frame) {
    return retry_on_signal([&] {
             return zmq_msg_recv(frame.handle(), monitor.socket.handle(), ZMQ_DONTWAIT);
           }) >= 0;
  };
  zmq::message_t event;
  zmq::message_t endpoint;
  if (!monitor.may_have_news || !receive(event) || !receive(endpoint)) {
    monitor.may_have_news = false;
    return std::nullopt;
  }
  const uint8_t* bytes = event.data<uint8_t>();
  return MonitorEvent{load_le<uint16_t>(bytes), static_cast<int>(load_le<uint32_t>(bytes + 2))};
}

}  // namespace strandlog::wire
