// ZmqTransport: the real Transport over ZeroMQ; ROUTER where it listens, DEALER where it connects.
#pragma once

#include <algorithm>
#include <memory>

#include "base/env.h"
#include "wire/host_address.h"
#include "wire/name_resolver.h"
#include "wire/security/connection_verdicts.h"
#include "wire/security/curve_options.h"

namespace strandlog::wire {

struct ZmqOptions {
  int64_t max_message_bytes = 13 << 20;       ///< one frame; a peer that sends more is dropped
  int64_t max_client_frame_bytes = 4 << 20;   ///< the same on the listener for clients
  int send_high_water_mark = 10000;           ///< messages; a backstop behind our own byte bounds
  size_t queued_bytes_per_link = 64u << 20;   ///< unsent bytes of one link; send() is false beyond
  size_t queued_bytes_incoming = 512u << 20;  ///< the same of all incoming links together; the last
                                              ///< quarter is for those with less than 64 KiB
  int max_sockets = 4096;                     ///< a link or a listener takes three

  // Limits of a listener. A connection that exceeds one is closed; see InboundLimits.
  uint64_t client_backlog = 128u << 20;    ///< received from one client and not yet polled
  uint64_t listener_backlog = 256u << 20;  ///< the same of one peer, and of all connections
  uint64_t backlog_memory = 192u << 20;    ///< growth of the process during a backlog
  /// False inside an application: its memory says nothing about a backlog, and any descriptor may
  /// be its own.
  bool owns_process = true;
  /// Asked on another thread at each new connection; unset: no limit.
  std::function<size_t(ListenerKind)> max_connections = {};

  NameResolver::Lookup lookup = resolve_host;  ///< for connect()
  CurveOptions curve = {};
  /// Set for a private broker, whose listeners have no key; see NetEvent::denial.
  ConnectionVerdicts::Check denial_of = {};

  /// Larger messages have send queues of their own, so that they cannot displace the others.
  static constexpr size_t kOrdinaryMessageBytes = 16u << 20;
  /// Of all frames of a message.
  size_t message_limit(bool is_from_client = false) const {
    const int64_t frame = is_from_client ? max_client_frame_bytes : max_message_bytes;
    return std::max(kOrdinaryMessageBytes, static_cast<size_t>(frame) + (3u << 20));
  }
};

/// Everything but wake() belongs to the thread that calls wait().
///
/// A link made by connect() connects, and connects again, by itself: kUp when the two sides have
/// shaken hands, kDown when that connection is gone, in turns. What is sent while it is not up
/// waits in a small queue (64 messages, 4 MiB) and goes out right before kUp is reported, unless
/// it is older than two seconds by then; a full queue makes send() false. What was handed to a
/// connection that breaks is gone. kDown comes at once for an address that can never work; such a
/// link stays down. Names are resolved in the background, and all their addresses are tried.
///
/// send() is also false for a message no receiver would take (kMaxControlFrame, kMaxBlobFrames,
/// max_message_bytes, message_limit()), and for an incoming link whose other end is gone. Closing
/// an incoming link only forgets it: a later message of that client is a new link. 65536 incoming
/// links are remembered; the one unused for longest is forgotten first.
class ZmqTransport : public Transport {
 public:
  explicit ZmqTransport(ZmqOptions options = {});
  /// Lets what was sent leave for at most 100 ms. Every Bytes handed in is released on return.
  ~ZmqTransport() override;

  /// One listener per kind. HOST is an address, interface or name of this machine, [v6] in
  /// brackets; every local address of a name is bound. Port 0 takes a free one. kConflict (in
  /// use), kInvalidArgument or kIo.
  Result<void> listen(ListenerKind kind, const std::string& address) override;
  LinkId connect(const std::string& address) override;
  LinkId connect_bulk(const std::string& address) override;
  /// Knows only of encrypted listeners.
  bool is_connected(LinkId link) override;
  std::optional<std::string> peer_host(LinkId link) override;
  /// Lets what was sent leave for at most 100 ms, without waiting for it.
  void close(LinkId link) override;
  bool send(LinkId link, Message message) override;
  /// At most 256 messages or about 8 MiB, taken from all sockets in turns.
  void poll(std::vector<NetEvent>& events) override;

  /// Blocks until something arrived, one of `fds` is readable, wake() was called, a signal came, a
  /// link needs poll() or the time is over (counted in whole milliseconds, rounded up).
  /// The `fds` must stay open as long as each call names them.
  void wait(int64_t timeout_us, const std::vector<int>& fds);
  /// Whether the last wait() found this one of its `fds` readable. Valid until poll().
  bool was_readable(int fd) const;
  /// Ends the connections of all links made by connect(). They connect again, with the current
  /// keys.
  void reconnect();
  /// Closes the listeners with their connections, and opens them again with this key. It blocks for
  /// the few milliseconds that ZeroMQ needs to release a port. After an error a port is closed.
  Result<void> change_listener_key(const security::SecretKey& key);
  /// Closes the ZAP handler. Encrypted listeners then admit no new connection.
  void stop_admitting();
  /// Ends a wait() from any thread; the next one, if there is none now.
  void wake();
  /// The port really bound for `kind` (when the address asked for port 0); 0 if not listening.
  uint16_t bound_port(ListenerKind kind) const;
  /// Messages from the network that broke a limit and were thrown away.
  uint64_t dropped_messages() const;
  /// Incoming connections that broke a limit and were closed.
  uint64_t closed_connections() const;
  uint64_t open_connections(ListenerKind kind) const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace strandlog::wire
