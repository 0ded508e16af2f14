// Recovery of a store from its journal.
#include "store/engine/recovery.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include "base/log.h"
#include "base/mark.h"
#include "base/mutant.h"
#include "store/engine/hole_proof.h"
#include "store/engine/redo.h"
#include "store/engine/remnants.h"
#include "store/journal/end_record.h"
#include "store/journal/side_file.h"
#include "store/segment/segment_rescue.h"

namespace strandlog::store {
namespace {

/// More than a broker writes between two end records.
constexpr uint64_t kUnrecordedRounds = 100'000;

class Recovery {
 public:
  Recovery(Disk& disk, JournalScan scan, ReplicaTable& table, Journal& journal)
      : disk_(disk),
        table_(table),
        journal_(journal),
        redo_(table, disk, journal.store()),
        scan_(std::move(scan)) {}
  Result<Recovered> run();
  Result<void> salvage();

 private:
  struct Image {
    size_t link = 0;  ///< in the chain
    RoundNumber shows;
    bool whole = false;
  };
  struct Loaded {
    RoundHead head;
    ByteView bytes;  ///< in memory_
  };

  Result<void> flush_what_was_found();
  Result<void> judge_last_round();
  void find_lost_end();
  Result<std::optional<JournalDigest>> newest_digest();
  Result<void> cross_needed_holes();
  Result<void> find_images();
  Result<void> choose_start();
  Result<void> load_image(const Image& image);
  void load_image_replica(const Item& item, const Item* tail, const RoundFixed& fixed,
                          ByteView bytes);
  Result<void> redo_from(RoundNumber shown);
  Result<void> redo_without_checkpoint();
  Result<void> finish_proof(HoleProof& proof);
  void rescue_logs();
  Result<void> find_remnants();
  Result<void> redo_link(size_t link, HoleProof& proof);
  Result<std::vector<RepeatedItem>> told_after(size_t link);
  Result<void> hand_over();
  bool is_header_sure(const JournalEnd& end) const;
  Result<void> write_last_anew();
  /// kCorruption when the head's lists are damaged.
  Result<Loaded> load(const ScannedRound& round);
  Error untrusted(const std::string& why) const {
    return {Code::kCorruption,
            "journal: " + why +
                "; this data directory cannot be trusted: move it away and start with an empty "
                "one, so that the cluster rebuilds its replicas from the other brokers"};
  }

