// The Transport over ZeroMQ; only the zmq_* files use the library.
#include "wire/zmq_transport.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <map>
#include <mutex>
#include <optional>
#include <random>
#include <system_error>
#include <utility>
#include <zmq.hpp>

#include "base/descriptors.h"
#include "base/endian.h"
#include "base/log.h"
#include "wire/incoming_links.h"
#include "wire/messages.h"
#include "wire/stream/poller.h"
#include "wire/zmq_inbound_guard.h"
#include "wire/zmq_outgoing_link.h"
#include "wire/zmq_send.h"
#include "wire/zmq_socket.h"
#include "wire/zmq_zap_handler.h"

namespace strandlog::wire {
namespace {

constexpr size_t kMaxIncomingLinks = 65536;
constexpr size_t kAsGoodAsRead = 64u << 10;
// Bounds of one poll().
constexpr size_t kPollMessages = 256;
constexpr size_t kPollBytes = 8u << 20;
constexpr size_t kPollFrames = 8192;
constexpr size_t kPollTurn = 8;  // messages of one socket before the next one's turn

// With CURVE, ZeroMQ's I/O threads encrypt. A broker then keeps the links that carry Raft's
// heartbeats away from clients and from its own large messages. A listener gives each connection to
// its least busy thread, where a heartbeat waits for one frame of each other connection at most.
constexpr int kEncryptingThreads = 9;
constexpr uint64_t kControlLinkThreads = 0b0'0000'0001;
constexpr uint64_t kBulkLinkThreads = 0b0'0000'0110;
constexpr uint64_t kClientListenerThreads = 0b0'0001'1000;
constexpr uint64_t kPeerListenerThreads = 0b1'1110'0000;

uint64_t cookie_of(int socket) {
  uint64_t cookie = 0;
  socklen_t size = sizeof cookie;
  return ::getsockopt(socket, SOL_SOCKET, SO_COOKIE, &cookie, &size) == 0 ? cookie : 0;
}

void note_socket(IncomingLinks::Entry& link, zmq::message_t& frame) {
  link.fd = zmq_msg_get(frame.handle(), ZMQ_SRCFD);
  link.socket_cookie = cookie_of(link.fd);
}

bool has_lost_socket(const IncomingLinks::Entry& link) {
  return cookie_of(link.fd) != link.socket_cookie;
}

// libzmq starts its threads with the first socket, and aborts if they get no descriptors.
zmq::context_t start_context(const ZmqOptions& options) {
  constexpr int kOtherDescriptors = 12;  // for the context, and for one connection
  const int threads = options.curve.admit ? kEncryptingThreads : 1;
  const int needed = 2 * threads + kOtherDescriptors;
  if (!has_free_descriptors(static_cast<size_t>(needed)))
    throw std::system_error(EMFILE, std::generic_category());
  zmq::context_t context(threads, options.max_sockets);
  const zmq::socket_t first(context, zmq::socket_type::pair);
  return context;
}

/// libzmq counts routing IDs up from rand(), which it does not seed, and aborts if a client has
/// chosen the next one. This seeds it for a moment, and then restores the program's own sequence.
class SeededRand {
 public:
  SeededRand() : before_(::initstate(std::random_device()(), state_.data(), state_.size())) {}
  ~SeededRand() { ::setstate(before_); }
  SeededRand(const SeededRand&) = delete;
  SeededRand& operator=(const SeededRand&) = delete;

 private:
  static inline std::mutex mutex;
  const std::lock_guard<std::mutex> lock_{mutex};
  alignas(int32_t) std::array<char, 128> state_{};
  char* before_;
};

struct Listener {
  ~Listener() { stop_monitor(inbox.socket); }

