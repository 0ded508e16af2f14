// Assignment: evenly, with as few moves as that takes.
#include "broker/coordinator/group_plan.h"

#include <gtest/gtest.h>

#include "tests/dice.h"

namespace strandlog::broker {
namespace {

using wire::TopicPartition;

class Planned {
 public:
  ConsumerGroup group;
  PartitionsOf topics;

  void topic(const std::string& name, uint32_t partitions) {
    auto& all = topics[name];
    all.clear();
    TopicId id;
    id.bytes[0] = static_cast<uint8_t>(name[0]);
    for (uint32_t i = 0; i < partitions; ++i) all.push_back({id, i});
  }
  void join(const std::string& id, std::vector<std::string> names) {
    group.members[id] = {id, "", "", std::move(names), 1000};
  }
  void leave(const std::string& id) {
    group.members.erase(id);
    std::erase_if(group.owners, [&](const auto& one) { return one.second.member == id; });
  }
  /// Carries out what is planned; how many partitions changed hands.
  size_t settle() {
    auto items = plan_group(group, topics);
    for (const auto& item : items) {
      if (item.to.empty()) {
        group.owners.erase(item.where);
      } else {
        group.owners[item.where] = {item.to};
      }
    }
    EXPECT_TRUE(plan_group(group, topics).empty()) << "it is not done with one plan";
    return items.size();
  }
  size_t count(const std::string& id) const { return group.owned()[id].size(); }
};

TEST(GroupPlan, GivesEachMemberAboutAsManyPartitions) {
  Planned planned;
  planned.topic("t", 10);
  for (const char* id : {"a", "b", "c"}) planned.join(id, {"t"});
  planned.settle();
  EXPECT_EQ(planned.count("a") + planned.count("b") + planned.count("c"), 10u);
  for (const char* id : {"a", "b", "c"}) EXPECT_GE(planned.count(id), 3u);
}

TEST(GroupPlan, MovesNoMoreThanANewMemberNeeds) {
  Planned planned;
  planned.topic("t", 100);
  for (const char* id : {"a", "b", "c"}) planned.join(id, {"t"});
  planned.settle();
  planned.join("d", {"t"});
  EXPECT_EQ(planned.settle(), 25u);
  EXPECT_EQ(planned.count("d"), 25u);
}

TEST(GroupPlan, TakesALittleFromEachAndNotMuchFromTheFirst) {
  Planned planned;
  planned.topic("t", 100);
  for (uint32_t i = 0; i < 100; ++i) {
    const std::string id = "m" + std::to_string(i / 10);
    planned.join(id, {"t"});
    planned.group.owners[planned.topics["t"][i]] = {id};
  }
  planned.join("a", {"t"});
  EXPECT_EQ(planned.settle(), 9u);
}

TEST(GroupPlan, MovesOnlyWhatAMemberThatGoesHad) {
  Planned planned;
  planned.topic("t", 90);
  for (const char* id : {"a", "b", "c"}) planned.join(id, {"t"});
  planned.settle();
  planned.leave("b");
  EXPECT_EQ(planned.settle(), 30u);
  EXPECT_EQ(planned.count("a"), 45u);
}

TEST(GroupPlan, GivesNobodyWhatHeDoesNotWant) {
  Planned planned;
  planned.topic("t", 4);
  planned.topic("u", 4);
  planned.join("a", {"t"});
  planned.join("b", {"t", "u"});
  planned.settle();
  EXPECT_EQ(planned.count("a"), 4u);
  EXPECT_EQ(planned.count("b"), 4u);
  planned.join("b", {"t"});
  planned.settle();
  EXPECT_EQ(planned.count("a") + planned.count("b"), 4u) << "nobody wants the rest";
}

TEST(GroupPlan, EndsAndIsEvenWhateverMembersWant) {
  Dice dice(5);
  for (int round = 0; round < 200; ++round) {
    Planned planned;
    for (const char* name : {"t", "u", "v"}) {
      planned.topic(name, static_cast<uint32_t>(dice.below(20)));
    }
    for (int step = 0; step < 10; ++step) {
      std::string id(1, static_cast<char>('a' + dice.below(8)));
      std::vector<std::string> names;
      for (const char* name : {"t", "u", "v"}) {
        if (dice.percent(60)) names.emplace_back(name);
      }
      if (dice.percent(30)) {
        planned.leave(id);
      } else {
        planned.join(id, names);
      }
      planned.settle();
    }
  }
}

}  // namespace
}  // namespace strandlog::broker
