// OutgoingLink: a link made by connect(), which keeps reconnecting until it is closed.
#pragma once

#include <chrono>
#include <deque>
#include <string>
#include <vector>

#include "wire/host_address.h"
#include "wire/incoming_links.h"
#include "wire/link_liveness.h"
#include "wire/name_resolver.h"
#include "wire/security/greeting_probe.h"
#include "wire/zmq_socket.h"

namespace strandlog::wire {

/// Every attempt uses a new DEALER socket and one IP address. ZeroMQ's own reconnection is not
/// used: it resolves names on its only I/O thread, tries one address, and stops for good after a
/// protocol error.
///
/// The link cannot know which key the listener has. After a failed handshake it tries the next of
/// the cluster's keys, and then plaintext if that is allowed.
class OutgoingLink {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  OutgoingLink(LinkId id, HostPort target, zmq::context_t& context, const ZmqOptions& options,
               NameResolver& resolver, uint64_t affinity);
  ~OutgoingLink();
  OutgoingLink(const OutgoingLink&) = delete;
  OutgoingLink& operator=(const OutgoingLink&) = delete;

  bool send(Message message);
  /// Reports kUp and kDown, and starts or gives up attempts. Due by deadline(), when a lookup has
  /// finished, and when monitor() has news.
  void advance(TimePoint now, std::vector<NetEvent>& events);
  TimePoint deadline() const { return probe_ ? std::min(deadline_, probe_at_) : deadline_; }
  /// The next advance() ends the connection, or the attempt.
  void reconnect();

  /// False between attempts; inbox() and monitor() have no socket then.
  bool has_socket() const { return monitor_.fd >= 0; }
  Inbox& inbox() { return inbox_; }
  Source& monitor() { return monitor_; }

 private:
  enum class State { kResolving, kBackingOff, kConnecting, kUp };
  struct Waiting {
    Message message;
    TimePoint since;
  };

  void start_round(TimePoint now);
  void connect_next(TimePoint now);
  void on_handshake(TimePoint now, std::vector<NetEvent>& events);
  void on_failure(TimePoint now, std::vector<NetEvent>& events);
  void on_deadline(TimePoint now, std::vector<NetEvent>& events);
  void choose_mechanism(zmq::socket_t& socket);
  void advance_probe(TimePoint now, std::vector<NetEvent>& events);
  void on_failed_handshake(TimePoint now, const MonitorEvent& event, std::vector<NetEvent>& events);
  void close_socket();

  const LinkId id_;
  const HostPort target_;
  zmq::context_t& context_;
  const ZmqOptions& options_;
  NameResolver& resolver_;
  const uint64_t affinity_;

  State state_ = State::kBackingOff;
  TimePoint deadline_;
  std::chrono::milliseconds backoff_;
  std::vector<std::string> untried_;  ///< IP addresses left in this round of attempts
  Inbox inbox_;
  Source monitor_;
  int connection_fd_ = -1;
  LinkLiveness liveness_;
  bool lacked_descriptor_ = false;  ///< and that is not reported yet
  bool must_reconnect_ = false;

  size_t choice_ = 0;          ///< counts through the cluster's keys and plaintext
  size_t choices_ = 1;         ///< as of the last attempt
  size_t failed_choices_ = 0;  ///< since the last success or refusal
  std::string ip_;             ///< of the last attempt
  std::optional<GreetingProbe> probe_;
  TimePoint probe_at_;
  TimePoint probe_ends_;

  UnsentBytes unsent_ = std::make_shared<UnsentCount>();
  UnsentBytes unsent_large_ = std::make_shared<UnsentCount>();
  std::deque<Waiting> waiting_;  ///< while not up
  size_t waiting_bytes_ = 0;
};

}  // namespace strandlog::wire
