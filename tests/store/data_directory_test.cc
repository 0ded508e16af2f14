// Whose directory it is: formatting, locking, refusing without touching.
#include "store/directory/data_directory.h"

#include <gmock/gmock.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <map>
#include <sstream>

#include "store/directory/lost_stores.h"
#include "store/format/journal_format.h"
#include "tests/store/temp_directory.h"

namespace strandlog::store {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

class CountingRandom : public Random {
 public:
  uint64_t next() override { return ++count_; }

 private:
  uint64_t count_ = 0;
};

constexpr BrokerId kBroker{3};

std::string slurp(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::stringstream text;
  text << in.rdbuf();
  return text.str();
}

void spit(const std::string& path, const std::string& text) {
  std::ofstream(path, std::ios::binary | std::ios::trunc) << text;
  fs::permissions(path, fs::perms(0600));
}

// Every name with its mode and content: what "untouched" means.
std::map<std::string, std::string> picture(const std::string& path) {
  std::map<std::string, std::string> out;
  for (const auto& item : fs::recursive_directory_iterator(path)) {
    struct stat info {};
    EXPECT_EQ(::lstat(item.path().c_str(), &info), 0);
    std::string& text = out[item.path()];
    text = std::to_string(info.st_mode) + ":";
    if (item.is_regular_file()) text += slurp(item.path());
  }
  return out;
}

class DataDirectoryTest : public ::testing::Test {
 protected:
  DataDirectoryTest() : path_(parent_ / "data") {}
  Identity formatted() {
    auto made = DataDirectory::format(path_, kBroker, random_);
    EXPECT_TRUE(made.ok()) << made.error().text;
    return made->identity();
  }
  std::string lost(const Identity& identity) { return path_ + "/lost/" + identity.store.text(); }
  /// As if it had been set aside.
  Identity add_lost() {
    const Identity identity{random_.uuid<ClusterId>(), kBroker, random_.uuid<StoreId>()};
    fs::create_directories(lost(identity));
    spit(lost(identity) + "/identity", encode_identity(identity));
    return identity;
  }
  Error refused_untouched() {
    auto before = picture(path_);
    auto opened = DataDirectory::open_or_format(path_, kBroker, random_);
    EXPECT_FALSE(opened.ok());
    EXPECT_EQ(picture(path_), before);
    return opened.ok() ? Error{} : opened.error();
  }