  Inbox inbox;
  std::unique_ptr<InboundGuard> guard;
  ConnectionVerdicts verdicts;
  uint16_t port = 0;
  std::string host;
};

void set_listener_options(zmq::socket_t& socket, const ZmqOptions& options) {
  set_common_options(socket, options);
  socket.set(zmq::sockopt::router_mandatory, true);
  // Without it, ZeroMQ keeps for ever what a second connection with a chosen routing id sends.
  socket.set(zmq::sockopt::router_handover, true);
  // TCP detects dead clients. A ZMTP heartbeat on a connection that was handed over would abort.
  socket.set(zmq::sockopt::tcp_keepalive, 1);
  socket.set(zmq::sockopt::tcp_keepalive_idle, 5);
  socket.set(zmq::sockopt::tcp_keepalive_intvl, 2);
  socket.set(zmq::sockopt::tcp_maxrt, 15'000);
}

}  // namespace

// ------------------------------------------------------------------------------------ transport

class ZmqTransport::Impl {
 public:
  explicit Impl(ZmqOptions options);
  ~Impl();

  Result<void> listen(ListenerKind kind, const std::string& address);
  LinkId connect(const std::string& address, uint64_t threads);
  std::optional<std::string> peer_host(LinkId link) {
    const IncomingLinks::Entry* entry = incoming_.find(link);
    // Without a cookie, the socket was closed before its first request was read.
    if (entry == nullptr || entry->socket_cookie == 0 || has_lost_socket(*entry))
      return std::nullopt;
    return peer_host_of(entry->fd);
  }
  bool is_connected(LinkId link) {
    const IncomingLinks::Entry* entry = incoming_.find(link);
    return entry && (entry->key.empty() || entry->fd < 0 ||
                     (entry->socket_cookie != 0 && !has_lost_socket(*entry)));
  }
  void reconnect() {
    for (auto& [id, link] : outgoing_) link->reconnect();
  }
  Result<void> change_listener_key(const security::SecretKey& key);
  void stop_admitting() { zap_.reset(); }
  void close(LinkId link);
  bool send(LinkId link, Message message);
  void poll(std::vector<NetEvent>& events);
  void wait(int64_t timeout_us, const std::vector<int>& fds);
  bool was_readable(int fd) const {
    return std::ranges::any_of(
        poll_items_, [fd](const pollfd& item) { return item.fd == fd && item.revents != 0; });
  }
  void wake();
  uint16_t bound_port(ListenerKind kind) const;
  uint64_t dropped_messages() const { return dropped_; }
  uint64_t closed_connections() const;
  uint64_t open_connections(ListenerKind kind) const {
    const auto listener = listeners_.find(kind);
    return listener == listeners_.end() ? 0 : listener->second.guard->open_connections();
  }

 private:
  LinkId fresh_link() { return {++last_link_}; }
  uint64_t affinity(uint64_t threads) const { return options_.curve.admit ? threads : 0; }
  bool identify(const Inbox& inbox, zmq::message_t& frame, NetEvent& event);
  bool acceptable(const Message& message) const;
  bool send_incoming(IncomingLinks::Entry& link, Message message);
  size_t message_limit(const Inbox& inbox) const {
    const bool is_from_client = inbox.incoming && inbox.listener == ListenerKind::kClient;
    return options_.message_limit(is_from_client);
  }
  /// What counts a message of this size while it waits. Null if there is no room.
  UnsentBytes queue_for(IncomingLinks::Entry& link, size_t bytes) const;
  template <typename Do>
  void for_each_source(Do&& act) {
    if (zap_) act(zap_->source());
    for (auto& [kind, listener] : listeners_) act(listener.inbox);
    for (auto& [id, link] : outgoing_) {
      if (!link->has_socket()) continue;
      act(link->inbox());
      act(link->monitor());
    }
  }
  void look(int timeout_ms, const std::vector<int>& fds);
  void receive(std::vector<NetEvent>& events);
  bool take_frame(Inbox& inbox, std::vector<NetEvent>& events);
  void take_route(Inbox& inbox, ByteView id, zmq::message_t& frame);
  void report_to_guard(const Inbox& inbox, int connection);

