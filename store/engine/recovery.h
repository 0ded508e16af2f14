// Recovery: from the bytes of a journal back to the replica table and a journal that goes on.
#pragma once

#include "base/env.h"
#include "store/journal/journal.h"
#include "store/memory/replica_table.h"

namespace strandlog::store {

struct Recovered {
  BootEpoch highest_epoch;         ///< any earlier start may have used
  RoundNumber newest_image;        ///< what the newest whole base image shows; 0: there is none
  RoundNumber older_image;         ///< what the one before it shows
  RoundNumber needed_after;        ///< no later group commit has been reused or erased
  uint64_t bytes_after_image = 0;  ///< of rounds since then
  bool damaged = false;            ///< a round or an image of those that count
  /// What the boot round must hold besides the boot: the last round, which it takes the place of.
  /// Empty when that has nothing, or cannot be written anew.
  RoundContent last_round;
  /// What the boot round follows when it has no place with all that.
  LastRound last;
  /// The last group commit that was durable. It lies beyond the journal if that has lost its end.
  RoundNumber last_durable;
  std::string damage;                          ///< as Store::journal_damage()
  std::vector<std::pair<Uid, Index>> rescued;  ///< logs that segments have extended after an entry
  bool has_hole = false;       ///< so the boot commit must describe every replica
  bool has_summaries = false;  ///< so every later group commit must have them too
  RoundNumber last_note;       ///< the last group commit with a note
};

/// Judges the last round of what was found in a journal, restores `table` and points `journal`
/// behind the last round. Blocks; flushes what was read. kCorruption when the journal as a whole
/// cannot be trusted.
///
/// The flush of the last round may have failed and been forgotten: then what is read here would
/// vanish with the power. So the journal goes on as if that round were not there, and the next one
/// must hold `last_round`, unless it is told to follow `last`.
///
/// A round is torn, and cut, only if no higher round head exists anywhere in the journal. Any other
/// damage was durable once: the logs of the replicas it names end before it, or these are out of
/// service; the others are whole.
/// Restored entries are in memory, however many: the journal's length bounds them, and the running
/// store files them.
Result<Recovered> recover(Disk& disk, JournalScan scan, ReplicaTable& table, Journal& journal);

/// Restores what it can of a journal that recover() rejects. The result is only good for an export.
Result<void> salvage(Disk& disk, JournalScan scan, ReplicaTable& table, Journal& journal);

}  // namespace strandlog::store
