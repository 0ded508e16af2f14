// Finding the rounds of a journal.
#include "store/journal/journal_scan.h"

#include <algorithm>
#include <utility>

#include "store/codec.h"

namespace strandlog::store {
namespace {

using RoundMap = std::map<RoundNumber, ScannedRound>;

Result<ScannedFile> open_file(Disk& disk, const std::string& path, const StoreId& store) {
  ScannedFile file;
  file.path = path;
  ASSIGN(file.handle, disk.open(path, OpenMode::kWriteDirect));
  ASSIGN(file.bytes, disk.size(file.handle));
  if (file.bytes < kJournalHeaderBytes) return file;
  Pages pages(kJournalHeaderBytes);
  ASSIGN(uint64_t got, read_around_damage(disk, file.handle, 0, pages.view()));
  auto header = decode_journal_header(pages.view().first(got), store);
  if (header.ok()) {
    file.header = *header;
    file.has_both_copies = is_journal_header(pages.view().first(kPageBytes)) &&
                           is_journal_header(pages.view().last(kPageBytes));
  } else if (header.error().code != Code::kCorruption) {
    return Error{header.error().code, path + ": " + header.error().text};
  }
  return file;
}

// A file of another store among its own: this journal is damaged, and whoever sets it aside keeps
// that file, too. Without any of its own it is another store's journal.
Result<std::vector<ScannedFile>> open_files(Disk& disk, const StoreId& store, bool skips_foreign) {
  std::vector<ScannedFile> files;
  std::optional<Error> foreign;
  ASSIGN(auto names, disk.list(kJournalDirectory));
  for (const std::string& name : names) {
    if (!name.ends_with(".jnl")) continue;
    auto file = open_file(disk, std::string(kJournalDirectory) + "/" + name, store);
    if (!file.ok() && file.error().code == Code::kWrongIdentity) {
      foreign = file.error();
      continue;
    }
    ASSIGN(auto own, std::move(file));
    files.push_back(std::move(own));
  }
  const auto is_own = [](const ScannedFile& file) { return file.header.has_value(); };
  const bool has_own = std::any_of(files.begin(), files.end(), is_own);
  if (foreign && !(skips_foreign && has_own))
    return Error{has_own ? Code::kCorruption : foreign->code, foreign->text};
  std::stable_sort(files.begin(), files.end(), [](const ScannedFile& a, const ScannedFile& b) {
    if (a.header.has_value() != b.header.has_value()) return a.header.has_value();
    return a.header && a.header->sequence < b.header->sequence;
  });
  return files;
}

// Every head of the file's present use. Payload cannot imitate a head, so searching page by page
// after damage finds real rounds only.
Result<void> find_heads(Disk& disk, const ScannedFile& file, size_t number, bool skips_doubles,
                        RoundMap& rounds) {
  PageReader reader(disk, file.handle, file.bytes);
  uint64_t position = kJournalHeaderBytes;
  while (position + kPageBytes <= file.bytes) {
    ASSIGN(ByteView page, reader.page(position));
    auto fixed = decode_round_fixed(page, *file.header);
    if (!fixed.ok()) {
      if (fixed.error().code == Code::kUnsupported) return fixed.error();
      position += kPageBytes;
      continue;
    }
    if (!rounds.emplace(fixed->number, ScannedRound{*fixed, number, position}).second &&
        !skips_doubles) {
      return Error{Code::kCorruption, "journal: group commit " +
                                          std::to_string(fixed->number.value) +
                                          " occurs twice, the second time in " + file.path};
    }
    position += fixed->total_bytes;
  }
  return {};
}

// A second round is submitted once the first one is durable, and the file's header with it. So two
// in a row, of a later use than any whose header is there, were not torn: that header is damaged,
// and with it everything would be forgotten that was promised since. The first ones may be damaged,
// too: the search ends where an older use shows.
Result<void> check_unused(Disk& disk, const ScannedFile& file, uint64_t newest_use,
                          JournalScan& scan) {
  PageReader reader(disk, file.handle, file.bytes);
  std::optional<StrayHead> before;
  for (uint64_t position = kJournalHeaderBytes; position + kPageBytes <= file.bytes;) {
    ASSIGN(ByteView page, reader.page(position));
    auto head = decode_stray_head(page);
    if (!head) {
      before.reset();
      position += kPageBytes;
      continue;
    }
    if (head->file_sequence <= newest_use) break;
    if (before && before->salted == head->salted) {
      scan.lost_end = file.path + " holds the newest group commits and has lost its header";
      if (head->file_sequence < kMaxNumber / 2)
        scan.highest_sequence = std::max(scan.highest_sequence, head->file_sequence);
      break;
    }
    before = head;
    position += head->total_bytes;
  }
  return {};
}

// A file has its length, durably, before its first round is written: no crash makes it shorter.
// Only a page without a round, behind the last one, shows that none went with the rest.
void check_newest(JournalScan& scan, const RoundMap& rounds) {
  const size_t number = scan.files_in_use - 1;
  const ScannedFile& file = scan.files[number];
  if (file.header->followed_by > file.header->sequence) {
    scan.lost_end = "the file with the newest group commits, which followed " + file.path +
                    ", is missing or has lost its header";
    scan.highest_sequence = std::max(scan.highest_sequence, file.header->followed_by);
    return;
  }
  uint64_t end = kJournalHeaderBytes;
  for (const auto& [name, round] : rounds) {
    if (round.file == number) end = std::max(end, round.position + round.fixed.total_bytes);
  }
  if (file.bytes >= std::min(file.header->file_bytes, end + kPageBytes)) return;
  scan.lost_end = file.path + " holds the newest group commits and is truncated to " +
                  std::to_string(file.bytes) + " of its " +
                  std::to_string(file.header->file_bytes) + " bytes";
}

// From the highest of the earlier heads back along `previous`. One lost head is bridged by the head
// after it; two in a row end the chain.
void extend_chain(JournalScan& scan) {
  RoundMap rounds = std::exchange(scan.earlier, {});
  scan.reaches_first_round = true;
  if (rounds.empty()) return;
  std::vector<ChainLink> chain;
  for (auto at = std::prev(rounds.end());;) {
    chain.push_back({at->first, at->second});
    const RoundFixed fixed = at->second.fixed;
    if (fixed.previous.value == 0) break;
    at = rounds.find(fixed.previous);
    if (at != rounds.end()) continue;
    chain.push_back({fixed.previous, std::nullopt});
    if (fixed.before_previous.value == 0) break;
    at = rounds.find(fixed.before_previous);
    if (at != rounds.end()) continue;
    scan.reaches_first_round = false;
    rounds.erase(rounds.lower_bound(fixed.before_previous), rounds.end());
    scan.earlier = std::move(rounds);
    break;
  }
  scan.chain.insert(scan.chain.begin(), chain.rbegin(), chain.rend());
}

void follow_chain(RoundMap rounds, JournalScan& scan) {
  if (!rounds.empty()) {
    const RoundFixed& last = rounds.rbegin()->second.fixed;
    scan.highest = last.number;
    for (auto below = std::next(rounds.rbegin());
         below != rounds.rend() && below->first > last.previous; ++below) {
      if (below->second.fixed.previous == last.previous) scan.replaced.push_back(below->second);
    }
  }
  scan.earlier = std::move(rounds);
  extend_chain(scan);
}

}  // namespace

Result<ByteView> PageReader::page(uint64_t position) {
  // After a long group commit, a window would hardly reach the head of the next but one.
  const bool has_jumped = position >= std::exchange(last_position_, position) + kWindowBytes / 2;
  if (position < begin_ || position + kPageBytes > end_) {
    uint64_t want =
        std::min(has_jumped ? kPageBytes : kWindowBytes, page_up(file_bytes_ - position));
    MutableByteView into = window_.view().first(want);
    ASSIGN(uint64_t got, read_around_damage(disk_, file_, position, into));
    begin_ = position;
    end_ = position + got;
  }
  uint64_t offset = position - begin_;
  return ByteView(window_.view().subspan(offset, std::min(kPageBytes, end_ - position)));
}

Result<ByteView> read_round(Disk& disk, const JournalScan& scan, const ScannedRound& round,
                            std::optional<Pages>& memory) {
  const ScannedFile& from = scan.files[round.file];
  uint64_t bytes =
      std::min<uint64_t>(round.fixed.total_bytes, page_up(from.bytes - round.position));
  if (!memory || memory->size() < bytes) memory.emplace(bytes);
  MutableByteView into = memory->view().first(bytes);
  ASSIGN(uint64_t got, read_around_damage(disk, from.handle, round.position, into));
  return ByteView(into.first(got));
}

Result<const ScannedRound*> newest_whole_replaced(Disk& disk, const JournalScan& scan,
                                                  std::optional<Pages>& memory) {
  for (const ScannedRound& round : scan.replaced) {
    ASSIGN(ByteView bytes, read_round(disk, scan, round, memory));
    auto head = decode_round_head(bytes, *scan.files[round.file].header);
    if (!head.ok() && head.error().code != Code::kCorruption) return head.error();
    if (head.ok() && round_is_whole(*head, bytes)) return &round;
  }
  return nullptr;
}

bool cross_hole(JournalScan& scan) {
  if (scan.reaches_first_round) return false;
  scan.chain.front().ends_hole = true;
  extend_chain(scan);
  return true;
}

Result<JournalScan> scan_journal(Disk& disk, const StoreId& store, bool is_for_export) {
  JournalScan scan;
  ASSIGN(scan.files, open_files(disk, store, is_for_export));
  RoundMap rounds;
  uint64_t newest_use = 0;
  for (const ScannedFile& file : scan.files) {
    if (!file.header) {
      TRY(check_unused(disk, file, newest_use, scan));
      continue;
    }
    newest_use = file.header->sequence;
    TRY(find_heads(disk, file, scan.files_in_use, is_for_export, rounds));
    ++scan.files_in_use;
  }
  if (scan.files_in_use > 0) check_newest(scan, rounds);
  follow_chain(std::move(rounds), scan);
  return scan;
}

}  // namespace strandlog::store
