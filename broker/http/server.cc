#include "broker/http/server.h"

#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <list>
#include <optional>
#include <thread>
#include <utility>  // Boost 1.74's Asio needs it first
#include <vector>

// clang-format off
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/detect_ssl.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>
// clang-format on

#include "base/background_thread.h"
#include "base/security/acl.h"
#include "wire/host_address.h"

namespace strandlog::http {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using asio::ip::tcp;

// For tokens that list hundreds of groups. Beast throws if one header reaches 64 KiB.
constexpr uint32_t kMaxHeaderBytes = 60u << 10;
constexpr uint64_t kMaxBodyBytes = 1u << 20;
constexpr std::chrono::seconds kReadTimeout{10};
constexpr std::chrono::seconds kWriteTimeout{30};
constexpr std::chrono::milliseconds kAcceptPause{100};  // after an error, such as EMFILE
constexpr int kNiceness = 5;  // on a busy machine, the event loop runs first

constexpr const char* kContentSecurityPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'";

/// An io_context with threads of its own.
class Threads {
 public:
  Threads() = default;
  ~Threads() { stop(); }

  void start(size_t count) {
    for (size_t i = 0; i < count; ++i) {
      threads_.push_back(background_thread("http", [this] {
        const auto self = static_cast<id_t>(gettid());
        setpriority(PRIO_PROCESS, self, getpriority(PRIO_PROCESS, self) + kNiceness);
        const auto keeps_running = asio::make_work_guard(context);
        context.run();
      }));
    }
  }
  void stop() {
    context.stop();
    for (std::thread& thread : std::exchange(threads_, {})) thread.join();
  }

  asio::io_context context;
  size_t queued = 0;  ///< of the connections' thread

 private:
  std::vector<std::thread> threads_;
};

struct Connection {
  explicit Connection(tcp::socket socket) : stream(std::move(socket)) {}

  template <class Use>
  void with_stream(const Use& use) {
    if (tls) return use(*tls);
    use(stream);
  }

  beast::tcp_stream stream;
  std::optional<asio::ssl::stream<beast::tcp_stream&>> tls;
  Client client;
  beast::flat_buffer input{kMaxHeaderBytes + 1024};  ///< so no header reaches 64 KiB
  std::optional<beast::http::request_parser<beast::http::string_body>> parser;
  beast::http::response<beast::http::span_body<const char>> response;
  std::shared_ptr<const std::string> body;
  bool is_being_handled = false;
};
using ConnectionPtr = std::shared_ptr<Connection>;

// Its client may have continued without the change, and would not expect it later. One that only
// closes its sending side after the request looks the same, so a prompt action always runs.
bool is_abandoned(const Request& action, int socket) {
  pollfd closed{socket, POLLRDHUP, 0};
  return std::chrono::steady_clock::now() > action.arrived + Server::kAbandonedAfter &&
         ::poll(&closed, 1, 0) > 0;
}

class BeastServer : public Server {
 public:
  BeastServer(Handler& handler, wire::TlsSource tls, wire::LocalUsers* users)
      : handler_(handler), tls_(std::move(tls)), users_(users) {}
  ~BeastServer() override {
    io_.stop();
    for (Threads& workers : workers_) workers.stop();
  }

  Result<void> bind(const std::string& ip, uint16_t port);
  void start();
  uint64_t connections() const override { return connection_count_; }

 private:
  Threads& workers_of(Queue queue) { return workers_.at(static_cast<size_t>(queue) - 1); }
  void accept(tcp::acceptor& acceptor);
  void admit(tcp::socket socket);
  void detect_tls(const ConnectionPtr& connection);
  void shake_hands(const ConnectionPtr& connection);
  void read(const ConnectionPtr& connection);
  void on_request(const ConnectionPtr& connection, beast::error_code error);
  Response handle(const Request& request);
  void write(const ConnectionPtr& connection, const Response& response, bool keeps_alive);
  void close(const ConnectionPtr& connection);

