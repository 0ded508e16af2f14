// Broker and TestCluster.
#include <rocksdb/env.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <filesystem>
#include <fstream>

#include "tests/library/live.h"

namespace {
bool is_forked_child = false;
}  // namespace

// A forked child lacks the threads whose stacks point to the brokers' memory, so LeakSanitizer
// would report all of it. The parent is still checked.
// NOLINTNEXTLINE(bugprone-reserved-identifier)
extern "C" [[gnu::visibility("default")]] int __lsan_is_turned_off() {
  return is_forked_child ? 1 : 0;
}

namespace strandlog::client {
namespace {

namespace fs = std::filesystem;

class EmbeddedBroker : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(root_.data()), nullptr); }
  void TearDown() override { fs::remove_all(root_); }
  std::string directory() const { return root_ + "/data"; }

  std::string root_ = fs::temp_directory_path() / "embedded.XXXXXX";
};

TEST_F(EmbeddedBroker, ADirectoryThatWasSecureNeedsConsent) {
  ASSERT_DONE(Broker::start({.data_dir = directory()}));
  std::ofstream(directory() + "/SECURE").close();
  const auto refused = Broker::start({.data_dir = directory(), .settings = {{"security.dir", ""}}});
  ASSERT_FALSE(refused.ok());
  EXPECT_NE(refused.error().text.find("security.allow.downgrade"), std::string::npos);
  ASSERT_DONE(
      Broker::start({.data_dir = directory(), .settings = {{"security.allow.downgrade", "true"}}}));
  ASSERT_DONE(Broker::start({.data_dir = directory()}));
}

auto count_entries(const char* folder) { return std::distance(fs::directory_iterator(folder), {}); }

std::string process_settings() {
  std::string text;
  std::ifstream status("/proc/self/status"), limits("/proc/self/limits");
  for (std::string line; std::getline(status, line);) {
    for (const char* name : {"Umask", "SigBlk", "SigIgn", "SigCgt"})
      text += line.starts_with(name) ? line : "";
  }
  for (std::string line; std::getline(limits, line);) text += line;
  for (const auto pool : {rocksdb::Env::LOW, rocksdb::Env::HIGH})
    text += std::to_string(rocksdb::Env::Default()->GetBackgroundThreads(pool));
  return text;
}

TEST_F(EmbeddedBroker, StartsAndStopsLeakNothing) {
  const char* wanted = std::getenv("STRANDLOG_TEST_STARTS");
  const int starts = wanted != nullptr ? std::stoi(wanted) : 10;
  const auto usage = [] {
    return std::pair(count_entries("/proc/self/fd"), count_entries("/proc/self/task"));
  };
  std::thread([] {}).join();  // a sanitizer starts its own thread with the first
  const auto before = usage();
  for (int i = 0; i < starts; ++i) {
    Broker broker = Broker::start({directory(), {{"listen.http", "127.0.0.1:0"}}, true}).value();
    Client client = connect_to(broker.servers());
    if (i == 0) {
      ASSERT_DONE(client.admin().create_topic({"t", 1, 0, {}}));
    }
    ASSERT_EQ(client.producer({}).value().send_sync(record("t", "x")).value().offset, i);
    ASSERT_DONE(broker.stop());
  }
  EXPECT_TRUE(eventually([&] {
    return usage().first == before.first && usage().second <= before.second;
  })) << testing::PrintToString(std::pair(before, usage()));
}

TEST_F(EmbeddedBroker, LeavesTheProcessAlone) {
  rocksdb::Env::Default()->SetBackgroundThreads(2, rocksdb::Env::HIGH);
  const std::string before = process_settings();
  ::setenv("STRANDLOG_LISTEN_KAFKA", "nonsense", 1);
  const auto broker = Broker::start({directory()});
  ::unsetenv("STRANDLOG_LISTEN_KAFKA");
  EXPECT_EQ(broker->kafka_servers(), "");
  const Live another;
  EXPECT_EQ(process_settings(), before);
  EXPECT_EQ(fs::status(directory()).permissions(), fs::perms::owner_all);
}

TEST_F(EmbeddedBroker, TakesADirectoryWithoutAParentAndAnEmptyOpenOne) {
  EXPECT_EQ(outcome(Broker::start({root_ + "/var/lib/app/"})), "ok");
  fs::create_directory(directory());
  fs::permissions(directory(), fs::perms::others_read | fs::perms::others_exec,
                  fs::perm_options::add);
  EXPECT_EQ(outcome(Broker::start({directory()})), "ok");
  EXPECT_EQ(fs::status(directory()).permissions() & fs::perms::others_all, fs::perms::none);
}

