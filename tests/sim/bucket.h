// The simulator's object storage.
#pragma once

#include <map>

#include "base/ids.h"
#include "store/archive/object_store.h"
#include "tests/sim/schedule.h"

namespace strandlog::sim {

/// Several clusters may share one. Its pages are short.
class SimBucket : public store::Bucket {
 public:
  std::map<std::string, Bytes> objects;
  std::function<void(const std::string& url)> on_new_object;
  bool ignores_conditions = false;
  /// For each fault of a SimObjectStore.
  int fault_percent = 0;
  bool is_down = false;
  /// What a broker reaches in place of this bucket.
  std::map<BrokerId, std::shared_ptr<store::Bucket>> substitutes;

 private:
  Result<store::ObjectResponse> perform(const store::ObjectRequest& request) override;
};

/// It delays and refuses requests, loses responses, repeats a request after its response or its
/// process has ended, and truncates and corrupts downloads.
class SimObjectStore : public store::ObjectStore {
 public:
  SimObjectStore(std::shared_ptr<SimBucket> bucket, BrokerId broker, Schedule& schedule, Dice dice,
                 std::function<void()> wake)
      : bucket_(std::move(bucket)),
        broker_(broker),
        schedule_(schedule),
        dice_(std::move(dice)),
        wake_(std::move(wake)) {}

  void submit(store::ObjectRequest request, Done done) override;
  void poll() override;

 private:
  using Ended = std::vector<std::function<void()>>;

  std::shared_ptr<SimBucket> bucket_;
  BrokerId broker_;
  Schedule& schedule_;
  Dice dice_;
  std::function<void()> wake_;
  std::shared_ptr<Ended> ended_ = std::make_shared<Ended>();
};

}  // namespace strandlog::sim