  Handler& handler_;
  const wire::TlsSource tls_;
  wire::LocalUsers* users_;
  Threads io_;  // everything below uses its context
  std::list<tcp::acceptor> acceptors_;
  std::list<ConnectionPtr> connections_;  ///< the least recently active first
  std::atomic<uint64_t> connection_count_ = 0;
  std::array<Threads, 4> workers_;
};

Result<void> BeastServer::bind(const std::string& ip, uint16_t port) {
  const std::string plain = ip == "*"             ? "0.0.0.0"
                            : ip.starts_with('[') ? ip.substr(1, ip.size() - 2)
                                                  : ip;
  try {
    acceptors_.emplace_back(io_.context, tcp::endpoint(asio::ip::make_address(plain), port));
  } catch (const boost::system::system_error& error) {
    return Error{Code::kInvalidArgument, "listen.http: cannot listen on " + ip + ":" +
                                             std::to_string(port) + ": " + error.code().message()};
  }
  return {};
}

void BeastServer::start() {
  for (tcp::acceptor& acceptor : acceptors_) accept(acceptor);
  workers_of(Queue::kProbe).start(1);
  workers_of(Queue::kMetrics).start(1);
  workers_of(Queue::kApi).start(2);
  workers_of(Queue::kActions).start(kActionThreads);
  io_.start(1);
}

void BeastServer::accept(tcp::acceptor& acceptor) {
  acceptor.async_accept([this, &acceptor](beast::error_code error, tcp::socket socket) {
    if (!error) {
      admit(std::move(socket));
      return accept(acceptor);
    }
    auto timer = std::make_shared<asio::steady_timer>(io_.context, kAcceptPause);
    timer->async_wait([this, &acceptor, timer](beast::error_code) { accept(acceptor); });
  });
}

void BeastServer::admit(tcp::socket socket) {
  if (connections_.size() >= kMaxConnections) {
    const auto oldest = std::ranges::find(connections_, false, &Connection::is_being_handled);
    if (oldest == connections_.end()) return;  // every queue is full
    close(ConnectionPtr(*oldest));
  }
  beast::error_code ignored;
  socket.set_option(tcp::no_delay(true), ignored);
  const std::string address =
      security::canonical_host(socket.remote_endpoint(ignored).address().to_string());
  std::string denial = users_ != nullptr ? users_->denial_of(socket.native_handle()) : "";
  const auto connection = std::make_shared<Connection>(std::move(socket));
  connection->client.denial = std::move(denial);
  connection->client.address = address;
  connections_.push_back(connection);
  connection_count_ = connections_.size();
  if (tls_) return detect_tls(connection);
  read(connection);
}

void BeastServer::detect_tls(const ConnectionPtr& connection) {
  connection->stream.expires_after(kReadTimeout);
  beast::async_detect_ssl(connection->stream, connection->input,
                          [this, connection](beast::error_code error, bool is_tls) {
                            if (error) return close(connection);
                            if (is_tls) return shake_hands(connection);
                            read(connection);
                          });
}

void BeastServer::shake_hands(const ConnectionPtr& connection) {
  const auto current = tls_();
  SSL_CTX_up_ref(current->handle());  // Asio's context releases one reference
  asio::ssl::context context(current->handle());
  connection->tls.emplace(connection->stream, context)
      .async_handshake(asio::ssl::stream_base::server, connection->input.data(),
                       [this, connection, current](beast::error_code error, size_t used) {
                         if (error) return close(connection);
                         connection->input.consume(used);
                         connection->client.is_encrypted = true;
                         connection->client.certificate =
                             current->client_of(connection->tls->native_handle());
                         read(connection);
                       });
}

void BeastServer::close(const ConnectionPtr& connection) {
  connection->stream.close();
  connections_.remove(connection);
  connection_count_ = connections_.size();
}

void BeastServer::read(const ConnectionPtr& connection) {
  auto& parser = connection->parser.emplace();
  parser.header_limit(kMaxHeaderBytes);
  parser.body_limit(kMaxBodyBytes);
  connection->stream.expires_after(kReadTimeout);
  connection->with_stream([&](auto& stream) {
    beast::http::async_read(
        stream, connection->input, parser,
        [this, connection](beast::error_code error, size_t) { on_request(connection, error); });
  });
}

void BeastServer::on_request(const ConnectionPtr& connection, beast::error_code error) {
  using beast::http::verb;
  const auto place = std::ranges::find(connections_, connection);
  if (place == connections_.end()) return;  // closed for a newer one
  connections_.splice(connections_.end(), connections_, place);
  const beast::error_code ended = beast::http::error::end_of_stream;
  if (error && (error == ended || error.category() != ended.category())) return close(connection);
  const auto& message = connection->parser->get();
  const auto refuse = [&](const Error& why) { write(connection, error_response(why), false); };
  const Method method = message.method() == verb::post      ? Method::kPost
                        : message.method() == verb::delete_ ? Method::kDelete
                                                            : Method::kGet;
  const bool is_read = message.method() == verb::get || message.method() == verb::head;
  if (connection->parser->is_header_done() && !is_read && method == Method::kGet)
    return refuse(wrong_method());
  if (error == beast::http::error::body_limit ||
      (method != Method::kPost && !message.body().empty()))
    return refuse({Code::kInvalidArgument, "only POST can have a body, of at most 1 MiB"});
  if (error == beast::http::error::header_limit)
    return refuse({Code::kInvalidArgument, "the headers of a request can have at most 60 KiB"});
  if (error) return refuse({Code::kInvalidArgument, "malformed request: " + error.message()});
  auto target = parse_target({message.target().data(), message.target().size()});
  if (!target.ok()) return refuse(target.error());
  Request request{std::move(*target), std::string(message[beast::http::field::host]), method,
                  std::string(message[beast::http::field::authorization]), connection->client};
  request.content_type = std::string(message[beast::http::field::content_type]);
  request.origin = std::string(message[beast::http::field::origin]);
  request.fetch_site = std::string(message["Sec-Fetch-Site"]);
  request.body = std::move(connection->parser->get().body());
  const bool keeps_alive = message.keep_alive();
  const Queue queue = handler_.queue_of(request);
  if (queue == Queue::kImmediate) return write(connection, handle(request), keeps_alive);
  Threads& workers = workers_of(queue);
  if (workers.queued >= kMaxQueued)
    return refuse({Code::kBusy, "too many HTTP requests are waiting: retry"});
  ++workers.queued;
  connection->is_being_handled = true;
  const int socket = connection->stream.socket().native_handle();
  asio::post(workers.context, [=, this, &workers, request = std::move(request)] {
    const Response response =
        queue == Queue::kActions && is_abandoned(request, socket)
            ? error_response({Code::kBusy, "the connection was closed before the action began"})
            : handle(request);
    asio::post(io_.context, [=, this, &workers] {
      --workers.queued;
      connection->is_being_handled = false;
      write(connection, response, keeps_alive);
    });
  });
}

Response BeastServer::handle(const Request& request) {
  try {
    return handler_.handle(request);
  } catch (const std::exception& failure) {  // the broker outlives a failed page
    return error_response({Code::kInternal, failure.what()});
  }
}

void BeastServer::write(const ConnectionPtr& connection, const Response& response,
                        bool keeps_alive) {
  using beast::http::field;
  auto& message = connection->response = {};
  connection->body = response.body;
  message.result(response.status);
  message.set(field::content_type, response.content_type);
  message.set(field::cache_control, "no-store");
  message.set("Content-Security-Policy", kContentSecurityPolicy);
  message.set("X-Content-Type-Options", "nosniff");
  message.set("Referrer-Policy", "no-referrer");
  if (message.result() == beast::http::status::method_not_allowed)
    message.set(field::allow, "GET, HEAD");
  // With "Basic", a browser would show its own dialog instead of the console's form.
  if (message.result() == beast::http::status::unauthorized)
    message.set(field::www_authenticate, "Bearer realm=\"strandlog\"");
  message.keep_alive(keeps_alive);
  message.content_length(response.body->size());
  if (connection->parser->get().method() != beast::http::verb::head)
    message.body() = {response.body->data(), response.body->size()};
  connection->stream.expires_after(kWriteTimeout);
  connection->with_stream([&](auto& stream) {
    beast::http::async_write(stream, message,
                             [this, connection, keeps_alive](beast::error_code error, size_t) {
                               connection->body.reset();
                               if (error || !keeps_alive) return close(connection);
                               read(connection);
                             });
  });
}

}  // namespace

Result<std::unique_ptr<Server>> Server::listen(const std::string& address, Handler& handler,
                                               wire::TlsSource tls, wire::LocalUsers* users) {
  ASSIGN(const wire::HostPort parsed, wire::parse_host_port(address));
  ASSIGN(const auto ips, wire::local_addresses_of(parsed.host));
  auto server = std::make_unique<BeastServer>(handler, std::move(tls), users);
  for (const std::string& ip : ips) TRY(server->bind(ip, parsed.port));
  server->start();
  return std::unique_ptr<Server>(std::move(server));
}

}  // namespace strandlog::http
