// EpochChecker: I53, the leader epochs of a topic name never fall.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "broker/catalog/leader_epochs.h"
#include "store/store.h"

namespace strandlog::sim {

class EpochChecker {
 public:
  /// Takes one broker's view, and returns a violation if it shows one.
  std::optional<std::string> look_at(const broker::Catalog& catalog, const store::Store& store) {
    for (const auto& [uid, log] : store.replicas()) {
      const broker::CatalogTopic* topic = catalog.topic(log.spec.topic);
      if (topic == nullptr) continue;
      Holder& known = holders_[topic->name];
      if (catalog.applied() < known.applied) continue;  // this broker lags
      const broker::LeaderEpochs epochs(catalog, topic->id);
      const bool is_same = topic->id == known.topic && epochs.base() == known.base;
      if (!is_same && epochs.of(Term{}) < known.highest)
        return "I53: the leader epochs of " + topic->name + " fell from " +
               std::to_string(known.highest) + " to " + std::to_string(epochs.base());
      known = {catalog.applied(), topic->id, epochs.base(),
               std::max(known.highest, epochs.of(log.end().term))};
    }
    return std::nullopt;
  }

 private:
  struct Holder {
    Index applied;
    TopicId topic;
    uint64_t base = 0;
    int32_t highest = 0;
  };
  std::map<std::string, Holder> holders_;  ///< by name
};

}  // namespace strandlog::sim
