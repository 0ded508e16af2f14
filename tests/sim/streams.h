// Streams: simulated TCP connections, behind the StreamServer seam.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/stream_server.h"
#include "tests/dice.h"
#include "tests/sim/schedule.h"

namespace strandlog::sim {

/// Bytes arrive in order, after a delay, in pieces of any size. A writer is held back once the
/// reader's window is full. What was written before a close still arrives. One thread.
class Streams {
 public:
  static constexpr size_t kWindowBytes = 16u << 10;

  /// One end of a connection. Destroying it closes the connection.
  class Socket {
   public:
    ~Socket();
    Socket(const Socket&) = delete;
    Socket& operator=(const Socket&) = delete;

    /// As in StreamServer.
    Result<size_t> read(MutableByteView into);
    Result<size_t> write(ByteView bytes);

   private:
    friend class Streams;
    struct Pipe;
    Socket(Streams& streams, std::shared_ptr<Pipe> in, std::shared_ptr<Pipe> out)
        : streams_(streams), in_(std::move(in)), out_(std::move(out)) {}
    void carry(std::function<void(Pipe&)> arrive);

    Streams& streams_;
    std::shared_ptr<Pipe> in_, out_;
  };
  using Notify = std::function<void(StreamEvent::Kind)>;

  Streams(Schedule& schedule, Dice dice) : schedule_(schedule), dice_(std::move(dice)) {}

  /// Kafka clients pass it each request with its response.
  std::function<void(const std::vector<Bytes>&, const Bytes&)> on_exchange = [](const auto&,
                                                                                const auto&) {};

  /// `wake` is called when the server has an event.
  std::unique_ptr<StreamServer> listen(const std::string& address, std::function<void()> wake);
  /// Null if nothing listens there.
  std::unique_ptr<Socket> connect(const std::string& address, Notify notify);

 private:
  class Server;

  Schedule& schedule_;
  Dice dice_;
  std::map<std::string, Server*> servers_;
};

}  // namespace strandlog::sim
