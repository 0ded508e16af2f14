// The file METADATA: a second copy of what no leader would send again (ADR 73).
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/env.h"
#include "store/format/journal_format.h"
#include "store/store.h"

namespace strandlog::store {

constexpr const char* kMetadataCopyFile = "METADATA";

/// What the intact frames at the beginning of the file say.
struct MetadataCopy {
  struct Replica {
    ReplicaSpec spec;
    Life life = Life::kMade;
    Bytes configuration;  ///< in force at the start of its log
  };
  RoundNumber as_of;        ///< it shows all group commits up to this one; 0 if it has no frame
  RoundNumber notes_as_of;  ///< the same for `notes`, which include the reminders of that time
  std::map<Uid, Replica> replicas;
  std::map<std::string, Bytes> notes;
  std::vector<Bytes> catalog_entries;  ///< runs, oldest first
  uint64_t bytes = 0;                  ///< of those frames
};

/// An unreadable file is like an absent one. Blocks.
MetadataCopy read_metadata_copy(Disk& disk, const StoreId& store);

/// Collects the items of one frame.
class MetadataFrame {
 public:
  void add_replica(const ReplicaState& state);
  void add_dead(Uid uid);
  void add_note(const std::string& name, ByteView value);
  void add_catalog_entries(ByteView run);
  bool empty() const { return head_.items.empty(); }
  Bytes encode(const StoreId& store, RoundNumber as_of);

 private:
  void add(Item item, ByteView payload);

  RoundHead head_;
  std::vector<uint8_t> payload_;
};

}  // namespace strandlog::store
