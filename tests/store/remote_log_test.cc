// RemoteLog and its pages, against a plain list of objects.
#include <gtest/gtest.h>

#include <random>

#include "store/archive/remote_pages.h"
#include "store/memory/base_image.h"

namespace strandlog::store {
namespace {

struct RemoteModel {
  void append(uint64_t count) {
    std::vector<RemoteNode> added;
    for (Offset at = log.end().offset; added.size() < count; at = added.back().end.offset) {
      const LogObject object{{{++index}}, {{index + 1}}, at.plus(1 + random() % 9)};
      added.push_back({0,
                       0,
                       object.name(),
                       100,
                       {at},
                       {object.end, 100, object.end.value - at.value},
                       static_cast<int64_t>(random() % 100'000),
                       0,
                       {{1, 2, at, object.end}}});
      objects.push_back(added.back());
    }
    const auto written = append_objects(log, {"s3://b", "a"}, added).value();
    for (const RemotePage& page : written) {
      const auto check = download_node(log, page.node, {}).check;
      EXPECT_TRUE(check(page.content).ok());
      std::string damaged(page.content.text());
      damaged[random() % damaged.size()] ^= 4;
      EXPECT_FALSE(check(view_of(damaged)).ok());
      pages[page.node.name] = decode_remote_nodes(page.content).value();
    }
  }

  std::mt19937_64 random;
  uint64_t index = 0;
  RemoteLog log = {};
  std::vector<RemoteNode> objects = {};
  std::map<std::string, std::vector<RemoteNode>> pages = {};
};

TEST(RemoteLog, FindsWhatAListFindsAndStaysSmall) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    RemoteModel model{std::mt19937_64(seed)};
    RemoteLog& log = model.log;
    for (int step = 0; step < 1500; ++step) {
      model.append(1 + model.random() % 4);
      log.drop_below(std::min(log.start.plus(model.random() % 5), log.end().offset));
      const Offset from =
          log.start.plus(model.random() % (log.end().offset.value - log.start.value + 1));
      const auto time = static_cast<int64_t>(100'000 - model.random() % 2000);
      const auto wants = [&](const RemoteNode& node) {
        return node.end.offset > from && node.max_timestamp_ms >= time;
      };
      const auto load = [&](const RemoteNode& page) {
        return &std::as_const(model.pages).at(page.name);
      };
      const RemoteNode* found = find_object(log.nodes, from, wants, load).value();
      const auto expected = std::ranges::find_if(model.objects, wants);
      ASSERT_EQ(found ? found->name : "", expected == model.objects.end() ? "" : expected->name);
      for (const RemoteNode& node : log.nodes)
        ASSERT_EQ(node.end.records - node.begin.records,
                  node.end.offset.value - node.begin.offset.value);
      const LogStart start{{7}, {2}, from, 9, std::make_shared<const RemoteLog>(log)};
      const std::vector<uint8_t> item = encode_trim_item(start);
      ASSERT_TRUE(decode_trim_item(start.index, start.term, item).value() == start);
      ASSERT_FALSE(decode_log_start(ByteView(item).first(model.random() % item.size())).ok());
      ASSERT_LT(item.size(), 4096u);
    }
  }
}

TEST(RemoteLog, KeepsTheObjectsOfAHistoryWithLowerIndexes) {
  RemoteModel model{std::mt19937_64(1), 100};
  model.append(2);
  model.index = 10;
  model.append(2);
  const std::vector<RemoteSource> needed = decode_pin(encode_pin(model.log.needed())).value();
  ASSERT_EQ(needed.size(), 2u);
  EXPECT_TRUE(needed[0].first == Index{102} && needed[0].last == Index{103});
  EXPECT_TRUE(needed[1].first == Index{12} && needed[1].last == Index{13});
}

}  // namespace
}  // namespace strandlog::store
