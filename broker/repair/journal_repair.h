// JournalRepair: repairs corrupt entries of a segment from the copies that the journal still has.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "broker/view/shard_context.h"

namespace strandlog::broker {

/// A search reads the whole journal, one file in each turn. So it runs once for each corrupt range,
/// and only after the peers have had time to send their copies.
class JournalRepair {
 public:
  explicit JournalRepair(const ShardContext& context) : context_(context) {}

  void tick();

 private:
  using Copies = std::map<Index, Bytes>;

  void begin_search();
  bool search_next_file();
  void repair(const wire::DamagedEntries& damage, const Copies& copies);

  const ShardContext context_;
  std::map<wire::DamagedEntries, Time> due_;  ///< never, once it has been searched for
  std::map<wire::DamagedEntries, Copies> wanted_;
  size_t next_file_ = 0;
  Time next_search_;
};

}  // namespace strandlog::broker
