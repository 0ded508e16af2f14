// JournalScan: what a journal directory holds: files in order of use, and the chain of rounds.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "store/format/journal_format.h"

namespace strandlog::store {

struct ScannedFile {
  std::string path;
  FileHandle handle;
  uint64_t bytes = 0;
  std::optional<JournalFileHeader> header;  ///< none: not in use (new, or its reuse was torn)
  bool has_both_copies = false;             ///< of it
};

struct ScannedRound {
  RoundFixed fixed;
  size_t file = 0;  ///< in JournalScan::files
  uint64_t position = 0;
};

/// A round of the chain. When its head is lost, only its number is known.
struct ChainLink {
  RoundNumber number;
  std::optional<ScannedRound> found;
  bool ends_hole = false;  ///< an unknown number of group commits before it are lost too
};

struct JournalScan {
  std::vector<ScannedFile> files;  ///< in use first, by sequence; then the others, by path
  size_t files_in_use = 0;
  std::vector<ChainLink> chain;  ///< ascending; follows each head's `previous`, so rounds cut at
                                 ///< an earlier start are not in it
  /// Rounds below the last one that follow the same one, newest first: those that were torn, and
  /// those that a start wrote anew under a higher number. One of these counts if the last is torn.
  std::vector<ScannedRound> replaced;
  bool reaches_first_round = false;  ///< chain.front() is the first round of the store's life, or
                                     ///< there is none
  RoundNumber highest;               ///< of any head seen, of rounds cut included
  /// Why the newest group commits may be lost, as the files show it. Empty if they do not.
  std::string lost_end;
  uint64_t highest_sequence = 0;                ///< of any file that is known to have existed
  std::map<RoundNumber, ScannedRound> earlier;  ///< before the chain, if that reaches no further
};

/// Opens every file of the journal and finds all round heads, page by page where the chain of
/// lengths breaks. Blocks. The handles stay open and belong to the caller.
/// `is_for_export`: it skips the files of another store, and group commits that occur twice.
Result<JournalScan> scan_journal(Disk& disk, const StoreId& store, bool is_for_export = false);

/// Extends the chain back across the group commits that are missing before it. That gap may also be
/// a reused file, so call it only if they are needed. False if the chain begins at the first one.
bool cross_hole(JournalScan& scan);

/// The newest of `replaced` that is whole; null: none is. Blocks; `memory` grows as needed.
Result<const ScannedRound*> newest_whole_replaced(Disk& disk, const JournalScan& scan,
                                                  std::optional<Pages>& memory);

/// Reads pages of one open file, a window at a time. Blocks.
class PageReader {
 public:
  PageReader(Disk& disk, FileHandle file, uint64_t file_bytes)
      : disk_(disk), file_(file), file_bytes_(file_bytes), window_(kWindowBytes) {}
  /// The page at `position`; short or empty at the end of the file.
  Result<ByteView> page(uint64_t position);

 private:
  static constexpr uint64_t kWindowBytes = 256u << 10;
  Disk& disk_;
  FileHandle file_;
  uint64_t file_bytes_;
  Pages window_;
  uint64_t begin_ = 0, end_ = 0;
  uint64_t last_position_ = 0;
};

/// Reads a whole round, or what the file has of it, into `memory`, which grows as needed. Blocks.
Result<ByteView> read_round(Disk& disk, const JournalScan& scan, const ScannedRound& round,
                            std::optional<Pages>& memory);

}  // namespace strandlog::store
