// A message counts as that of its own connection, whoever has its descriptor by now.
#include "wire/security/connection_verdicts.h"

#include <gtest/gtest.h>

namespace strandlog::wire {
namespace {

std::string admit_user(int /*socket*/) { return ""; }
std::string refuse_user(int /*socket*/) { return "another user"; }

TEST(ConnectionVerdicts, RefuseAStrangerWhoseDescriptorTheOwnerHasTaken) {
  ConnectionVerdicts verdicts;
  verdicts.check({7}, admit_user);
  const uint64_t stranger = verdicts.check({7}, refuse_user);
  const uint64_t owner = verdicts.check({7}, admit_user);
  EXPECT_EQ(verdicts.denial_of(7, stranger), "another user");
  EXPECT_EQ(verdicts.denial_of(7, owner), "");
}

TEST(ConnectionVerdicts, KeepTheLastMessagesOfAnOwnerWhoHasLeft) {
  ConnectionVerdicts verdicts;
  verdicts.check({7, 8}, admit_user);
  const uint64_t owner = verdicts.check({}, admit_user);  // its accept was listed a check earlier
  const uint64_t stranger = verdicts.check({7}, refuse_user);
  EXPECT_EQ(verdicts.denial_of(7, owner), "");
  EXPECT_EQ(verdicts.denial_of(7, stranger), "another user");
}

TEST(ConnectionVerdicts, RefuseWhatWasNeverChecked) {
  ConnectionVerdicts verdicts;
  const uint64_t number = verdicts.check({7}, admit_user);
  EXPECT_NE(verdicts.denial_of(8, number), "");
  EXPECT_NE(verdicts.denial_of(7, 0), "");
}

}  // namespace
}  // namespace strandlog::wire