TEST_F(EmbeddedBroker, RefusalsNameTheirCause) {
  const Broker first = Broker::start({directory()}).value();
  const auto start = [&](const std::string& name, const std::string& value) {
    return outcome(Broker::start({root_ + "/other", {{name, value}}}));
  };
  EXPECT_THAT(outcome(Broker::start({})), HasSubstr("data_dir"));
  EXPECT_THAT(outcome(Broker::start({directory()})), HasSubstr("locked"));
  EXPECT_THAT(start("listen", first.servers()[0]), HasSubstr("in use"));
  EXPECT_THAT(start("listen", "0.0.0.0:0"), HasSubstr("not encrypted"));
  EXPECT_THAT(start("memory.budgit", "1GiB"), HasSubstr("memory.budget"));
  EXPECT_THAT(start("dev", "true"), HasSubstr("no setting"));
  EXPECT_THAT(outcome(TestCluster::start({.settings = {{"seeds", "a:1"}}})), HasSubstr("seeds"));
}

TEST_F(EmbeddedBroker, AFailureStopsOnlyThatBroker) {
  Lines lines;
  Live another;
  auto broker = Broker::start(
      {.data_dir = directory(),
       .settings = {{"log.level", "info"}, {"broker.id", "7"}, {"journal.file.bytes", "1MiB"}},
       .on_log = [&](const LogMessage& one) { lines.add(one.text); },
       .on_failure = [&](const Error&) { lines.add("on_failure"); }});
  EXPECT_TRUE(lines.await("node=7"));
  Client client = connect_to(broker->servers());
  ASSERT_DONE(client.admin().create_topic({"t", 1, 0, {}}));
  Producer producer = client.producer({.compression = Compression::kNone}).value();
  for (std::error_code error; fs::exists(directory());) fs::remove_all(directory(), error);
  for (int i = 0; i < 30; ++i) ASSERT_DONE(producer.send(record("t", std::string(1'000'000, 'x'))));
  EXPECT_TRUE(lines.await("on_failure"));
  EXPECT_FALSE(broker->stop().ok());
  ASSERT_DONE(producer.close(0ms));
  ASSERT_DONE(another.producer.send_sync(record("t", "x")));
}

TEST_F(EmbeddedBroker, AForkedChildDoesNotKeepTheDirectoryLocked) {
  auto broker = Broker::start({directory()});
  const pid_t child = ::fork();
  ASSERT_GE(child, 0);
  if (child == 0) ::_exit(::pause());
  EXPECT_EQ(outcome(broker->stop()), "ok");
  EXPECT_EQ(outcome(Broker::start({directory()})), "ok");
  ::kill(child, SIGKILL);
  ::waitpid(child, nullptr, 0);
}

TEST_F(EmbeddedBroker, AClusterThatGrewFromOneStartsAgain) {
  Lines log;
  for (const int run : {1, 2}) {
    std::vector<Broker> brokers;
    for (const std::string id : {"1", "2", "3"}) {
      auto started = Broker::start(
          {.data_dir = root_ + "/" + id,
           .settings = {{"broker.id", id}, {"seeds", id == "1" ? "" : brokers[0].peer_address()}},
           .on_log = [&](const LogMessage& one) { log.add(one.text); }});
      ASSERT_DONE(started);
      brokers.push_back(*std::move(started));
    }
    for (Broker& one : brokers) ASSERT_DONE(one.wait_until_ready(kPatience));
    Admin admin = connect_to(brokers[0].servers()).admin();
    ASSERT_DONE(admin.create_topic({"t" + std::to_string(run), 1, 3}));
    ASSERT_DONE(admin.find_topic("t1"));
    ASSERT_TRUE(eventually([&] {
      const auto catalog = admin.describe_topic("__catalog");
      return catalog.ok() && catalog->partitions.front().replicas.size() == 3;
    }));
  }
  EXPECT_TRUE(log.await("has no seeds"));
}

TEST_F(EmbeddedBroker, AForkedChildKeepsOnlyTheFilesOfTheApplication) {
  const auto broker = Broker::start({directory()});
  const std::ofstream log(directory() + "/app.log");
  const pid_t child = ::fork();
  if (child == 0) {
    std::string kept;
    for (std::error_code error; const auto& one : fs::directory_iterator("/proc/self/fd")) {
      const std::string target = fs::read_symlink(one, error);
      if (target.starts_with(directory())) kept += target;
    }
    ::_exit(kept == directory() + "/app.log" ? 0 : 1);
  }
  int status = -1;
  ::waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
}

TEST(EmbeddedBrokerDeathTest, AProgramMayExitUnderTraffic) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto exit_early = [] {
    static std::atomic<int> acked = 0;
    std::atexit([] {
      if (acked < 1000) ::_exit(1);
    });
    static std::optional<Live> live;  // it is destroyed after the libraries' static objects
    live.emplace();
    for (int i = 0; i < 1000; ++i)
      (void)live->producer.send(record("t", std::string(1000, 'x')),
                                [](const Result<Ack>& ack) { acked += ack.ok() ? 1 : 0; });
    std::exit(7);
  };
  EXPECT_EXIT(exit_early(), testing::ExitedWithCode(7), "");
}

