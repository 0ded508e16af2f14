// TcpServer: the StreamServer on TCP sockets and epoll.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "base/stream_server.h"

namespace strandlog::wire {

class TcpServer : public StreamServer {
 public:
  /// Listens on every local address of each "HOST:PORT". kConflict if a port is in use.
  /// `max_connections` is asked at each accept; a connection above it is closed at once.
  static Result<std::unique_ptr<TcpServer>> listen(const std::vector<std::string>& addresses,
                                                   std::function<size_t()> max_connections);
  /// A connection for whose socket `admits` is false is closed at once.
  void admit_only(std::function<bool(int socket)> admits) { admits_ = std::move(admits); }
  /// One without listeners, for adopt().
  static Result<std::unique_ptr<TcpServer>> create();
  ~TcpServer() override;
  TcpServer(const TcpServer&) = delete;
  TcpServer& operator=(const TcpServer&) = delete;

  void poll(std::vector<StreamEvent>& events) override;
  Result<size_t> read(StreamId stream, MutableByteView into) override;
  Result<size_t> write(StreamId stream, std::span<const ByteView> pieces) override;
  void close(StreamId stream) override;

  /// Forgets a stream, and returns its socket for another server's adopt().
  int release(StreamId stream);
  /// The next poll() reports `opened`, unless the kernel refuses; the socket is then closed.
  void adopt(StreamEvent opened, int socket);
  size_t open_connections() const { return sockets_.size(); }

  /// Readable while poll() has something to report.
  int wake_fd() const { return epoll_; }
  /// The caller has just found wake_fd() not readable, so the next poll() needs no system call.
  void note_idle() { is_idle_ = true; }
  /// Connections that were closed because of `max_connections`.
  uint64_t refused_connections() const { return refused_; }

 private:
  /// A small request takes one system call, instead of one each for its size, its body, and the
  /// news that nothing follows.
  static constexpr size_t kReadAheadBytes = 4096;
  struct Socket {
    int fd = -1;
    std::vector<uint8_t> ahead = {};  ///< received, and not read yet
    bool is_drained = false;          ///< the kernel will report whatever comes next
    bool is_closing = false;          ///< its end has been reported, and will not be again
  };

  explicit TcpServer(std::function<size_t()> max_connections);
  Result<void> bind_to(const std::string& ip, uint16_t port, size_t place);
  void accept_from(int listener, std::vector<StreamEvent>& events);

  std::function<size_t()> max_connections_;
  std::function<bool(int)> admits_;
  int epoll_;
  std::map<int, size_t> listeners_;  ///< sockets, with the places of their addresses
  bool may_accept_ = false;          ///< a listener's queue may have connections
  bool is_idle_ = false;
  std::map<StreamId, Socket> sockets_;
  std::vector<StreamEvent> adopted_;
  StreamId last_stream_;
  uint64_t refused_ = 0;
};

}  // namespace strandlog::wire