  TempDirectory parent_;
  std::string path_;
  CountingRandom random_;
};

TEST_F(DataDirectoryTest, TellsHowItWasLeft) {
  using Past = DataDirectory::Past;
  EXPECT_EQ(DataDirectory::format(path_, kBroker, random_)->past(), Past::kFresh);
  EXPECT_EQ(DataDirectory::open(path_, kBroker)->past(), Past::kClean);
  spit(path_ + "/LOCK", "4711\n");
  EXPECT_EQ(DataDirectory::open(path_, kBroker)->past(), Past::kCrashed);
  EXPECT_EQ(DataDirectory::open(path_, kBroker)->past(), Past::kClean);
}

TEST_F(DataDirectoryTest, FormatsAnAbsentDirectoryForItsOwnerAlone) {
  Identity made = formatted();

  EXPECT_TRUE(made.cluster.is_nil());
  EXPECT_FALSE(made.store.is_nil());
  EXPECT_EQ(made.broker, kBroker);
  for (const auto& item : fs::recursive_directory_iterator(path_)) {
    auto mode = static_cast<unsigned>(item.status().permissions());
    EXPECT_EQ(mode, item.is_directory() ? 0700u : 0600u) << item.path();
  }
  for (const char* name : {"LOCK", "FORMAT", "identity", "identity.copy", "journal", "state",
                           "partitions", "tmp", "lost"}) {
    EXPECT_TRUE(fs::exists(path_ + "/" + name)) << name;
  }
  EXPECT_EQ(slurp(path_ + "/FORMAT"), "strandlog data directory\nversion 1\n");
}

TEST_F(DataDirectoryTest, OpensWithTheSameIdentityAndEmptiesTmp) {
  Identity made = formatted();
  fs::create_directory(path_ + "/tmp/unfinished");
  spit(path_ + "/tmp/unfinished/file", "x");
  spit(path_ + "/lost/kept", "x");

  auto opened = DataDirectory::open(path_, kBroker);

  ASSERT_TRUE(opened.ok()) << opened.error().text;
  EXPECT_EQ(opened->identity(), made);
  EXPECT_TRUE(fs::is_empty(path_ + "/tmp"));
  EXPECT_TRUE(fs::exists(path_ + "/lost/kept"));
}

TEST_F(DataDirectoryTest, RefusesToFormatTwice) {
  formatted();
  EXPECT_EQ(DataDirectory::format(path_, kBroker, random_).error().code, Code::kConflict);
}

TEST_F(DataDirectoryTest, FinishesAFormattingThatWasCutShort) {
  formatted();
  fs::remove(path_ + "/FORMAT");
  spit(path_ + "/FORMAT.new", "stra");
  EXPECT_EQ(DataDirectory::open(path_, kBroker).error().code, Code::kNotFound);

  auto opened = DataDirectory::open_or_format(path_, kBroker, random_);

  ASSERT_TRUE(opened.ok()) << opened.error().text;
  EXPECT_TRUE(fs::exists(path_ + "/FORMAT"));
}

TEST_F(DataDirectoryTest, RemembersTheClusterAndJoinsNoOther) {
  formatted();
  ClusterId cluster = random_.uuid<ClusterId>(), other = random_.uuid<ClusterId>();
  {
    auto opened = DataDirectory::open(path_, kBroker);
    ASSERT_TRUE(opened->join(cluster).ok());
    ASSERT_TRUE(opened->join(cluster).ok()) << "the same one again";
    EXPECT_EQ(opened->join(other).error().code, Code::kConflict);
  }
  EXPECT_EQ(DataDirectory::open(path_, kBroker)->identity().cluster, cluster);
}

TEST_F(DataDirectoryTest, NamesTheProcessThatHoldsIt) {
  auto held = DataDirectory::format(path_, kBroker, random_);
  ASSERT_TRUE(held.ok());

  auto second = DataDirectory::open(path_, kBroker);
  auto reader = DataDirectory::open_read_only(path_);

  ASSERT_FALSE(second.ok());
  EXPECT_EQ(second.error().code, Code::kLocked);
  EXPECT_THAT(second.error().text, HasSubstr("process " + std::to_string(::getpid())));
  EXPECT_EQ(reader.error().code, Code::kLocked);
}

TEST_F(DataDirectoryTest, StaysItsHoldersWhenTheLockFileIsDeleted) {
  auto held = DataDirectory::format(path_, kBroker, random_);
  fs::remove(path_ + "/LOCK");
  auto second = DataDirectory::open(path_, kBroker);
  ASSERT_FALSE(second.ok());
  EXPECT_EQ(second.error().code, Code::kLocked);
}

TEST_F(DataDirectoryTest, IsFreeAfterItsHolderDiedWithoutGoodbye) {
  formatted();
  pid_t child = ::fork();
  if (child == 0) {
    auto held = DataDirectory::open(path_, kBroker);
    ::_exit(held.ok() ? 7 : 1);
  }
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  ASSERT_EQ(WEXITSTATUS(status), 7);
  EXPECT_EQ(slurp(path_ + "/LOCK"), std::to_string(child) + "\n");
  EXPECT_TRUE(DataDirectory::open(path_, kBroker).ok());
}

TEST_F(DataDirectoryTest, ReadOnlyOpensAnyBrokersDirectoryAndChangesNothing) {
  Identity made = formatted();
  spit(path_ + "/tmp/unfinished", "x");
  auto before = picture(path_);
  {
    auto opened = DataDirectory::open_read_only(path_);
    ASSERT_TRUE(opened.ok()) << opened.error().text;
    EXPECT_EQ(opened->identity(), made);
  }
  EXPECT_EQ(picture(path_), before);
  EXPECT_EQ(DataDirectory::open_read_only(path_ + "-absent").error().code, Code::kNotFound);
}

TEST_F(DataDirectoryTest, RefusesAnotherBrokersDirectoryWithBothNumbers) {
  formatted();
  auto opened = DataDirectory::open(path_, BrokerId{9});
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().code, Code::kWrongIdentity);
  EXPECT_THAT(opened.error().text, HasSubstr("belongs to broker 3"));
  EXPECT_THAT(opened.error().text, HasSubstr("configured as broker 9"));
}

