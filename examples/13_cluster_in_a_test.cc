// A test with a cluster of its own, three brokers, gone when it ends: 13_cluster_in_a_test
// Needs `strandlog` and `strandlogd` in the PATH.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "strandlog/admin.h"
#include "strandlog/client.h"
#include "strandlog/producer.h"

using namespace strandlog::client;

namespace {

/// Brokers on this machine, their data in a directory of their own.
class TestCluster {
 public:
  TestCluster() : port_(20000 + 200 * (::getpid() % 60)) {
    char name[] = "/tmp/test-cluster.XXXXXX";
    directory_ = ::mkdtemp(name);
    is_up_ = run("dev up -n 3 --port-base " + std::to_string(port_));
  }
  ~TestCluster() {
    run("dev down");
    std::filesystem::remove_all(directory_);
  }
  TestCluster(const TestCluster&) = delete;
  TestCluster& operator=(const TestCluster&) = delete;

  bool is_up() const { return is_up_; }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }
  bool kill(int broker) { return run("dev kill " + std::to_string(broker)); }

 private:
  // The profile that `dev up` selects stays in there, too.
  bool run(const std::string& words) const {
    const std::string command = "XDG_CONFIG_HOME=" + directory_ + "/config strandlog " + words +
                                " --dir " + directory_ + "/cluster >/dev/null";
    return std::system(command.c_str()) == 0;
  }
  int port_;
  std::string directory_;
  bool is_up_ = false;
};

}  // namespace

int main() {
  TestCluster cluster;
  if (!cluster.is_up()) return 1;
  ClientConfig config;
  config.servers = {cluster.address()};
  Result<Client> client = Client::connect(config);
  Result<TopicDescription> topic = client->admin().create_topic({"t", 1, 3, {}});
  if (!topic.ok()) {
    std::fprintf(stderr, "%s\n", topic.error().text.c_str());
    return 1;
  }

  // What is tested: an acknowledgement needs two of three brokers, whichever they are.
  Result<Producer> producer = client->producer({});
  const bool first = producer->send_sync({.topic = "t", .value = "before"}).ok();
  const bool is_dead = cluster.kill(topic->partitions[0].leader.value_or(1));
  const bool second = producer->send_sync({.topic = "t", .value = "after"}).ok();
  std::printf("before: %d, killed: %d, after: %d\n", first, is_dead, second);
  return first && is_dead && second ? 0 : 1;
}
