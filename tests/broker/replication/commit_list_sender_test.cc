// CommitListSender: every notice arrives, whichever lists are lost.
#include "broker/replication/commit_list_sender.h"

#include <gtest/gtest.h>

#include "tests/dice.h"

namespace strandlog::broker {
namespace {

TEST(CommitListSender, KeepsOnlyTheNewestNoticeOfAReplica) {
  CommitListSender sender;
  sender.add({Uid{1}, Term{1}, Index{5}});
  sender.add({Uid{1}, Term{1}, Index{6}});

  EXPECT_EQ(sender.take(), (wire::CommitList{1, 0, {{Uid{1}, Term{1}, Index{6}}}}));
  sender.on_acknowledged(1);
  for (uint32_t i = 0; i < 2 * CommitListSender::kRepeatTicks; ++i) sender.tick();
  EXPECT_FALSE(sender.has_due());
}

TEST(CommitListSender, DeliversEveryNoticeOverALossyLink) {
  for (uint64_t seed = 0; seed < 50; ++seed) {
    Dice dice(seed);
    CommitListSender sender;
    std::map<Uid, Index> sent, received;
    uint64_t seen = 0;
    for (uint64_t tick = 1; tick < 200; ++tick) {
      const bool is_calm = tick > 150;
      if (const Uid uid{1 + dice.below(100)}; !is_calm)
        sender.add({uid, Term{1}, sent[uid] = Index{tick}});
      sender.tick();
      if (is_calm || dice.percent(50)) sender.on_acknowledged(seen);
      if (!sender.has_due()) continue;
      const wire::CommitList list = sender.take();
      if (!is_calm && dice.percent(20)) continue;
      for (const wire::CommitNotice& notice : list.notices) received[notice.to] = notice.commit;
      if (list.follows == 0 || list.follows == seen) seen = list.number;
    }
    EXPECT_EQ(received, sent) << "seed " << seed;
  }
}

}  // namespace
}  // namespace strandlog::broker