TEST_F(DataDirectoryTest, RefusesADirectoryOpenToOthers) {
  formatted();
  fs::permissions(path_, fs::perms(0754));
  Error error = refused_untouched();
  EXPECT_EQ(error.code, Code::kDenied);
  EXPECT_THAT(error.text, HasSubstr("mode 0754"));
  EXPECT_THAT(error.text, HasSubstr("chmod 700 " + path_));

  fs::permissions(path_, fs::perms(0700));
  fs::permissions(path_ + "/identity", fs::perms(0644));
  EXPECT_EQ(refused_untouched().code, Code::kDenied);
  fs::permissions(path_ + "/identity", fs::perms(0600));
  fs::permissions(path_ + "/LOCK", fs::perms(0604));
  EXPECT_EQ(refused_untouched().code, Code::kDenied);
}

TEST_F(DataDirectoryTest, RefusesAnotherOwnersDirectory) {
  formatted();
  if (::chown(path_.c_str(), 12345, 12345) != 0) GTEST_SKIP() << "needs root";
  Error error = refused_untouched();
  EXPECT_EQ(error.code, Code::kDenied);
  EXPECT_THAT(error.text, HasSubstr("belongs to user 12345"));
}

TEST_F(DataDirectoryTest, RefusesADirectoryOfSomebodyElse) {
  fs::create_directory(path_);
  fs::permissions(path_, fs::perms(0700));
  spit(path_ + "/thesis.tex", "years of work");
  EXPECT_EQ(refused_untouched().code, Code::kWrongIdentity);
  fs::remove(path_ + "/thesis.tex");
  spit(path_ + "/FORMAT", "another store 1\n");
  EXPECT_EQ(refused_untouched().code, Code::kWrongIdentity);
  spit(path_ + "/FORMAT", "");
  EXPECT_EQ(refused_untouched().code, Code::kCorruption);
}

TEST_F(DataDirectoryTest, TakesADiskThatWasJustFormatted) {
  fs::create_directories(path_ + "/lost+found");
  fs::permissions(path_, fs::perms(0700));
  formatted();
  EXPECT_TRUE(DataDirectory::open(path_, kBroker).ok());
}

TEST_F(DataDirectoryTest, RefusesADiskOnWhichFilesWereFoundAgain) {
  fs::create_directories(path_ + "/lost+found/#12");
  fs::permissions(path_, fs::perms(0700));
  EXPECT_EQ(refused_untouched().code, Code::kWrongIdentity);
}

TEST_F(DataDirectoryTest, NeverAdvisesToChangeTheModeOfWhatIsNotOurs) {
  fs::create_directory(path_);
  std::ofstream(path_ + "/passwd") << "root";
  fs::permissions(path_, fs::perms(0755));
  Error error = refused_untouched();
  EXPECT_EQ(error.code, Code::kWrongIdentity);
  EXPECT_THAT(error.text, testing::Not(HasSubstr("chmod")));
}

TEST_F(DataDirectoryTest, RefusesALogWithoutItsFormatFile) {
  formatted();
  for (const char* name : {"FORMAT", "identity", "identity.copy"}) fs::remove(path_ + "/" + name);
  spit(path_ + "/journal/1", "rounds");
  EXPECT_EQ(refused_untouched().code, Code::kWrongIdentity);
}

TEST_F(DataDirectoryTest, RefusesANewerFormat) {
  formatted();
  spit(path_ + "/FORMAT", "strandlog data directory\nversion 99\n");
  Error error = refused_untouched();
  EXPECT_EQ(error.code, Code::kUnsupported);
  EXPECT_THAT(error.text, HasSubstr("version 99"));
}

TEST_F(DataDirectoryTest, CallsAMissingPartOfTheLogDamage) {
  formatted();
  fs::remove(path_ + "/journal");
  auto opened = DataDirectory::open(path_, kBroker);
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().code, Code::kCorruption);
  EXPECT_FALSE(fs::exists(path_ + "/journal"));
  fs::create_directory(path_ + "/journal");
  fs::permissions(path_ + "/journal", fs::perms(0700));
  fs::remove(path_ + "/identity");
  fs::remove(path_ + "/identity.copy");
  EXPECT_EQ(refused_untouched().code, Code::kCorruption);
}