TEST(EmbeddedBrokerDeathTest, AGlobalCommitsInItsDestructor) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  struct Application : Live {
    Consumer consumer = member_of(client, "g");
    ~Application() {
      std::fprintf(stderr, "commit: %s\n", outcome(consumer.commit({{{"t", 0}, 1}})).c_str());
    }
  };
  const auto exit_with_a_global = [] {
    static std::unique_ptr<Application> application;  // older than the libraries' static objects
    application = std::make_unique<Application>();
    std::exit(0);
  };
  EXPECT_EXIT(exit_with_a_global(), testing::ExitedWithCode(0), "commit: ok");
}

TEST(EmbeddedBrokerDeathTest, ExitDeletesTheDataOfALocalTestCluster) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  // The child runs this test from its start, so it takes the directory from its environment.
  std::string fresh = fs::temp_directory_path() / "exit.XXXXXX";
  if (std::getenv("STRANDLOG_TEST_PARENT") == nullptr)
    ::setenv("STRANDLOG_TEST_PARENT", ::mkdtemp(fresh.data()), 1);
  const std::string parent = std::getenv("STRANDLOG_TEST_PARENT");
  const auto exit_early = [&] {
    const auto cluster = TestCluster::start({.parent_dir = parent, .timeout = kPatience});
    std::exit(cluster.ok() && !fs::is_empty(parent) ? 0 : 1);
  };
  EXPECT_EXIT(exit_early(), testing::ExitedWithCode(0), "");
  EXPECT_TRUE(fs::is_empty(parent));
  fs::remove_all(parent);
  ::unsetenv("STRANDLOG_TEST_PARENT");
}

TEST(TestCluster, AForkedChildKeepsNoPortAndCanExit) {
  Live live;
  std::array<int, 2> ends{};
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
  char byte = 0;
  std::fflush(nullptr);
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(120);
    is_forked_child = true;
    std::exit(::write(ends[1], "", 1) == 1 && ::read(ends[1], &byte, 1) == 1 ? 0 : 1);
  }
  ASSERT_EQ(::read(ends[0], &byte, 1), 1);
  EXPECT_EQ(outcome(live.cluster.restart(1)), "ok");
  ASSERT_EQ(::write(ends[0], "", 1), 1);
  int status = -1;
  ::waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(outcome(live.producer.send_sync(record("t", "parent"))), "ok");
  for (const int end : ends) ::close(end);
}

TEST(TestCluster, IsNotHealthyBeforeALateReplicaIsAdded) {
  TestCluster cluster = TestCluster::start({.timeout = kPatience}).value();
  Admin admin = connect_to(cluster.servers()).admin();
  ASSERT_DONE(cluster.crash(1));
  ASSERT_DONE(admin.create_topic({"t", 30, 0, {}}));
  ASSERT_DONE(cluster.restart(1));
  ASSERT_DONE(cluster.wait_until_healthy());
  const TopicDescription topic = admin.describe_topic("t").value();
  for (const auto& partition : topic.partitions) EXPECT_EQ(partition.replicas.size(), 3u);
}

TEST(TestCluster, EveryBrokerCanBeWipedInTurn) {
  TestCluster cluster = TestCluster::start({.timeout = kPatience}).value();
  Client client = connect_to(cluster.servers());
  ASSERT_DONE(client.admin().create_topic({"t", 1, 3, {}}));
  ASSERT_DONE(client.producer({}).value().send_sync(record("t", "kept")));
  for (int broker = 1; broker <= 3; ++broker) {
    ASSERT_DONE(cluster.wipe(broker));
    ASSERT_DONE(cluster.restart(broker));
    ASSERT_DONE(cluster.wait_until_healthy());
  }
  EXPECT_THAT(read_values(client, "t", 1), ElementsAre("kept"));
  EXPECT_THAT(outcome(cluster.crash(4)), HasSubstr("not-found"));
  ASSERT_DONE(cluster.stop());
}

TEST(TestCluster, IgnoresTheKeyFileOfTheEnvironment) {
  ::setenv("STRANDLOG_KEY_FILE", "/no/such/key", 1);
  EXPECT_EQ(outcome(TestCluster::start({.timeout = kPatience})), "ok");
  ::unsetenv("STRANDLOG_KEY_FILE");
}

TEST(TestCluster, IsNotHealthyWhileAWipedBrokerIsDown) {
  TestCluster cluster = TestCluster::start({.timeout = 20s}).value();
  Admin admin = connect_to(cluster.servers()).admin();
  ASSERT_DONE(admin.create_topic({"t", 1, 3}));
  ASSERT_DONE(cluster.wipe(1));
  ASSERT_DONE(cluster.wait_for_leaders());
  EXPECT_THAT(outcome(cluster.wait_until_healthy()), HasSubstr("broker 1"));
  const ClusterHealth health = admin.health().value();
  EXPECT_TRUE(health.is_available && !health.is_healthy);
}

}  // namespace
}  // namespace strandlog::client