  ZmqOptions options_;
  zmq::context_t context_;
  int wake_fd_;
  std::optional<ZapHandler> zap_;
  std::atomic<uint64_t> client_baseline_ = UINT64_MAX, peer_baseline_ = UINT64_MAX;
  std::map<ListenerKind, Listener> listeners_;
  std::optional<NameResolver> resolver_;
  std::map<LinkId, std::unique_ptr<OutgoingLink>> outgoing_;
  IncomingLinks incoming_{kMaxIncomingLinks};
  UnsentBytes unsent_large_ = std::make_shared<UnsentCount>();  // of all incoming links
  std::vector<NetEvent> stillborn_;  // kDown of links that never got a socket
  Poller poller_;
  std::vector<pollfd> poll_items_;
  bool looked_ = false;  // since the last poll()
  std::vector<Inbox*> turns_;
  size_t first_turn_ = 0;
  uint64_t last_link_ = 0;
  uint64_t dropped_ = 0;
};

ZmqTransport::Impl::Impl(ZmqOptions options)
    : options_(options),
      context_(start_context(options)),
      wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  if (wake_fd_ < 0) throw std::system_error(errno, std::generic_category(), "eventfd");
  if (options_.curve.admit || options_.denial_of) {
    zap_.emplace(context_, options_.curve, [this](ListenerKind kind) {
      Listener& listener = listeners_.at(kind);
      return listener.verdicts.check(listener.guard->take_accepted(), options_.denial_of);
    });
  }
  resolver_.emplace(options_.lookup, [this] { wake(); });
}

ZmqTransport::Impl::~Impl() {
  outgoing_.clear();
  resolver_.reset();
  listeners_.clear();
  zap_.reset();
  context_.close();  // waits for what lingers, and for the release of all shared bytes
  ::close(wake_fd_);
}

// ----------------------------------------------------------------------- listen, connect, close

static Error listen_error(const std::string& address, int error) {
  std::string text = "cannot listen on " + address + ": ";
  if (error == EADDRINUSE) return {Code::kConflict, text + "address in use"};
  if (error == ENODEV || error == EADDRNOTAVAIL)
    return {Code::kInvalidArgument, text + "no such address or interface on this machine"};
  if (error == EINVAL) return {Code::kInvalidArgument, text + "not HOST:PORT"};
  return {Code::kIo, text + zmq_strerror(error)};
}

Result<void> ZmqTransport::Impl::listen(ListenerKind kind, const std::string& address) {
  if (listeners_.contains(kind))
    return Error{Code::kConflict, "cannot listen on " + address + ": listening already on port " +
                                      std::to_string(listeners_[kind].port)};
  ASSIGN(HostPort where, parse_host_port(address));
  auto hosts = local_addresses_of(where.host);
  if (!hosts.ok()) {
    return Error{hosts.error().code, "cannot listen on " + address + ": " + hosts.error().text};
  }
  try {
    Listener& listener = listeners_[kind];
    Inbox& inbox = listener.inbox;
    {
      const SeededRand seeded;
      inbox.open(context_, zmq::socket_type::router);
    }
    inbox.incoming = true;
    inbox.listener = kind;
    inbox.next = Inbox::Next::kRoute;
    set_listener_options(inbox.socket, options_);
    const bool is_for_clients = kind == ListenerKind::kClient;
    inbox.is_encrypted = options_.curve.listener_key.has_value();
    if (inbox.is_encrypted) ZapHandler::protect(inbox.socket, kind, *options_.curve.listener_key);
    uint64_t threads = is_for_clients ? kClientListenerThreads : kPeerListenerThreads;
    if (options_.denial_of) {
      ZapHandler::make_private(inbox.socket, kind);
      threads = std::bit_floor(threads);  // one thread reports an accept before its handshake
    }
    inbox.socket.set(zmq::sockopt::affinity, affinity(threads));
    inbox.socket.set(
        zmq::sockopt::maxmsgsize,
        (is_for_clients ? options_.max_client_frame_bytes : options_.max_message_bytes) +
            (inbox.is_encrypted ? int64_t{kCurveFrameOverhead} : 0));
    const uint64_t for_large = 2 * (message_limit(inbox) - ZmqOptions::kOrdinaryMessageBytes);
    const uint64_t backlog = options_.listener_backlog + for_large;
    listener.guard = std::make_unique<InboundGuard>(
        open_monitor(context_, inbox.socket, ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED),
        InboundLimits::Options{
            .message_bytes = message_limit(inbox),
            .connection_bytes = is_for_clients ? options_.client_backlog + for_large : backlog,
            .listener_bytes = backlog,
            .memory_growth_bytes = options_.backlog_memory + for_large},
        is_for_clients ? InboundGuard::ClosedBaselines{client_baseline_, peer_baseline_}
                       : InboundGuard::ClosedBaselines{peer_baseline_, client_baseline_},
        [limit = options_.max_connections, kind] { return limit ? limit(kind) : SIZE_MAX; },
        options_.owns_process);
    for (const std::string& host : *hosts) {
      inbox.socket.set(zmq::sockopt::ipv6, host.starts_with('['));
      const std::string endpoint = "tcp://" + HostPort{host, where.port}.text();
      if (retry_on_signal([&] { return zmq_bind(inbox.socket.handle(), endpoint.c_str()); }) != 0)
        throw zmq::error_t();
      std::string bound = inbox.socket.get(zmq::sockopt::last_endpoint);
      where.port = static_cast<uint16_t>(std::stoul(bound.substr(bound.rfind(':') + 1)));
      listener.guard->set_port(where.port);
    }
    listener.port = where.port;
    listener.host = where.host;
    return {};
  } catch (const zmq::error_t& e) {
    listeners_.erase(kind);
    return listen_error(address, e.num());
  } catch (const std::system_error& e) {
    listeners_.erase(kind);
    return listen_error(address, e.code().value());
  }
}

Result<void> ZmqTransport::Impl::change_listener_key(const security::SecretKey& key) {
  constexpr int kMaxBindAttempts = 2000;
  options_.curve.listener_key = key;
  std::map<ListenerKind, std::string> addresses;
  for (const auto& [kind, listener] : listeners_)
    addresses[kind] = HostPort{listener.host, listener.port}.text();
  listeners_.clear();
  for (const auto& [kind, address] : addresses) {
    auto bound = listen(kind, address);
    for (int attempt = 1; !bound.ok() && attempt < kMaxBindAttempts; ++attempt) {
      ::poll(nullptr, 0, 1);
      bound = listen(kind, address);
    }
    TRY(bound);
  }
  return {};
}

LinkId ZmqTransport::Impl::connect(const std::string& address, uint64_t threads) {
  LinkId id = fresh_link();
  auto target = parse_host_port(address);
  if (target.ok()) {
    outgoing_[id] = std::make_unique<OutgoingLink>(id, *target, context_, options_, *resolver_,
                                                   affinity(threads));
    return id;
  }
  LOG(kWarn, "cannot connect", kv("address", address), kv("reason", target.error().text));
  NetEvent down;
  down.kind = NetEvent::Kind::kDown;
  down.link = id;
  stillborn_.push_back(std::move(down));
  wake();
  return id;
}

void ZmqTransport::Impl::close(LinkId link) {
  incoming_.forget(link);
  outgoing_.erase(link);
}

uint64_t ZmqTransport::Impl::closed_connections() const {
  uint64_t closed = 0;
  for (const auto& [kind, listener] : listeners_) closed += listener.guard->closed_connections();
  return closed;
}

uint16_t ZmqTransport::Impl::bound_port(ListenerKind kind) const {
  auto known = listeners_.find(kind);
  return known == listeners_.end() ? uint16_t{0} : known->second.port;
}

// ---------------------------------------------------------------------------------------- send

bool ZmqTransport::Impl::acceptable(const Message& message) const {
  auto frame_limit = static_cast<size_t>(options_.max_message_bytes);
  bool fits = message.control.size() <= std::min(kMaxControlFrame, frame_limit) &&
              message.blobs.size() <= kMaxBlobFrames &&
              message.byte_count() <= options_.message_limit() &&
              std::all_of(message.blobs.begin(), message.blobs.end(),
                          [&](const Bytes& blob) { return blob.size() <= frame_limit; });
  if (!fits)
    LOG(kWarn, "message over the limits not sent", kv("control_bytes", message.control.size()),
        kv("blobs", message.blobs.size()), kv("bytes", message.byte_count()));
  return fits;
}

bool ZmqTransport::Impl::send(LinkId link, Message message) {
  if (!acceptable(message)) return false;
  if (auto known = outgoing_.find(link); known != outgoing_.end())
    return known->second->send(std::move(message));
  if (auto* known = incoming_.find(link)) return send_incoming(*known, std::move(message));
  return false;
}

UnsentBytes ZmqTransport::Impl::queue_for(IncomingLinks::Entry& link, size_t bytes) const {
  const size_t all = options_.queued_bytes_incoming;
  if (bytes > ZmqOptions::kOrdinaryMessageBytes) {
    if (!link.unsent_large) link.unsent_large = std::make_shared<UnsentCount>(unsent_large_);
    const bool has_room = link.unsent_large->bytes() < 2 * options_.queued_bytes_per_link &&
                          unsent_large_->bytes() < 2 * all;
    return has_room ? link.unsent_large : nullptr;
  }
  if (link.unsent->bytes() + bytes > options_.queued_bytes_per_link) return nullptr;
  // The last quarter is for those who read what they get, whatever others leave unread.
  const size_t limit = link.unsent->bytes() < kAsGoodAsRead ? all : all / 4 * 3;
  return incoming_.unsent_bytes() + bytes > limit ? nullptr : link.unsent;
}

bool ZmqTransport::Impl::send_incoming(IncomingLinks::Entry& link, Message message) {
  // A client that chose the routing ID of another must not get the responses for that one.
  if ((!link.key.empty() || options_.denial_of) && link.socket_cookie != 0 &&
      has_lost_socket(link)) {
    incoming_.forget(link.link);
    return false;
  }
  const UnsentBytes unsent = queue_for(link, message.byte_count());
  if (!unsent) return false;
  Inbox& inbox = listeners_.at(link.listener).inbox;
  inbox.may_have_news = true;
  int error = send_message(inbox.socket, link.route, std::move(message), unsent);
  if (error == EHOSTUNREACH) incoming_.forget(link.link);
  return error == 0;
}

// ---------------------------------------------------------------------------------------- poll

void ZmqTransport::Impl::poll(std::vector<NetEvent>& events) {
  for (NetEvent& down : stillborn_) events.push_back(std::move(down));
  stillborn_.clear();
  if (!looked_) look(0, {});
  looked_ = false;
  if (zap_) zap_->serve();
  // Before messages: a new connection is reported before what came through it.
  const auto now = std::chrono::steady_clock::now();
  for (auto& [id, link] : outgoing_) link->advance(now, events);
  receive(events);
  for (auto& [kind, listener] : listeners_)
    if (!listener.inbox.may_have_news) listener.guard->drained();
}

void ZmqTransport::Impl::receive(std::vector<NetEvent>& events) {
  turns_.clear();
  for (auto& [kind, listener] : listeners_) turns_.push_back(&listener.inbox);
  for (auto& [id, link] : outgoing_)
    if (link->has_socket()) turns_.push_back(&link->inbox());
  if (turns_.empty()) return;
  first_turn_ = (first_turn_ + 1) % turns_.size();
  std::rotate(turns_.begin(), turns_.begin() + static_cast<ptrdiff_t>(first_turn_), turns_.end());
  std::erase_if(turns_, [](const Inbox* inbox) { return !inbox->may_have_news; });

  size_t frames = 0;
  size_t bytes = 0;
  size_t most = events.size() + kPollMessages;
  while (!turns_.empty()) {
    size_t kept = 0;
    for (Inbox* inbox : turns_) {
      bool more = true;
      for (size_t end = events.size() + kPollTurn; more && events.size() < end;) {
        if (events.size() >= most || frames >= kPollFrames || bytes >= kPollBytes) return;
        size_t before = events.size();
        more = take_frame(*inbox, events);
        ++frames;
        if (events.size() > before) bytes += events.back().message.byte_count();
      }
      if (more) turns_[kept++] = inbox;
    }
    turns_.resize(kept);
  }
}

/// Takes one frame, if there is one, and adds the message it completes.
bool ZmqTransport::Impl::take_frame(Inbox& inbox, std::vector<NetEvent>& events) {
  auto frame = std::make_shared<zmq::message_t>();
  if (zmq_msg_recv(frame->handle(), inbox.socket.handle(), ZMQ_DONTWAIT) < 0) {
    inbox.may_have_news = errno != EAGAIN;
    return false;
  }
  bool more = frame->more();
  NetEvent event;
  ByteView view(frame->data<uint8_t>(), frame->size());
  if (inbox.next == Inbox::Next::kRoute) {
    take_route(inbox, view, *frame);
    if (more) return true;
    inbox.dropping = true;  // nothing but a routing id
  } else {
    inbox.bytes += view.size();
    const size_t overhead = inbox.is_encrypted ? kCurveFrameOverhead : 0;
    inbox.header_bytes += overhead + (view.size() + overhead > 255 ? 9 : 2);
    if (!more && inbox.is_encrypted && !inbox.dropping)
      inbox.dropping = !identify(inbox, *frame, event);
    if (!more && inbox.incoming) {
      const int connection = zmq_msg_get(frame->handle(), ZMQ_SRCFD);
      report_to_guard(inbox, connection);
      if (options_.denial_of)
        event.denial = listeners_.at(inbox.listener)
                           .verdicts.denial_of(connection, ZapHandler::check_number_of(*frame));
    }
    if (inbox.bytes > message_limit(inbox) || inbox.message.blobs.size() >= kMaxBlobFrames + 1)
      inbox.dropping = true;
    if (inbox.dropping) inbox.message = {};
    Bytes bytes(std::move(frame), view);
    if (inbox.next == Inbox::Next::kControl)
      inbox.message.control = std::move(bytes);
    else if (!inbox.dropping)
      inbox.message.blobs.push_back(std::move(bytes));
    inbox.next = Inbox::Next::kBlob;
    if (more) return true;
  }
  if (inbox.dropping || inbox.message.blobs.size() > kMaxBlobFrames) {
    ++dropped_;
  } else {
    event.link = inbox.link;
    event.listener = inbox.listener;
    event.incoming = inbox.incoming;
    event.message = std::move(inbox.message);
    events.push_back(std::move(event));
  }
  inbox.message = {};
  inbox.bytes = 0;
  inbox.header_bytes = 0;
  inbox.dropping = false;
  inbox.next = inbox.incoming ? Inbox::Next::kRoute : Inbox::Next::kControl;
  return true;
}

/// A link belongs to the key that used it first.
bool ZmqTransport::Impl::identify(const Inbox& inbox, zmq::message_t& frame, NetEvent& event) {
  IncomingLinks::Entry* link = incoming_.find(inbox.link);
  if (!link || !ZapHandler::identify(frame, event)) return false;
  if (link->key.empty()) {
    link->key = event.key;
    note_socket(*link, frame);
  }
  return link->key == event.key;
}

void ZmqTransport::Impl::report_to_guard(const Inbox& inbox, int connection) {
  InboundGuard& guard = *listeners_.at(inbox.listener).guard;
  guard.received(connection, inbox.bytes + inbox.header_bytes);
  if (inbox.bytes > message_limit(inbox)) guard.reject(connection, "message size");
}

/// Only ids the library made itself are known: zero and a number. A client that chose its own
/// could pass for another one.
void ZmqTransport::Impl::take_route(Inbox& inbox, ByteView id, zmq::message_t& frame) {
  inbox.next = Inbox::Next::kControl;
  inbox.dropping = id.size() != 5 || id[0] != 0;
  if (inbox.dropping) return;
  auto fresh = LinkId{last_link_ + 1};
  incoming_.forget_closed(has_lost_socket);  // a ROUTER socket does not report them
  auto& link = incoming_.meet(inbox.listener, load_be<uint32_t>(id.data() + 1), fresh);
  inbox.link = link.link;
  if (inbox.link != fresh) return;
  ++last_link_;
  note_socket(link, frame);
}

// ---------------------------------------------------------------------------------------- wait

void ZmqTransport::Impl::wait(int64_t timeout_us, const std::vector<int>& fds) {
  constexpr int64_t kLongestUs = 3600'000'000;
  const auto now = std::chrono::steady_clock::now();
  for (const auto& [id, link] : outgoing_) {
    const auto left = std::chrono::ceil<std::chrono::microseconds>(link->deadline() - now);
    timeout_us = std::min<int64_t>(timeout_us, left.count());
  }
  auto timeout_ms = static_cast<int>((std::clamp<int64_t>(timeout_us, 0, kLongestUs) + 999) / 1000);
  for_each_source([&](Source& source) {
    if (source.may_have_news) source.may_have_news = process_commands(source.socket);
    if (source.may_have_news) timeout_ms = 0;
  });
  look(timeout_ms, fds);
  looked_ = true;
  uint64_t wakes = 0;
  if (poll_items_[0].revents != 0) (void)!::read(wake_fd_, &wakes, sizeof wakes);
}

/// Finds out which sockets have news, which takes one call for all of them.
void ZmqTransport::Impl::look(int timeout_ms, const std::vector<int>& fds) {
  poll_items_.assign(1, {wake_fd_, POLLIN, 0});
  for (int fd : fds) poll_items_.push_back({fd, POLLIN, 0});
  size_t next = poll_items_.size();
  for_each_source([&](Source& source) {
    if (std::exchange(source.is_new, false)) poller_.reset();
    poll_items_.push_back({source.fd, POLLIN, 0});
  });
  // A signal ends the wait like an event: the caller looks around in any case.
  if (!poller_.poll(poll_items_, timeout_ms)) return;
  for_each_source([&](Source& source) {
    if (poll_items_[next++].revents != 0) source.may_have_news = true;
  });
}

void ZmqTransport::Impl::wake() {
  uint64_t one = 1;
  (void)!::write(wake_fd_, &one, sizeof one);  // fails only when a wake is pending already
}

// ---------------------------------------------------------------------------------- delegation

ZmqTransport::ZmqTransport(ZmqOptions options) : impl_(std::make_unique<Impl>(options)) {}
ZmqTransport::~ZmqTransport() = default;
Result<void> ZmqTransport::listen(ListenerKind kind, const std::string& address) {
  return impl_->listen(kind, address);
}
LinkId ZmqTransport::connect(const std::string& address) {
  return impl_->connect(address, kControlLinkThreads);
}
LinkId ZmqTransport::connect_bulk(const std::string& address) {
  return impl_->connect(address, kBulkLinkThreads);
}
bool ZmqTransport::is_connected(LinkId link) { return impl_->is_connected(link); }
std::optional<std::string> ZmqTransport::peer_host(LinkId link) { return impl_->peer_host(link); }
void ZmqTransport::reconnect() { impl_->reconnect(); }
Result<void> ZmqTransport::change_listener_key(const security::SecretKey& key) {
  return impl_->change_listener_key(key);
}
void ZmqTransport::stop_admitting() { impl_->stop_admitting(); }
void ZmqTransport::close(LinkId link) { impl_->close(link); }
bool ZmqTransport::send(LinkId link, Message message) {
  return impl_->send(link, std::move(message));
}
void ZmqTransport::poll(std::vector<NetEvent>& events) { impl_->poll(events); }
void ZmqTransport::wait(int64_t timeout_us, const std::vector<int>& fds) {
  impl_->wait(timeout_us, fds);
}
bool ZmqTransport::was_readable(int fd) const { return impl_->was_readable(fd); }
void ZmqTransport::wake() { impl_->wake(); }
uint16_t ZmqTransport::bound_port(ListenerKind kind) const { return impl_->bound_port(kind); }
uint64_t ZmqTransport::dropped_messages() const { return impl_->dropped_messages(); }
uint64_t ZmqTransport::closed_connections() const { return impl_->closed_connections(); }
uint64_t ZmqTransport::open_connections(ListenerKind kind) const {
  return impl_->open_connections(kind);
}

}  // namespace strandlog::wire
