// How the HTTP server treats actions that wait, with a handler that the test releases.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <latch>
#include <thread>

#include "broker/http/server.h"

namespace strandlog::http {
namespace {

class HttpServerTest : public testing::Test, public Handler {
 protected:
  void SetUp() override {
    while (!server_ && ++port_ != 0) {
      auto server = Server::listen("127.0.0.1:" + std::to_string(port_), *this, {});
      if (server.ok()) server_ = std::move(*server);
    }
    ASSERT_TRUE(server_);
    for (int& socket : waiting_) socket = send("POST /wait");
    all_wait_.wait();
  }
  void TearDown() override {
    if (!released_.try_wait()) released_.count_down();
    for (const int socket : waiting_) EXPECT_EQ(status_of(socket), "200");
    server_.reset();
  }

  Queue queue_of(const Request& request) const override {
    return request.method == Method::kPost ? Queue::kActions : Queue::kApi;
  }
  Response handle(const Request& request) override {
    if (request.target.path.at(0) == "wait") {
      all_wait_.count_down();
      released_.wait();
    } else if (request.method == Method::kPost) {
      ++changes_;
    }
    return make_response(200, kPlainText, "");
  }

  int send(const std::string& line) const {
    const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
    const sockaddr_in address{AF_INET, htons(port_), {htonl(INADDR_LOOPBACK)}, {}};
    EXPECT_EQ(connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
    const std::string request = line + " HTTP/1.1\r\nHost: test\r\n\r\n";
    EXPECT_EQ(write(socket, request.data(), request.size()), std::ssize(request));
    return socket;
  }
  /// Closes the socket.
  static std::string status_of(int socket) {
    std::string start = "HTTP/1.1 ---";
    recv(socket, start.data(), start.size(), MSG_WAITALL);
    close(socket);
    return start.substr(start.size() - 3);
  }

  uint16_t port_ = 62'000;  // tools_test runs beside this one, and needs those from 61,000
  std::latch all_wait_{Server::kActionThreads}, released_{1};
  std::array<int, Server::kActionThreads> waiting_{};
  std::atomic<int> changes_ = 0;
  std::unique_ptr<Server> server_;
};

TEST_F(HttpServerTest, WaitingActionsDelayNoRead) {
  EXPECT_EQ(status_of(send("GET /page")), "200");
}

TEST_F(HttpServerTest, AQueuedActionRunsOnlyIfItsClientStillWaits) {
  const int patient = send("POST /change"), gone = send("POST /change");
  shutdown(gone, SHUT_WR);
  // One thread reads all connections, so both actions are queued after these two exchanges.
  for (int i = 0; i < 2; ++i) EXPECT_EQ(status_of(send("GET /page")), "200");
  std::this_thread::sleep_for(Server::kAbandonedAfter);
  released_.count_down();
  EXPECT_EQ(status_of(patient), "200");
  EXPECT_EQ(status_of(gone), "503");
  EXPECT_EQ(changes_, 1);
}

}  // namespace
}  // namespace strandlog::http
