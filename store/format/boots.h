// Boots: the starts a store has seen: whether what others remember of it is of its own past.
//
// A copy of a directory goes on from where it was taken. Whoever heard of what came after in the
// original remembers a round that the copy never had, or a start that it does not know.
#pragma once

#include "base/bytes.h"
#include "base/ids.h"

namespace strandlog::store {

struct Boot {
  BootEpoch epoch;
  BootId id;
  RoundNumber before;  ///< the last round that it found whole: what earlier boots left
};

constexpr const char* kBootsNote = "boots";  ///< the list, as a base image keeps it
constexpr size_t kKeptBoots = 64;

/// The list with one boot more; the oldest go. store/format.md, "Item payloads".
Bytes with_boot(ByteView boots, const Boot& next);

/// False when a store with these boots cannot have had `round` in that boot.
bool have_had(ByteView boots, BootEpoch epoch, BootId id, RoundNumber round);

}  // namespace strandlog::store
