// The broker's operations give the same results as Admin, also while a leader is replaced.
#include <gtest/gtest.h>

#include "broker/api/inspector.h"
#include "broker/operations/catalog_changes.h"
#include "broker/operations/group_operations.h"
#include "broker/operations/queue_operations.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

using broker::Router;

constexpr broker::RouteLimits kOperationLimits{10'000, 8000};

enum class KilledLeader : uint8_t { kNone, kPartition, kCoordinator, kController };

/// The queue "q" has 30 waiting jobs in the topic "t", and the group "reader" is at offset 5.
struct OperationStory : Story {
  OperationStory() {
    wait_ms(3000);
    expect(cluster.admin().create_queue({"q", {"t"}, {{wire::kQueueReset, "earliest"}}}).ok(),
           "no queue");
    send(0, 20);
    send(1, 10);
    expect(cluster.admin().set_offsets("reader", {{{"t", 0}, 5}}).ok(), "no group");
    where = {replica(1, 0).spec.topic, 0};
  }

  void kill_leader(KilledLeader role, const std::string& coordinated) {
    if (role == KilledLeader::kNone) return;
    const Router& router = cluster.broker(1).shard().router();
    wire::TopicPartition led = role == KilledLeader::kPartition ? where : broker::kCatalogPartition;
    if (role == KilledLeader::kCoordinator) led = router.groups_partition(coordinated).value();
    const size_t killed = cluster.broker(1).shard().inspector().leader_of(led).value;
    kill(killed);
    survivor = killed % 3 + 1;
    wait_ms(20);
  }

  template <class T, class Start>
  Result<T> run(const Start& start) {
    const auto result = std::make_shared<std::optional<Result<T>>>();
    cluster.broker(survivor).start_operation(
        [&](const Router& router) { return keep<T>(start(router), result); });
    if (!cluster.wait_for(30'000, [&] { return result->has_value(); }))
      return Error{Code::kInternal, "the operation does not end"};
    return std::move(**result);
  }

  template <class T>
  static broker::Async<> keep(broker::Async<T> task,
                              std::shared_ptr<std::optional<Result<T>>> result) {
    result->emplace(co_await task);
    co_return {};
  }

  /// All that the cases change, as Admin sees it.
  std::string state() {
    client::AdminCore admin = cluster.admin();
    const auto queue = admin.describe_queue("q");
    const auto group = admin.describe_group("reader");
    if (!queue.ok() || !group.ok()) return "unreadable";
    return "waiting " + std::to_string(queue->total.waiting) +
           (queue->configs.contains(wire::kQueuePaused) ? ", paused" : "") + ", offset " +
           std::to_string(group->offsets.at({"t", 0})) +
           (admin.find_topic("new").ok() ? ", new topic" : "");
  }

  wire::TopicPartition where;
  size_t survivor = 1;
};

/// `result` is the broker's or the client's type.
template <template <class> class AnyResult, class T>
std::string outcome_of(const AnyResult<T>& result) {
  if (!result.ok()) return std::string(code_name(result.error().code));
  if constexpr (std::is_same_v<T, uint64_t>) return std::to_string(*result);
  return "done";
}

struct OperationCase {
  const char* name;
  const char* coordinated;
  std::string (*through_admin)(client::AdminCore&);
  std::string (*through_broker)(OperationStory&);
  const char* expected;
};

std::string purge_in_broker(OperationStory& story, const std::string& queue) {
  return outcome_of(story.run<uint64_t>(
      [&](const Router& router) { return purge_queue(router, queue, false, kOperationLimits); }));
}

std::string create_in_broker(OperationStory& story, const std::string& topic) {
  wire::CreateTopicRequest request;
  request.name = topic;
  request.partitions = request.replication = 1;
  return outcome_of(story.run<Index>(
      [&](const Router& router) { return change_catalog(router, request, kOperationLimits); }));
}

const std::array<OperationCase, 7> kOperationCases = {{
    {"purge", "q",
     [](client::AdminCore& admin) { return outcome_of(admin.purge_queue("q", false)); },
     [](OperationStory& story) { return purge_in_broker(story, "q"); }, "30: waiting 0, offset 5"},
    {"purge of no queue", "none",
     [](client::AdminCore& admin) { return outcome_of(admin.purge_queue("none", false)); },
     [](OperationStory& story) { return purge_in_broker(story, "none"); },
     "not-found: waiting 30, offset 5"},
    {"pause", "q",
     [](client::AdminCore& admin) {
       return outcome_of(admin.alter_queue({"q", {{wire::kQueuePaused, "true"}}}));
     },
     [](OperationStory& story) {
       const wire::ChangeConfigs change{{wire::ConfigEntity::Kind::kGroup, "q"},
                                        {{wire::kQueuePaused, "true"}}};
       return outcome_of(story.run<void>([&](const Router& router) {
         return configure_queue(router, change, kOperationLimits);
       }));
     },
     "done: waiting 30, paused, offset 5"},
    {"redrive", "q",
     [](client::AdminCore& admin) { return outcome_of(admin.redrive_queue("q", {})); },
     [](OperationStory& story) {
       return outcome_of(story.run<broker::Redriven>(
           [](const Router& router) { return redrive_queue(router, "q", {}, kOperationLimits); }));
     },
     "done: waiting 30, offset 5"},
    {"reset of offsets", "reader",
     [](client::AdminCore& admin) {
       return outcome_of(admin.set_offsets("reader", {{{"t", 0}, 20}}));
     },
     [](OperationStory& story) {
       const broker::OffsetReset reset{"reader", {story.where}, Offset{1000}};
       return outcome_of(story.run<std::vector<broker::MovedOffset>>(
           [&](const Router& router) { return reset_offsets(router, reset, kOperationLimits); }));
     },
     "done: waiting 30, offset 20"},
    {"new topic", "q",
     [](client::AdminCore& admin) {
       return outcome_of(admin.create_topic({"new", 1, 1, {}}));
     },
     [](OperationStory& story) { return create_in_broker(story, "new"); },
     "done: waiting 30, offset 5, new topic"},
    {"existing topic", "q",
     [](client::AdminCore& admin) {
       return outcome_of(admin.create_topic({"t", 1, 1, {}}));
     },
     [](OperationStory& story) { return create_in_broker(story, "t"); },
     "conflict: waiting 30, offset 5"},
}};

TEST(RoutedOperations, GiveTheResultsOfAdminWhileALeaderIsReplaced) {
  for (const OperationCase& one : kOperationCases) {
    for (const KilledLeader role : {KilledLeader::kNone, KilledLeader::kPartition,
                                    KilledLeader::kCoordinator, KilledLeader::kController}) {
      for (const bool uses_admin : {true, false}) {
        SCOPED_TRACE(testing::Message() << one.name << ", killed leader " << static_cast<int>(role)
                                        << ", Admin " << uses_admin);
        OperationStory story;
        story.kill_leader(role, one.coordinated);
        client::AdminCore admin = story.cluster.admin();
        const std::string outcome =
            uses_admin ? one.through_admin(admin) : one.through_broker(story);
        EXPECT_EQ(outcome + ": " + story.state(), one.expected);
        EXPECT_EQ(story.cluster.violations(), std::vector<std::string>{});
      }
    }
  }
}

}  // namespace
}  // namespace strandlog::sim
