#include "broker/daemon/state_directory.h"

#include <algorithm>

#include "store/state/memory_state_store.h"
#include "store/state/rocks_state_store.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kRetryStateMs = 5000;
}  // namespace

Result<StateDirectory> StateDirectory::open(const std::string& path, Clock& clock, Events& told,
                                            unsigned reopenings) {
  StateDirectory state;
  state.next_attempt_ = clock.now().plus_ms(kRetryStateMs << std::min(reopenings, 10U));
  state.path_ = path;
  auto opened = store::RocksStateStore::open(path);
  if (opened.ok()) {
    if (!opened->dropped.empty())
      told.tell(clock.wall_ms(), events::kStateDamaged, {kv("why", opened->dropped)});
    state.store_ = std::move(opened->store);
    return state;
  }
  if (opened.error().code == Code::kLocked) return opened.error();
  state.store_ = std::make_unique<store::MemoryStateStore>();
  state.store_->note_abandoned(opened.error());
  state.failure_ = opened.error().text;
  return state;
}

bool StateDirectory::has_recovered(Shard& shard, Time now) {
  const std::string& why = failure_.empty() ? store_->abandoned() : failure_;
  if (why.empty()) return false;
  shard.conditions().raise(condition_kind("tables-in-memory"),
                           "keeps its tables in memory: " + why);
  if (now < next_attempt_ || shard.is_full()) return false;
  if (failure_.empty()) return true;  // opening it again repairs it
  next_attempt_ = now.plus_ms(kRetryStateMs);
  const auto opened = store::RocksStateStore::open(path_);
  if (!opened.ok()) failure_ = opened.error().text;
  return opened.ok();
}

}  // namespace strandlog::broker
