// FilledStore: a running store of tiny files with two replicas, most of which is in segments.
#pragma once

#include <gtest/gtest.h>

#include "tests/store/store_model.h"

namespace strandlog::store {

struct FilledStore {
  FakeDisk disk;
  std::vector<StoreEvent> ignored;
  ModelledStore modelled;
  explicit FilledStore(int rounds = 60, StoreOptions options = tiny_files())
      : modelled(disk, options) {
    EXPECT_TRUE(modelled.open(3).ok());
    modelled.make(1);
    modelled.make(2);
    for (int round = 0; round < rounds; ++round) fill();
  }
  void fill() {
    for (uint64_t uid = 1; uid <= 2; ++uid) modelled.append(uid, Term{1}, 3000);
    modelled.submit();
    EXPECT_TRUE(modelled.settle());
    for (int i = 0; i < 3; ++i) modelled.poll();
    EXPECT_TRUE(modelled.settle());
  }
  Store& store() { return modelled.store(); }
};

}  // namespace strandlog::store