  Disk& disk_;
  ReplicaTable& table_;
  Journal& journal_;
  Redo redo_;
  JournalScan scan_;
  std::optional<Pages> memory_;
  std::optional<RoundHead> cut_;        ///< the torn round, when its lists are whole
  std::optional<ScannedRound> cut_at_;  ///< and where it is
  std::vector<Image> images_;           ///< newest first
  std::vector<RepeatedItem> last_items_;
  std::optional<EndRecord> end_;
  std::optional<RoundNumber> lost_end_;  ///< no group commit lies beyond this number
  bool has_lost_checkpoints_ = false;
  std::map<std::string, std::map<uint64_t, uint64_t>> redone_;  ///< byte ranges, by file
  bool is_salvage_ = false;
  bool has_digest_ = false;
  Recovered recovered_;
};

Result<Recovery::Loaded> Recovery::load(const ScannedRound& round) {
  ASSIGN(ByteView bytes, read_round(disk_, scan_, round, memory_));
  ASSIGN(RoundHead head, decode_round_head(bytes, *scan_.files[round.file].header));
  return Loaded{std::move(head), bytes};
}

// A boot and a seal say nothing to a later start.
bool is_worth_repeating(const Item& item) {
  return item.kind != ItemKind::kBoot && item.kind != ItemKind::kSeal && !is_description(item.kind);
}

RoundContent content_of(const RoundHead& head, ByteView bytes) {
  RoundContent content;
  content.has_image = head.fixed.has_image;
  for (const Item& item : head.items) {
    if (!is_worth_repeating(item)) continue;
    content.items.push_back(item);
    content.payload_bytes = std::max(content.payload_bytes, uint64_t{item.position} + item.bytes);
  }
  if (content.payload_bytes == 0) return content;
  auto memory = std::make_shared<Pages>(page_up(content.payload_bytes));
  std::memset(memory->data(), 0, memory->size());
  std::memcpy(memory->data(), bytes.data() + head.fixed.payload_at, content.payload_bytes);
  content.payload.emplace_back(memory, ByteView(memory->data(), memory->size()));
  return content;
}

// The one round that may be torn is the last: a round is submitted only when the one before it is
// flushed, so everything below the highest head was durable once.
Result<void> Recovery::judge_last_round() {
  if (scan_.chain.empty()) return {};
  const ScannedRound& last = *scan_.chain.back().found;
  auto loaded = load(last);
  if (!loaded.ok() && loaded.error().code != Code::kCorruption) return loaded.error();
  if (loaded.ok() && round_is_whole(loaded->head, loaded->bytes)) return {};
  mark<"store: a torn round is cut">();
  LOG(kInfo, "discarded an incomplete write at the end of the journal",
      kv("round", last.fixed.number), kv("bytes", last.fixed.total_bytes));
  if (loaded.ok()) cut_ = std::move(loaded->head);
  cut_at_ = last;
  scan_.chain.pop_back();
  ASSIGN(const ScannedRound* counts, newest_whole_replaced(disk_, scan_, memory_));
  if (!counts) return {};
  mark<"store: a torn repetition leaves the round it repeats">();
  scan_.chain.push_back({counts->fixed.number, *counts});
  return {};
}

// The record is only a lower bound, so recovery does without one that cannot be read.
void Recovery::find_lost_end() {
  auto record = read_end_record(disk_, journal_.store());
  if (!record.ok()) LOG(kWarn, "cannot read the file END", kv("why", record.error().text));
  if (record.ok()) end_ = std::move(*record);
  std::vector<ChainLink>& chain = scan_.chain;
  const RoundNumber recorded = end_ ? end_->head.fixed.number : RoundNumber{};
  // An earlier start has found the same, and its boot commit is torn.
  if (end_ && chain.size() == 1 && !chain.back().found && chain.back().number > recorded &&
      scan_.earlier.upper_bound(recorded) == scan_.earlier.end() && cross_hole(scan_))
    chain.pop_back();
  const RoundNumber reached = chain.empty()        ? RoundNumber{}
                              : chain.back().found ? chain.back().number
                                                   : chain.back().number.previous();
  const bool is_final = end_ && end_->is_final && reached <= recorded;
  if (reached >= recorded && (is_final || scan_.lost_end.empty())) return;
  recovered_.damage = reached >= recorded
                          ? scan_.lost_end
                          : "it ends before group commit " + std::to_string(recorded.value);
  lost_end_ = is_final ? recorded : std::max(reached, recorded).plus(kUnrecordedRounds);
  // Without a record, only the peers can tell an old directory from one that has lost its end.
  recovered_.last_durable = end_ ? *lost_end_ : reached;
  scan_.highest = std::max(scan_.highest, lost_end_->plus(2));
  if (end_) recovered_.highest_epoch = end_->head.fixed.boot_epoch;
}

Result<std::optional<JournalDigest>> Recovery::newest_digest() {
  if (lost_end_ && end_ &&
      (scan_.chain.empty() || scan_.chain.back().number <= end_->head.fixed.number))
    return JournalDigest::in(end_->head.items);
  for (size_t i = scan_.chain.size(); i-- > 0;) {
    const ChainLink& link = scan_.chain[i];
    if (!link.found) continue;
    const auto loaded = load(*link.found);
    if (loaded.ok()) return JournalDigest::in(loaded->head.items);
    if (loaded.error().code != Code::kCorruption) return loaded.error();
  }
  return {std::nullopt};
}

// Only the files before the older checkpoint are reused, so a later gap is a hole.
Result<void> Recovery::cross_needed_holes() {
  const auto reaches = [this](RoundNumber shown) {
    return scan_.reaches_first_round || scan_.chain.front().number <= shown;
  };
  const auto has_start = [&] {
    const auto whole = std::ranges::find_if(images_, &Image::whole);
    return reaches(whole == images_.end() ? RoundNumber{} : whole->shows);
  };
  ASSIGN(const auto digest, newest_digest());
  has_digest_ = digest.has_value();
  if (digest) recovered_.needed_after = digest->older_image;
  const RoundNumber oldest_needed = digest ? digest->older_image : RoundNumber{};
  while (!has_start() && !reaches(oldest_needed) && cross_hole(scan_)) TRY(find_images());
  return {};
}

Result<void> Recovery::find_images() {
  images_.clear();
  size_t whole = 0;
  for (size_t link = scan_.chain.size(); link-- > 0 && whole < 2;) {
    const auto& round = scan_.chain[link].found;
    if (!round || !round->fixed.has_image) continue;
    auto loaded = load(*round);
    if (!loaded.ok() && loaded.error().code != Code::kCorruption) return loaded.error();
    if (!loaded.ok()) continue;
    for (const Item& item : loaded->head.items) {
      if (item.kind != ItemKind::kImageBegin) continue;
      RoundNumber shows{item.first.value};
      if (shows >= round->fixed.number) continue;  // none shows what comes after it
      images_.push_back({link, shows, round_is_whole(loaded->head, loaded->bytes)});
      if (images_.back().whole) ++whole;
    }
  }
  return {};
}

void Recovery::load_image_replica(const Item& item, const Item* tail, const RoundFixed& fixed,
                                  ByteView bytes) {
  Result<ImageReplica> part = Error{Code::kCorruption, "its part of the checkpoint is corrupt"};
  if (item_is_whole(item, fixed, bytes))
    part = decode_image_replica(item_payload(item, fixed, bytes));
  if (!part.ok() || part->state.spec.uid != item.uid) {
    table_.set_fault(
        item.uid, part.ok() ? "its part of the checkpoint names another uid" : part.error().text);
    return;
  }
  ReplicaLog& log = table_.add(part->state.spec);
  log.restore(std::move(*part), tail != nullptr);
  if (tail != nullptr)
    redo_.load_tail(log, item_payload(*tail, fixed, bytes), item_is_whole(*tail, fixed, bytes));
}

Result<void> Recovery::load_image(const Image& image) {
  ASSIGN(Loaded loaded, load(*scan_.chain[image.link].found));
  const std::vector<Item>& items = loaded.head.items;
  for (size_t i = 0; i < items.size(); ++i) {
    const Item& item = items[i];
    if (item.kind == ItemKind::kImageReplica) {
      const bool has_tail = i + 1 < items.size() && items[i + 1].kind == ItemKind::kImageTail &&
                            items[i + 1].uid == item.uid;
      load_image_replica(item, has_tail ? &items[i + 1] : nullptr, loaded.head.fixed, loaded.bytes);
    } else if (item.kind == ItemKind::kImageNote) {
      if (!item_is_whole(item, loaded.head.fixed, loaded.bytes)) {
        return untrusted("the checkpoint's store metadata is corrupt");
      }
      ASSIGN(auto note, decode_note(item_payload(item, loaded.head.fixed, loaded.bytes)));
      table_.notes[note.first] = note.second;
    }
  }
  return {};
}

// Best first: the newest whole image; the whole life of the store; an image with damaged parts.
Result<void> Recovery::choose_start() {
  TRY(find_images());
  TRY(cross_needed_holes());
  std::vector<const Image*> whole;
  for (const Image& image : images_) {
    if (image.whole) whole.push_back(&image);
  }
  if (!whole.empty()) recovered_.newest_image = whole[0]->shows;
  if (whole.size() > 1) recovered_.older_image = whole[1]->shows;
  // The digest of a checkpoint's own group commit still names the one that it has replaced.
  recovered_.needed_after = std::max(recovered_.needed_after, recovered_.older_image);
  const Image* best = whole.empty() ? nullptr : whole.front();
  const bool has_whole_life =
      scan_.reaches_first_round && (scan_.chain.empty() || !scan_.chain.front().ends_hole);
  if (!best && !has_whole_life && !images_.empty()) {
    best = &images_.front();
    recovered_.newest_image = best->shows;
  }
  const bool has_hole = lost_end_ || std::ranges::any_of(scan_.chain, &ChainLink::ends_hole);
  const RoundNumber shown = best ? best->shows : RoundNumber{};
  // Segments that only an older state lists may be deleted.
  const bool is_too_old = has_digest_ && has_hole && shown < recovered_.needed_after;
  // Without summaries, a hole at the beginning looks like files that were reused.
  const bool lacks_beginning =
      !scan_.reaches_first_round ||
      (!has_digest_ && (scan_.chain.empty() ? has_hole : scan_.chain.front().ends_hole));
  if (is_too_old || (!best && lacks_beginning)) return redo_without_checkpoint();
  if (!has_digest_ && whole.size() < 2) recovered_.needed_after = recovered_.newest_image;
  if (!best) return redo_from(RoundNumber{0});
  TRY(load_image(*best));
  return redo_from(best->shows);
}

// Each log is read from its segments, as after a hole that began before its creation.
Result<void> Recovery::redo_without_checkpoint() {
  MetadataCopy& copy = redo_.metadata_copy();
  if (copy.as_of == RoundNumber{} && !is_salvage_)
    return untrusted("its beginning is missing and no checkpoint is left");
  const auto names = disk_.list(kSegmentsDirectory);
  for (size_t i = 0; is_salvage_ && names.ok() && i < names->size(); ++i) {
    const Uid uid{std::strtoull((*names)[i].c_str(), nullptr, 10)};
    if (const auto header = first_segment_header(disk_, uid))
      copy.replicas.try_emplace(
          uid,
          MetadataCopy::Replica{
              {uid, header->group, {}, header->topic_name, header->partition}, Life::kLive, {}});
  }
  has_lost_checkpoints_ = true;
  recovered_.newest_image = recovered_.older_image = {};
  recovered_.damage = "it has lost both checkpoints";
  return redo_from(recovered_.needed_after);
}

// What the round after `link` tells of it.
Result<std::vector<RepeatedItem>> Recovery::told_after(size_t link) {
  RoundNumber number = scan_.chain[link].number;
  std::optional<RoundHead> after;
  if (scan_.chain[link].ends_hole) {
    after.reset();
  } else if (link + 1 < scan_.chain.size()) {
    if (const auto& found = scan_.chain[link + 1].found) {
      auto loaded = load(*found);
      if (loaded.ok()) after = std::move(loaded->head);
    }
  } else {
    after = cut_;
  }
  if (!after || after->fixed.previous != number) {
    return untrusted("cannot determine what group commit " + std::to_string(number.value) +
                     " held");
  }
  return after->repeat;
}

Result<void> Recovery::redo_link(size_t link, HoleProof& proof) {
  const ChainLink& at = scan_.chain[link];
  if (at.found) {
    recovered_.bytes_after_image += at.found->fixed.total_bytes;
    auto loaded = load(*at.found);
    if (loaded.ok()) {
      last_items_ = repeat_of(loaded->head.items);
      TRY(redo_.apply(loaded->head, loaded->bytes));
      if (!at.found->fixed.has_image)
        redone_[scan_.files[at.found->file].path][at.found->position] =
            at.found->position + at.found->fixed.total_bytes;
      if (const auto proved = proof.on_head(loaded->head); !proved.ok())
        return untrusted(proved.error().text);
      if (!proof.is_open()) redo_.end_hole();
      return {};
    }
    if (loaded.error().code != Code::kCorruption) return loaded.error();
  }
  if (auto told = told_after(link); told.ok()) {
    last_items_ = std::move(*told);
    return redo_.apply_lost(at.number, last_items_);
  }
  mark<"store: the journal has a hole">();
  recovered_.has_hole = true;
  proof.on_hole(at.number);
  redo_.begin_hole();
  return {};
}

Result<void> Recovery::redo_from(RoundNumber shown) {
  size_t begin = 0;
  while (begin < scan_.chain.size() && scan_.chain[begin].number <= shown) ++begin;
  if (begin == 0 && !has_lost_checkpoints_ && !scan_.chain.empty() &&
      !(shown.value == 0 && scan_.reaches_first_round)) {
    const auto& [number, first, ends_hole] = scan_.chain.front();
    if (!ends_hole && (!first || first->fixed.previous != shown)) {
      return untrusted("group commits after " + std::to_string(shown.value) + " are missing");
    }
  }
  HoleProof proof(table_, redo_, shown);
  if (has_lost_checkpoints_) {
    recovered_.has_hole = true;
    proof.on_hole(shown);
    redo_.begin_hole();
  }
  redo_.begin_after(shown);
  for (size_t link = begin; link < scan_.chain.size(); ++link) {
    if (is_mutant(Mutant::kCutAtDamage) && !scan_.chain[link].found) break;
    const auto redone = redo_link(link, proof);
    if (!redone.ok() && !(is_salvage_ && redone.error().code == Code::kCorruption)) return redone;
  }
  if (const auto proved = finish_proof(proof); !proved.ok() && !is_salvage_)
    return untrusted(proved.error().text);
  const size_t unproven = proof.mark_ends_unknown(end_ ? end_->highest_term : Term{});
  recovered_.has_summaries = proof.has_seen_digest();
  recovered_.last_note = proof.last_note();
  redo_.finish();
  rescue_logs();
  TRY(find_remnants());
  auto damaged = [](const Image& image) { return !image.whole; };
  const bool lacks_fallback = has_digest_ && recovered_.older_image < recovered_.needed_after;
  recovered_.damaged =
      redo_.found_damage() || lacks_fallback || std::ranges::any_of(images_, damaged);
  if (recovered_.damaged && recovered_.damage.empty()) {
    recovered_.damage = recovered_.has_hole    ? "it has a hole"
                        : redo_.found_damage() ? "a group commit is corrupt"
                                               : "a checkpoint is corrupt";
  }
  if (unproven > 0)
    recovered_.damage += ", and " + std::to_string(unproven) + " replicas may have lost entries";
  return {};
}

// Summaries in the end record count only if no group commit can have followed it.
Result<void> Recovery::finish_proof(HoleProof& proof) {
  if (lost_end_) {
    proof.on_hole(*lost_end_);
    redo_.begin_hole();
    recovered_.has_hole = true;
  }
  if (!end_ || !proof.is_open()) return {};
  const RoundNumber last =
      lost_end_.value_or(scan_.chain.empty() ? RoundNumber{} : scan_.chain.back().number);
  if (end_->is_final && end_->head.fixed.number == last) return proof.on_head(end_->head);
  const auto digest = JournalDigest::in(end_->head.items);
  return digest ? proof.on_digest(*digest) : Result<void>();
}

void Recovery::rescue_logs() {
  if (!redo_.found_damage()) return;
  for (auto& [uid, log] : table_.logs) {
    const ReplicaState& state = log.state();
    if (!log.in_service() || !state.is_short()) continue;
    const Index last = state.last;
    // Its trim entries move the start further, and bring back the prefix and the remote log.
    const auto first =
        has_lost_checkpoints_ && last == Index{} ? first_segment_header(disk_, uid) : std::nullopt;
    if (first && first->first > Index{1})
      log.trim({first->first.previous(), first->term, first->base_offset, first->chain_before});
    rescue_from_segments(disk_, log);
    if (state.last > last && !log.segments().empty()) recovered_.rescued.emplace_back(uid, last);
  }
}

// An entry can be intact although its group commit or its file has lost its head.
Result<void> Recovery::find_remnants() {
  const EntryFinder finder = remnant_finder(table_);
  if (finder.empty()) return {};
  ASSIGN(const Bytes saved, read_whole_file(disk_, kRemnantsFile));
  finder.search(saved);
  if (!redo_.found_damage()) return {};
  for (const Bytes& run : redo_.metadata_copy().catalog_entries) finder.search(run);
  for (const ScannedFile& file : scan_.files) {
    ASSIGN(const Bytes bytes, read_whole_file(disk_, file.path));
    uint64_t from = 0;
    for (const auto& [begin, end] : redone_[file.path]) {
      if (begin > from) finder.search(bytes.view().subspan(from, begin - from));
      from = std::min<uint64_t>(end, bytes.size());
    }
    finder.search(bytes.view().subspan(from));
  }
  find_remnants_in_segments(disk_, table_);
  return {};
}

Result<void> Recovery::hand_over() {
  for (size_t i = 0; i < scan_.files_in_use; ++i) {
    const ScannedFile& file = scan_.files[i];
    recovered_.highest_epoch = std::max(recovered_.highest_epoch, file.header->boot_epoch);
  }
  JournalEnd end;
  const std::vector<ChainLink>& chain = scan_.chain;
  for (const ChainLink& link : chain) {
    if (!link.found) continue;
    recovered_.highest_epoch = std::max(recovered_.highest_epoch, link.found->fixed.boot_epoch);
    end.file = link.found->file;
    end.position = link.found->position + link.found->fixed.total_bytes;
  }
  if (cut_at_) {
    recovered_.highest_epoch = std::max(recovered_.highest_epoch, cut_at_->fixed.boot_epoch);
    end.file = cut_at_->file;
    end.position = cut_at_->position;
  }
  end.header_is_sure = is_header_sure(end);
  end.is_lost = lost_end_.has_value();
  // As while running: each start would take a file more than it gives back, and on a full disk
  // there is nothing else to use.
  end.shown = recovered_.older_image;
  journal_.adopt(scan_, end);
  LastRound last;
  if (!chain.empty()) last.number = chain.back().number;
  if (chain.size() > 1) last.previous = chain[chain.size() - 2].number;
  last.items = std::move(last_items_);
  if (!lost_end_) recovered_.last_durable = last.number;
  // The boot commit follows two numbers that were never written, so every later start sees a hole.
  if (lost_end_) last = {lost_end_->plus(2), lost_end_->plus(1), {}};
  recovered_.last = last;
  journal_.follow(std::move(last));
  return lost_end_ ? Result<void>() : write_last_anew();
}

// The last process may have ended before it did, and segments are written on the strength of what
// was found. Of a file that is not in use its length counts.
Result<void> Recovery::flush_what_was_found() {
  for (const ScannedFile& file : scan_.files) TRY(disk_.flush(file.handle));
  return disk_.flush_directory(kJournalDirectory);
}

// A file's header was flushed with its first round: if that is the last one, the same is to be said
// of both.
bool Recovery::is_header_sure(const JournalEnd& end) const {
  const std::vector<ChainLink>& chain = scan_.chain;
  if (chain.empty()) return false;
  return std::any_of(chain.begin(), chain.end() - 1, [&](const ChainLink& link) {
    return link.found && link.found->file == end.file;
  });
}

// The next round follows the one before the last, and tells of that.
Result<void> Recovery::write_last_anew() {
  if (scan_.chain.empty() || !scan_.chain.back().found) return {};
  // Flushed before the next one was submitted, which was cut.
  if (cut_at_ && cut_at_->fixed.previous == scan_.chain.back().number) return {};
  auto loaded = load(*scan_.chain.back().found);
  if (!loaded.ok() && loaded.error().code != Code::kCorruption) return loaded.error();
  if (!loaded.ok() || !round_is_whole(loaded->head, loaded->bytes)) return {};
  const RoundFixed& last = loaded->head.fixed;
  recovered_.last_round = content_of(loaded->head, loaded->bytes);
  journal_.follow({last.previous, last.before_previous, std::move(loaded->head.repeat)});
  return {};
}

Result<Recovered> Recovery::run() {
  TRY(flush_what_was_found());
  TRY(judge_last_round());
  find_lost_end();
  TRY(choose_start());
  TRY(hand_over());
  for (auto& [uid, state] : table_.states) state.durable = state.last;
  table_.buffer.end_round();
  return recovered_;
}

Result<void> Recovery::salvage() {
  is_salvage_ = true;
  TRY(judge_last_round());
  find_lost_end();
  return choose_start();
}

}  // namespace

Result<Recovered> recover(Disk& disk, JournalScan scan, ReplicaTable& table, Journal& journal) {
  return Recovery(disk, std::move(scan), table, journal).run();
}

Result<void> salvage(Disk& disk, JournalScan scan, ReplicaTable& table, Journal& journal) {
  return Recovery(disk, std::move(scan), table, journal).salvage();
}

}  // namespace strandlog::store