TEST_F(DataDirectoryTest, MendsOneOfItsSmallFiles) {
  const Identity made = formatted();
  spit(path_ + "/journal/1", "rounds");
  const auto whole = picture(path_);
  for (const std::string name : {"FORMAT", "identity", "identity.copy"}) {
    SCOPED_TRACE(name);
    const std::string text = slurp(path_ + "/" + name);
    Identity other = made;  // another broker's file
    other.broker = BrokerId{made.broker.value + 1};
    const std::string foreign = name == "FORMAT" ? "strandlog" : encode_identity(other);
    for (const std::string& damaged :
         {std::string(), text.substr(0, 5), "x" + text.substr(1), foreign}) {
      spit(path_ + "/" + name, damaged);
      EXPECT_EQ(DataDirectory::open(path_, kBroker)->identity(), made);
      EXPECT_EQ(picture(path_), whole);
    }
    fs::remove(path_ + "/" + name);
    EXPECT_EQ(DataDirectory::open(path_, kBroker)->identity(), made);
    EXPECT_EQ(picture(path_), whole);
  }
}

TEST_F(DataDirectoryTest, OfTwoIdentitiesOfOneBrokerTheJournalsCounts) {
  const Identity made = formatted();
  std::vector<uint8_t> header(kJournalHeaderBytes);
  encode_journal_header({made.store, 1, 2, BootEpoch{1}, kJournalHeaderBytes}, header);
  spit(path_ + "/journal/1.jnl", std::string(header.begin(), header.end()));
  const auto whole = picture(path_);
  Identity other = made;
  other.store.bytes[0] ^= 1;
  for (const std::string name : {"identity", "identity.copy"}) {
    spit(path_ + "/" + name, encode_identity(other));
    EXPECT_EQ(DataDirectory::open(path_, kBroker)->identity(), made) << name;
    EXPECT_EQ(picture(path_), whole);
  }
}

// -------------------------------------------------------------------------------- setting aside

TEST_F(DataDirectoryTest, WhatIsSetAsideIsKeptUnderItsStoreAndANewOneIsThere) {
  Identity before = formatted();
  spit(path_ + "/journal/1.jnl", "rounds");
  fs::create_directory(path_ + "/partitions/7");
  spit(path_ + "/partitions/7/1-1.seg", "entries");

  auto fresh = DataDirectory::set_aside(path_, kBroker, random_);

  ASSERT_TRUE(fresh.ok()) << fresh.error().text;
  EXPECT_NE(fresh->identity().store, before.store);
  EXPECT_TRUE(fresh->identity().cluster.is_nil());
  EXPECT_TRUE(fs::is_empty(path_ + "/journal"));
  EXPECT_TRUE(fs::is_empty(path_ + "/partitions"));
  std::string lost = path_ + "/lost/" + before.store.text();
  EXPECT_EQ(slurp(lost + "/journal/1.jnl"), "rounds");
  EXPECT_EQ(slurp(lost + "/partitions/7/1-1.seg"), "entries");
  EXPECT_EQ(decode_identity(slurp(lost + "/identity"))->store, before.store);
}

TEST_F(DataDirectoryTest, AStoreThatNobodyCanNameIsSetAsideUnderANewId) {
  const Identity before = formatted();
  spit(path_ + "/journal/1.jnl", "rounds");
  spit(path_ + "/identity", "damaged");
  fs::remove(path_ + "/identity.copy");
  ASSERT_EQ(DataDirectory::open(path_, kBroker).error().code, Code::kCorruption);

  auto fresh = DataDirectory::set_aside(path_, kBroker, random_);

  ASSERT_TRUE(fresh.ok()) << fresh.error().text;
  EXPECT_TRUE(fs::is_empty(path_ + "/journal"));
  const std::vector<Identity> lost = LostStores(path_).all();
  ASSERT_EQ(lost.size(), 1u);
  EXPECT_NE(lost[0].store, before.store);
  EXPECT_NE(lost[0].store, fresh->identity().store);
  EXPECT_EQ(slurp(path_ + "/lost/" + lost[0].store.text() + "/journal/1.jnl"), "rounds");
}

