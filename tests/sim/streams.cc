#include "tests/sim/streams.h"

#include <algorithm>
#include <vector>

namespace strandlog::sim {

struct Streams::Socket::Pipe {
  std::vector<uint8_t> arrived;
  size_t unread = 0;  ///< arrived or on the way
  bool has_ended = false;
  Time last_arrival;
  Notify reader, writer;  ///< empty once that end is closed

  void tell_reader() const {
    if (reader) reader(StreamEvent::Kind::kReadable);
  }
};

Streams::Socket::~Socket() {
  in_->reader = {};
  out_->writer = {};
  carry([](Pipe& pipe) {
    pipe.has_ended = true;
    pipe.tell_reader();
  });
}

void Streams::Socket::carry(std::function<void(Pipe&)> arrive) {
  out_->last_arrival.us =
      std::max(out_->last_arrival.us + 1, streams_.schedule_.now().us + streams_.dice_.spread(200));
  streams_.schedule_.at(out_->last_arrival,
                        [pipe = out_, arrive = std::move(arrive)] { arrive(*pipe); });
}

Result<size_t> Streams::Socket::read(MutableByteView into) {
  if (in_->arrived.empty() && in_->has_ended) return Error{Code::kClosed, "the peer has closed"};
  const size_t count = std::min(into.size(), in_->arrived.size());
  std::copy_n(in_->arrived.begin(), count, into.begin());
  in_->arrived.erase(in_->arrived.begin(), in_->arrived.begin() + static_cast<ptrdiff_t>(count));
  const bool was_full = in_->unread == kWindowBytes;
  in_->unread -= count;
  if (was_full && count > 0 && in_->writer) in_->writer(StreamEvent::Kind::kWritable);
  return count;
}

Result<size_t> Streams::Socket::write(ByteView bytes) {
  if (in_->has_ended) return Error{Code::kClosed, "the peer has closed"};
  size_t count = std::min(bytes.size(), kWindowBytes - out_->unread);
  if (count == 0) return count;
  if (streams_.dice_.percent(20)) count = 1 + streams_.dice_.below(count);
  out_->unread += count;
  carry([piece = Bytes::copy(bytes.first(count))](Pipe& pipe) {
    pipe.arrived.insert(pipe.arrived.end(), piece.view().begin(), piece.view().end());
    pipe.tell_reader();
  });
  return count;
}

class Streams::Server : public StreamServer {
 public:
  Server(Streams& streams, std::string address, std::function<void()> wake)
      : streams_(streams), address_(std::move(address)), wake_(std::move(wake)) {
    streams_.servers_[address_] = this;
  }
  ~Server() override { streams_.servers_.erase(address_); }

  /// Returns how to tell this server of the socket's events.
  Notify accept(std::unique_ptr<Socket> socket) {
    last_ = last_.plus(1);
    sockets_[last_] = std::move(socket);
    Notify notify = [this, stream = last_](StreamEvent::Kind kind) {
      events_.push_back({kind, stream, "client"});
      wake_();
    };
    notify(StreamEvent::Kind::kOpened);
    return notify;
  }

  void poll(std::vector<StreamEvent>& events) override {
    events.insert(events.end(), events_.begin(), events_.end());
    events_.clear();
  }
  Result<size_t> read(StreamId stream, MutableByteView into) override {
    return sockets_.at(stream)->read(into);
  }
  Result<size_t> write(StreamId stream, std::span<const ByteView> pieces) override {
    return sockets_.at(stream)->write(pieces.front());
  }
  void close(StreamId stream) override { sockets_.erase(stream); }

 private:
  Streams& streams_;
  std::string address_;
  std::function<void()> wake_;
  StreamId last_;
  std::vector<StreamEvent> events_;
  std::map<StreamId, std::unique_ptr<Socket>> sockets_;
};

std::unique_ptr<StreamServer> Streams::listen(const std::string& address,
                                              std::function<void()> wake) {
  return std::make_unique<Server>(*this, address, std::move(wake));
}

std::unique_ptr<Streams::Socket> Streams::connect(const std::string& address, Notify notify) {
  const auto server = servers_.find(address);
  if (server == servers_.end()) return nullptr;
  const auto to_server = std::make_shared<Socket::Pipe>();
  const auto to_client = std::make_shared<Socket::Pipe>();
  to_server->reader = to_client->writer =
      server->second->accept(std::unique_ptr<Socket>(new Socket(*this, to_server, to_client)));
  to_client->reader = to_server->writer = std::move(notify);
  return std::unique_ptr<Socket>(new Socket(*this, to_client, to_server));
}

}  // namespace strandlog::sim
