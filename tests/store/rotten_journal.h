// Journals with known rounds, opened after some of their bytes have changed.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store/journal/journal_scan.h"
#include "tests/store/store_model.h"

namespace strandlog::store {

inline StoreOptions options() {
  StoreOptions o;
  o.journal_file_bytes = 256u << 10;
  return o;
}

// Five rounds: made; entries of all; entries and hard state of replica 2; notes; entries of 1.
struct FiveRounds {
  FakeDisk disk;
  Model model;
  std::map<uint64_t, Model> after;
  uint64_t made = 0, all = 0, second = 0, notes = 0, last = 0;

  FiveRounds() {
    ModelledStore tested(disk, options());
    EXPECT_TRUE(tested.open(5).ok());
    auto submit = [&] {
      uint64_t number = tested.store().gathering().value;
      tested.submit();
      EXPECT_TRUE(tested.settle());
      return number;
    };
    for (uint64_t uid = 1; uid <= 3; ++uid) tested.make(uid);
    made = submit();
    for (uint64_t uid = 1; uid <= 3; ++uid) tested.append(uid, Term{1}, 5000);
    all = submit();
    tested.hard_state(2, Term{2}, Uid{1});
    tested.append(2, Term{2}, 300);
    second = submit();
    tested.note("note1", "a fact");
    notes = submit();
    tested.append(1, Term{1}, 700);
    last = submit();
    model = tested.model;
    after = tested.after;
  }
};

inline ScannedRound round_of(FakeDisk disk, uint64_t number, std::string* path) {
  auto scan = scan_journal(disk, test_store_id());
  EXPECT_TRUE(scan.ok());
  for (const ChainLink& link : scan->chain) {
    if (link.number.value != number) continue;
    *path = scan->files[link.found->file].path;
    return *link.found;
  }
  ADD_FAILURE() << "no round " << number;
  return {};
}

// Opens a copy with some bytes flipped.
struct Rotten {
  FakeDisk disk;
  Dice random{9};
  std::unique_ptr<Store> store;
  std::optional<Error> error;
  Rotten(const FakeDisk& from, const std::string& path, std::vector<uint64_t> positions)
      : disk(from) {
    for (uint64_t position : positions) disk.flip(path, position);
    auto opened = Store::open(options(), disk, random, test_store_id());
    if (opened.ok()) {
      store = std::move(opened).value();
    } else {
      error = opened.error();
    }
  }
  std::set<uint64_t> faulty() const {
    std::set<uint64_t> uids;
    for (const auto& [uid, state] : store->replicas()) {
      if (state.fault) uids.insert(uid.value);
    }
    return uids;
  }
};

inline void expect_intact_except(Rotten& opened, Model model, const std::set<uint64_t>& faulty) {
  ASSERT_FALSE(opened.error) << opened.error->text;
  EXPECT_EQ(opened.faulty(), faulty);
  for (uint64_t uid : faulty) model.replicas.erase(Uid{uid});
  EXPECT_TRUE(model_of(*opened.store) == model);
  expect_valid_logs(*opened.store);
}

/// Every replica assumes that it has promised anything (ADR 73).
inline void expect_unknown_ends(const Rotten& opened) {
  ASSERT_FALSE(opened.error) << opened.error->text;
  EXPECT_FALSE(opened.store->replicas().empty());
  for (const auto& [uid, state] : opened.store->replicas()) {
    EXPECT_EQ(state.had, (LogEnd{state.term, kUnknownEnd}));
    EXPECT_GE(state.term, Term{2'000'000});
  }
}

// The log of `uid` ends before what is lost, and knows how far it went; all others are whole.
inline void expect_cut(Rotten& opened, Model model, Uid uid, size_t kept, LogEnd had) {
  ASSERT_FALSE(opened.error) << opened.error->text;
  EXPECT_EQ(opened.faulty(), std::set<uint64_t>{});
  const ReplicaState& state = opened.store->replicas().at(uid);
  EXPECT_EQ(state.last, Index{kept});
  EXPECT_EQ(state.had, had);
  EXPECT_TRUE(state.is_short());
  Model found = model_of(*opened.store);
  const ModelReplica hurt = found.replicas.extract(uid).mapped();
  const ModelReplica was = model.replicas.extract(uid).mapped();
  EXPECT_TRUE(found == model);
  EXPECT_EQ(hurt.term, was.term);
  EXPECT_TRUE(hurt.vote == was.vote || hurt.vote == uid) << "a vote that nobody else gets";
  EXPECT_TRUE(std::equal(hurt.entries.begin(), hurt.entries.end(), was.entries.begin()));
  expect_valid_logs(*opened.store);
}

}  // namespace strandlog::store
