#include "broker/daemon/source_threads.h"

#include <condition_variable>
#include <deque>

#include "base/background_thread.h"
#include "base/text_file.h"
#include "wire/source/connection.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxSourceRoutes = 256, kMaxQueuedForSource = 1024;
// A broker reads no further request while its response waits, so these must fit the sockets'
// buffers.
constexpr size_t kPipelinedBytes = 16u << 10;
constexpr std::chrono::seconds kIdleRoute{60}, kRereadSource{1}, kReconnectSource{1};

}  // namespace

class SourceThreads::Channel {
 public:
  struct Request {
    uint64_t id = 0;
    std::vector<Bytes> pieces;
  };

  Channel(SourceThreads& owner, Route route)
      : owner_(owner),
        route_(std::move(route)),
        thread_(background_thread("link", [this] { run(); })) {}
  /// It has ended, or the owner is stopping.
  ~Channel() {
    {
      const std::lock_guard lock(owner_.mutex_);
      changed.notify_one();
    }
    thread_.join();
  }

  // Under the owner's mutex.
  std::deque<Request> queued;
  bool has_ended = false;
  std::condition_variable changed;

 private:
  using SteadyClock = std::chrono::steady_clock;

  void run() {
    for (std::deque<Request> requests = take(); !requests.empty(); requests = take()) {
      const Result<void> served = serve(requests);
      if (served.ok()) continue;
      connection_.reset();
      ++next_server_;
      for (const Request& one : requests)
        owner_.complete(one.id, Error{Code::kUnreachable, served.error().text});
    }
    connection_.reset();
  }

  std::deque<Request> take() {
    std::unique_lock lock(owner_.mutex_);
    changed.wait_for(lock, kIdleRoute, [this] { return !queued.empty() || owner_.is_stopping_; });
    if (owner_.is_stopping_) queued.clear();
    has_ended = queued.empty();
    return std::exchange(queued, {});
  }

  /// Removes the requests that it has completed.
  Result<void> serve(std::deque<Request>& requests) {
    while (!requests.empty()) {
      TRY(connect());
      if (const auto done = exchange(requests); !done.ok()) return at_peer(done.error());
    }
    return {};
  }

  Result<void> exchange(std::deque<Request>& requests) {
    size_t sent = 0;
    for (size_t bytes = 0; sent < requests.size(); ++sent) {
      bytes += total_bytes(requests[sent].pieces);
      if (sent > 0 && bytes > kPipelinedBytes) break;
      TRY(connection_->send(requests[sent].pieces));
    }
    for (; sent > 0; --sent, requests.pop_front()) {
      ASSIGN(Bytes frame, connection_->receive());
      owner_.complete(requests.front().id, Response{std::move(frame), number_});
    }
    return {};
  }

  // Failed logins in quick succession could lock the user out.
  Result<void> connect() {
    const std::string path = owner_.directory_ + "/" + route_.source + ".properties";
    const bool is_usable = connection_ && connection_->is_usable();
    if (is_usable && SteadyClock::now() < reread_at_) return {};
    reread_at_ = SteadyClock::now() + kRereadSource;
    ASSIGN(const std::string text, read_text_file(path, "the source's file"));
    if (std::exchange(text_, text) == text &&
        (is_usable || (!opened_.ok() && SteadyClock::now() < reconnect_at_)))
      return opened_;
    const auto profile = wire::SourceProfile::parse(text, owner_.directory_);
    opened_ = profile.ok() ? open(*profile)
                           : Error{Code::kInvalidArgument, path + ": " + profile.error().text};
    reconnect_at_ = SteadyClock::now() + kReconnectSource;
    return opened_;
  }

  Result<void> open(const wire::SourceProfile& profile) {
    if (route_.needs_verified_tls && !(profile.tls && profile.tls->checks_host)) {
      connection_.reset();
      return Error{Code::kDenied, "the source's file must turn on TLS and the check of host names"};
    }
    if (!owner_.may_log_in_ &&
        (profile.login || (profile.tls && !profile.tls->certificate.empty()))) {
      connection_.reset();
      return Error{
          Code::kConflict,
          "the source needs a login, and this cluster would serve its records to anonymous "
          "clients: give the brokers security.dir, or set security.allow.downgrade=true"};
    }
    std::vector<wire::HostPort> servers = profile.servers;
    if (!route_.address.empty()) {
      servers.clear();
      ASSIGN(servers.emplace_back(), wire::parse_host_port(route_.address));
    }
    number_ = ++owner_.last_connection_;
    for (size_t left = servers.size();; ++next_server_) {
      const wire::HostPort& server = servers[next_server_ % servers.size()];
      peer_ = server.text();
      const Result<void> opened = connection_.emplace(owner_.is_stopping_).open(profile, server);
      if (opened.ok()) return {};
      if (--left == 0 || owner_.is_stopping_) return at_peer(opened.error());
    }
  }

  Error at_peer(const Error& why) const {
    return {why.code, "cannot reach " + peer_ +
                          (route_.address.empty() ? ": " : ", which the source advertises: ") +
                          why.text};
  }

  SourceThreads& owner_;
  const Route route_;
  std::string text_, peer_;
  std::optional<wire::SourceConnection> connection_;
  Result<void> opened_;
  uint64_t number_ = 0;
  size_t next_server_ = 0;
  SteadyClock::time_point reread_at_, reconnect_at_;
  std::thread thread_;
};

SourceThreads::SourceThreads(std::string directory, bool may_log_in, std::function<void()> wake)
    : directory_(std::move(directory)), may_log_in_(may_log_in), wake_(std::move(wake)) {}

SourceThreads::~SourceThreads() { is_stopping_ = true; }

void SourceThreads::send(const Route& route, std::vector<Bytes> request, Done done) {
  const uint64_t id = completions_.expect(std::move(done));
  if (const auto queued = enqueue(route, id, std::move(request)); !queued.ok())
    complete(id, queued.error());
}

Result<void> SourceThreads::enqueue(const Route& route, uint64_t id, std::vector<Bytes> request) {
  if (directory_.empty())
    return Error{Code::kUnreachable, "link.sources.dir is not set: see docs/LINKS.md"};
  if (route.source.find_first_of(std::string_view("/\0", 2)) != std::string::npos)
    return Error{Code::kInvalidArgument, "this is not the name of a source"};
  std::vector<std::unique_ptr<Channel>> idle;  // joined after the mutex is released
  const std::lock_guard lock(mutex_);
  for (auto& [other, channel] : channels_) {
    if (channel->has_ended) idle.push_back(std::move(channel));
  }
  std::erase_if(channels_, [](const auto& one) { return !one.second; });
  if (!channels_.contains(route)) {
    if (channels_.size() >= kMaxSourceRoutes)
      return Error{Code::kBusy, "this broker has 256 connections to sources, which is the limit"};
    try {
      channels_.emplace(route, std::make_unique<Channel>(*this, route));
    } catch (const std::system_error& error) {
      return Error{Code::kBusy, std::string("cannot start a thread: ") + error.what()};
    }
  }
  Channel& channel = *channels_.at(route);
  if (channel.queued.size() >= kMaxQueuedForSource)
    return Error{Code::kBusy, "1024 requests are waiting for a broker of the source"};
  channel.queued.push_back({id, std::move(request)});
  channel.changed.notify_one();
  return {};
}

void SourceThreads::complete(uint64_t id, Result<Response> response) {
  completions_.complete(id, std::move(response));
  wake_();
}

}  // namespace strandlog::broker