TEST_F(DataDirectoryTest, AStoreThatNobodyCanNameStaysTogetherWhenSettingAsideIsCut) {
  formatted();
  spit(path_ + "/journal/1.jnl", "rounds");
  fs::create_directory(path_ + "/partitions/7");
  spit(path_ + "/identity", "damaged");
  fs::remove(path_ + "/identity.copy");
  const Identity name{ClusterId{}, kBroker, random_.uuid<StoreId>()};
  const std::string lost = path_ + "/lost/" + name.store.text();
  fs::create_directory(lost);
  spit(lost + "/identity", encode_identity(name));
  fs::rename(path_ + "/journal", lost + "/journal");

  ASSERT_TRUE(DataDirectory::set_aside(path_, kBroker, random_).ok());

  EXPECT_EQ(LostStores(path_).all().size(), 1u);
  EXPECT_TRUE(fs::exists(lost + "/partitions/7"));
}

TEST_F(DataDirectoryTest, SettingAsideIsFinishedByTheNextCallWhereverItWasCut) {
  for (int steps = 0; steps <= 5; ++steps) {
    fs::remove_all(path_);
    Identity before = formatted();
    spit(path_ + "/journal/1.jnl", "rounds");
    std::string lost = path_ + "/lost/" + before.store.text();
    Identity next = before;
    if (steps >= 1) fs::create_directory(lost);
    if (steps >= 2) fs::rename(path_ + "/journal", lost + "/journal");
    if (steps >= 3) {
      fs::rename(path_ + "/partitions", lost + "/partitions");
      fs::rename(path_ + "/state", lost + "/state");
    }
    if (steps >= 4) {
      next.store = random_.uuid<StoreId>();
      spit(path_ + "/identity", encode_identity(next));
    }
    if (steps >= 5) {  // nothing of it is to go to lost/, where no more has room
      ::mkdir((path_ + "/journal").c_str(), 0700);
      for (size_t i = 1; i < DataDirectory::kMostLost; ++i) add_lost();
    }
    if (steps >= 2) {
      auto cut_short = DataDirectory::open(path_, kBroker);
      ASSERT_FALSE(cut_short.ok()) << steps;
      EXPECT_EQ(cut_short.error().code, Code::kCorruption) << steps;
    }

    auto fresh = DataDirectory::set_aside(path_, kBroker, random_);

    ASSERT_TRUE(fresh.ok()) << steps << ": " << fresh.error().text;
    EXPECT_NE(fresh->identity().store, before.store);
    EXPECT_EQ(slurp(lost + "/journal/1.jnl"), "rounds") << steps;
    EXPECT_TRUE(fs::is_empty(path_ + "/journal")) << steps;
  }
}

TEST_F(DataDirectoryTest, NoMoreStoresAreSetAsideThanSomebodyMayHaveMissed) {
  formatted();
  for (size_t i = 0; i < DataDirectory::kMostLost; ++i) {
    ASSERT_TRUE(DataDirectory::set_aside(path_, kBroker, random_).ok());
  }
  auto before = picture(path_);

  auto more = DataDirectory::set_aside(path_, kBroker, random_);

  ASSERT_FALSE(more.ok());
  EXPECT_EQ(more.error().code, Code::kConflict);
  EXPECT_EQ(picture(path_), before);
}

TEST_F(DataDirectoryTest, WhatWasSetAsideIsToldFromWhatLiesBesideIt) {
  const Identity first = add_lost(), second = add_lost();
  fs::last_write_time(lost(first) + "/identity",
                      fs::last_write_time(lost(second) + "/identity") - std::chrono::hours(1));
  fs::create_directory(path_ + "/lost/a stranger's");
  fs::copy(lost(first), path_ + "/lost/kept", fs::copy_options::recursive);
  const Identity elsewhere = add_lost();
  fs::rename(lost(elsewhere), parent_ / "elsewhere");
  fs::create_directory_symlink(parent_ / "elsewhere", lost(elsewhere));
  EXPECT_EQ(LostStores(path_).all(), (std::vector{first, second}));
}

TEST_F(DataDirectoryTest, WhatWasSetAsideGoesWithAllThatIsInItOrIsStillNamed) {
  const Identity first = add_lost(), second = add_lost();
  spit(parent_ / "elsewhere", "mine");
  fs::create_symlink(parent_ / "elsewhere", lost(first) + "/link");
  fs::create_directories(lost(first) + "/partitions/7");
  spit(lost(first) + "/partitions/7/1-1.seg", "entries");
  const LostStores stores(path_);

  std::stop_source stop;
  stop.request_stop();
  ASSERT_TRUE(stores.remove(first.store, stop.get_token()).ok());
  EXPECT_EQ(stores.all().size(), 2u);
  ASSERT_TRUE(stores.remove(first.store, {}).ok());

  EXPECT_EQ(stores.all(), std::vector{second});
  EXPECT_FALSE(fs::exists(lost(first)));
  EXPECT_EQ(slurp(parent_ / "elsewhere"), "mine");
}

TEST_F(DataDirectoryTest, AnotherBrokersDirectoryIsNotSetAside) {
  formatted();
  EXPECT_EQ(DataDirectory::set_aside(path_, BrokerId{9}, random_).error().code,
            Code::kWrongIdentity);
}

TEST(Identity, SurvivesTheRoundTripAndNoDamage) {
  CountingRandom random;
  Identity identity{random.uuid<ClusterId>(), BrokerId{42}, random.uuid<StoreId>()};
  std::string text = encode_identity(identity);

  EXPECT_EQ(decode_identity(text).value(), identity);
  for (size_t i = 0; i < text.size(); ++i) {
    for (int bit = 0; bit < 8; ++bit) {
      std::string damaged = text;
      damaged[i] = static_cast<char>(damaged[i] ^ (1 << bit));
      auto decoded = decode_identity(damaged);
      ASSERT_FALSE(decoded.ok()) << "byte " << i << " bit " << bit;
      ASSERT_EQ(decoded.error().code, Code::kCorruption);
    }
    EXPECT_FALSE(decode_identity(text.substr(0, i)).ok()) << "cut at " << i;
  }
  EXPECT_FALSE(decode_identity(text + "x").ok());
}

TEST(CopiedDirectory, IsNoticedUntilItIsMarkedAsOriginal) {
  TempDirectory temp;
  CountingRandom random;
  const std::string original = temp.path() + "/original", copy = temp.path() + "/copy";
  const std::string moved = temp.path() + "/moved";
  auto open = [](const std::string& path) { return DataDirectory::open(path, BrokerId{1}); };
  ASSERT_TRUE(DataDirectory::format(original, BrokerId{1}, random)->mark_as_original().ok());
  fs::copy(original, copy, fs::copy_options::recursive);
  fs::rename(original, moved);

  EXPECT_FALSE(open(moved)->is_copy());
  EXPECT_TRUE(open(copy)->is_copy());
  EXPECT_TRUE(open(copy)->is_copy());

  ASSERT_TRUE(open(moved)->mark_as_original().ok());
  fs::copy(copy, moved, fs::copy_options::recursive | fs::copy_options::overwrite_existing);
  EXPECT_TRUE(open(moved)->is_copy()) << "restored in place";
  ASSERT_TRUE(open(moved)->mark_as_original().ok());
  EXPECT_FALSE(open(moved)->is_copy());
}

TEST(FormatVersion, RisesAndStays) {
  TempDirectory temp;
  CountingRandom random;
  const std::string path = temp.path() + "/data";
  EXPECT_EQ(DataDirectory::format(path, BrokerId{1}, random)->format_version(), 1u);
  EXPECT_FALSE(DataDirectory::open(path, BrokerId{1})->is_copy()) << "0.1.0 wrote no stamp";

  ASSERT_TRUE(DataDirectory::open(path, BrokerId{1})->raise_format_version(2).ok());
  ASSERT_TRUE(DataDirectory::open(path, BrokerId{1})->raise_format_version(1).ok());

  EXPECT_EQ(DataDirectory::open(path, BrokerId{1})->format_version(), 2u);
}

}  // namespace
}  // namespace strandlog::store
