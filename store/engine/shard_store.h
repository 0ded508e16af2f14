// ShardStore: the class behind Store::open(); it puts table, journal and rounds together.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <set>

#include "store/disk/counting_disk.h"
#include "store/engine/checkpoint.h"
#include "store/engine/checkpoint_pace.h"
#include "store/engine/direct_writes.h"
#include "store/engine/file_reaper.h"
#include "store/engine/progress_recorder.h"
#include "store/engine/recovery.h"
#include "store/engine/segment_rewriter.h"
#include "store/journal/journal.h"
#include "store/journal/replica_summaries.h"
#include "store/journal/round_draft.h"
#include "store/memory/replica_table.h"
#include "store/segment/index_saver.h"
#include "store/segment/segment_filer.h"
#include "store/segment/segment_headers.h"
#include "store/segment/segment_reads.h"
#include "store/store.h"

namespace strandlog::store {

class ShardStore final : public Store {
 public:
  ShardStore(const StoreOptions& options, Disk& disk, Random& random, StoreId store);
  /// Restores, and makes the boot round durable. Blocks.
  Result<void> start();

  BootEpoch boot_epoch() const override { return boot_epoch_; }
  BootId boot_id() const override { return boot_id_; }
  const std::map<Uid, ReplicaState>& replicas() const override { return table_.states; }
  Bytes note(const std::string& name) const override;
  bool has_had(BootEpoch epoch, BootId boot, RoundNumber round) const override;

  void make(const ReplicaSpec& spec, Bytes configuration) override;
  void set_life(Uid uid, Life life) override;
  void enable_current_formats() override {
    reaper_.forget_dead_replicas();
    has_current_formats_ = true;
  }
  void enable_summaries() override {
    wants_summaries_ = true;
    recorder_.enable();
  }
  bool may_have_died(Uid uid) const override { return reaper_.may_have_died(uid); }
  void limit_segments(Uid uid, uint64_t bytes) override;
  void limit_segment_age(Uid uid, std::optional<int64_t> ms) override;
  void set_hard_state(Uid uid, Term term, Uid vote) override;
  void truncate(Uid uid, Index from) override;
  void trim(Uid uid, const LogStart& start) override;
  void install(Uid uid, const LogStart& start, KeptConfiguration configuration,
               ProducerTable producers) override;
  bool may_trim() const override { return checkpoint_.phase() == Checkpoint::Phase::kIdle; }
  std::vector<LogPiece> pieces(Uid uid) const override;
  uint64_t padding_of(Uid uid) const override;
  std::optional<LogPoint> point_below(Uid uid, Offset offset, Index last) const override;
  void put_note(const std::string& name, Bytes value) override {
    put(ItemKind::kNote, name, std::move(value));
  }
  void put_reminder(const std::string& name, Bytes value) override {
    put(ItemKind::kReminder, name, std::move(value));
  }
  EntryHeader append(Uid uid, const NewEntry& entry) override;
  Result<void> append_stored(Uid uid, ByteView run) override;
  Result<void> append_rotten(Uid uid, ByteView entry) override;
  Result<void> append_settled(Uid uid, ByteView run) override;
  void hurry(Uid uid) override;
  void write_to_segment(Uid uid) override { ready_.insert(in_service(uid).state().spec.uid); }
  Result<void> room_for(uint64_t bytes) const override {
    return room_above(options_.reserve_bytes, bytes);
  }
  Result<void> room_to_follow(uint64_t bytes) const override {
    return room_above(options_.reserve_bytes / 2, bytes);
  }
  Result<void> room_at_last(uint64_t bytes) const override {
    return room_above(options_.reserve_bytes / 8, bytes);
  }
  bool settles(Uid uid) const override { return settled_.contains(uid); }
  bool may_settle() const override {
    return settled_.empty() || settled_bytes() < options_.journal_max_bytes / 4;
  }

  bool dirty() const override;
  std::optional<Index> held_after(Uid uid) const override;
  bool full() const override;
  bool writing() const override { return in_flight_.has_value(); }
  RoundNumber gathering() const override { return journal_.next_number().plus(unplaced_ ? 1 : 0); }
  RoundNumber durable() const override { return durable_; }
  void submit() override;
  void seal() override;
  bool wind_down() override;
  void record_progress() override;
  Result<void> record_end() override;
  void renew_journal() override { suspect_until_ = last_round(); }
  Unerased unerased() const override {
    return {erasure_.is_wanted, !erasure_.trimmed.empty(), erasure_.failed.size()};
  }
  bool erase_journal(uint64_t bytes) override;
  bool rewrite_segments(const RewriteStep& step) override;
  bool lacks_journal() const override { return older_image_ < deleted_until_; }
  std::vector<std::string> find_deleted_journal_files() override;
  bool is_ready() const override {
    return checkpoint_.is_scanning() && durable_ >= checkpoint_.shows() && !failed_;
  }
  void poll(std::vector<StoreEvent>& events) override;

  Result<bool> read(const ReadRequest& request, uint64_t ticket, ReadResult& result) override;
  Result<void> mend(Uid uid, ByteView run) override;
  bool search_journal(size_t file, const std::vector<Uid>& logs,
                      const std::function<void(Uid, const EntryView&)>& found) override;
  void mend_header(Uid uid, Index read) override;
  bool is_in_memory(Uid uid, Index index) const override;
  Bytes remnant(Uid uid, Index first, uint64_t max_bytes) const override;
  std::vector<DamagedEntries> missing_entries(Uid uid, size_t most) const override;
  bool add_remnants(Uid uid, ByteView run) override;
  std::optional<LogStart> start_among_remnants(Uid uid) const override;
  const std::string& journal_damage() const override { return journal_damage_; }
  std::optional<Term> term_at(Uid uid, Index index) const override;
  std::optional<Offset> next_offset_at(Uid uid, Index index) const override;
  DiskLanes disk_lanes() const override;
  Figures figures() const override;

 private:
  static constexpr uint64_t kKeptFiles = 2;    ///< journal files that appends may not use up
  static constexpr uint64_t kRetryPolls = 64;  ///< between attempts at what had no place
  static constexpr uint64_t kPieceBytes = 256u
                                          << 10;  ///< entries of a replica worth a segment write
  struct InFlight {
    RoundNumber number;
    uint64_t ticket = 0;  ///< of its write; 0 before
    FileHandle file;      ///< the same
    uint64_t bytes = 0;
    std::vector<RoundDurable::Touched> touched;  ///< by uid
    bool seal = false;
    bool awaits_direct_write = false;
    std::optional<RoundNumber> image_shows;  ///< it carries a base image of that round's state
  };

  /// Of a replica whose newest entries are in no round.
  struct Settled {
    ReplicaLog* log = nullptr;
    Index told = {};             ///< the last entry that rounds tell of
    ImageReplica flushing = {};  ///< what will be durable then; without segments: nothing is
    uint64_t unflushed = 0;      ///< bytes that came since
    bool is_awaited = false;     ///< somebody waits for the last of them
  };

  ReplicaLog& in_service(Uid uid);
  ReplicaLog& touch(Uid uid);
  std::vector<RoundDurable::Touched> take_touched();
  void clip_in_flight(Uid uid, const LogPoint& end);
  void put_into_round(Uid uid, const RoundBuffer::Place& place,
                      const std::vector<EntryHeader>& headers);
  RoundContent take_content();
  void send(RoundContent content, bool seal);
  void add_summaries(RoundContent& content, const InFlight& flight);
  void on_direct_progress();
  bool outruns_segments() const;
  void place_round(bool with_image);
  Result<RoundWrite> place_with_image();
  void give_place(Result<RoundWrite> write);
  void finish_round(const DiskDone& done);
  void seal_when_idle();
  RoundNumber last_round() const { return RoundNumber{journal_.next_number().value - 1}; }
  void set_fault(Uid uid, const std::string& why);

  // ---- store_salvage.cc
  void tell_of_rot();
  void tell_of_cuts();
  void journal_rescued_entries(Uid uid, Index after);
  void keep_remnants();
  void remove_needless_remnants();
  EndRecord end_record() const;

  // ---- store_direct.cc
  uint64_t direct_threshold() const;
  bool wants_direct_write(const ReplicaLog& log, RoundNumber round) const;
  void finish_direct_writes(bool may_hold);
  void hold_large_appends(RoundContent& content);
  /// Puts held entries into the gathering round. Comes before any change of a log but an append.
  void release_held(Uid uid);
  void copy_into_round(const ReplicaLog& log, Index first);
  /// What the gathering round would have if all held entries returned to it.
  uint64_t pending_bytes() const { return table_.buffer.round_bytes() + direct_.held_bytes(); }

  // ---- store_settled.cc
  uint64_t settled_bytes() const;  ///< in memory alone
  void put(ItemKind kind, const std::string& name, Bytes value);
  void clip_settled(Uid uid);  ///< its log was cut
  void file_settled();
  Result<void> flush_settled(Settled& settled);
  bool tell_of_settled(Settled& settled);
  bool put_rest_into_round(const Settled& settled);
  bool image_is_told() const;

  // ---- store_background.cc: segments, checkpoints, memory
  void on_disk_done(const DiskDone& done);
  void background();
  void file_ready();
  void evict();
  /// What the cache may hold beyond `tail_cache_bytes`, so that each busy log can gather a piece.
  uint64_t cache_growth() const;
  /// The cache and its overflow, which grow alike.
  uint64_t most_cached() const {
    return options_.tail_cache_bytes + options_.cache_overflow_bytes + 2 * cache_growth();
  }
  bool may_drop_oldest();
  void keep_short_tail(ReplicaLog& log);
  void release_written_tail(Uid uid);
  void move_start(ReplicaLog& log, const LogStart& start);
  bool image_is_due() const;
  bool images_are_wanted() const;
  bool has_unsaved_remnants() const;
  bool wants_checkpoint() const;
  bool checkpoint_due() const;
  void begin_checkpoint();
  void bound_producers();
  RoundContent with_image(RoundContent content) const;
  /// Whether the same may be tried again later: the disk is full, or too many files are open.
  static bool passes(const Error& error);
  void check(Result<void> result);

  // ---- store_indexes.cc
  void save_scanned_indexes();
  bool may_overwrite_behind_segments(const ReplicaLog& log) const;

  // ---- store_erasure.cc
  void note_deletion(Uid uid);
  /// False if it has to wait.
  bool begin_rewrite(Uid uid, const RewriteStep& step);
  void continue_rewrite(uint64_t bytes);

  // ---- space, in store_background.cc; reading, in store_reading.cc
  void fail(Error error);
  void measure_free_space();
  uint64_t journal_growth(uint64_t bytes) const;
  /// What appends may still take of the journal, until a checkpoint frees files.
  uint64_t journal_room() const;
  uint64_t space_needed(uint64_t reserve, uint64_t bytes) const;
  Result<void> room_above(uint64_t reserve, uint64_t bytes) const;
  uint64_t available_bytes() const;
  bool space_is_short() const;
  void keep_spare_files();
  uint64_t unsegmented_bytes() const { return appended_bytes_ - filer_.filed_bytes(); }
  Result<RoundWrite> place_boot_round(Recovered recovered);
  Result<void> write_boot_round(Recovered recovered);
  void read_from_memory(const ReplicaLog& log, Index first, Index last, uint64_t max_bytes,
                        ReadResult& result) const;
  Result<bool> read_from_segments(const ReplicaLog& log, const ReadRequest& request, Index last,
                                  uint64_t ticket);
  void tell_damaged(const ReadRequest& request, uint64_t ticket, const DamagedEntries& entries,
                    const std::string& what);

  StoreOptions options_;
  CountingDisk disk_;
  Random& random_;
  ReplicaTable table_;
  Journal journal_;
  SegmentFiler filer_;
  DirectWrites direct_{filer_};
  bool has_current_formats_ = false;
  bool wants_summaries_ = false;
  SummaryWriter summaries_;  ///< as of the last round that was sent
  ProgressRecorder recorder_{disk_, table_, journal_.store()};
  std::string journal_damage_;
  bool are_remnants_saved_ = false;
  /// While their file exists: the group commit from which on no log has remnants, once it is known.
  std::optional<RoundNumber> remnants_needed_until_;
  SegmentReads reads_;
  SegmentHeaders segment_headers_;
  IndexSaver index_saver_{disk_};
  std::map<SegmentKey, SegmentReads::Scanned> unsaved_, unsaved_until_checkpoint_;
  Uid indexed_until_;  ///< wind_down() has dealt with the logs up to this one
  Checkpoint checkpoint_{options_, disk_};
  CheckpointPace checkpoint_pace_;
  std::set<Uid> ready_;                       ///< have a piece's worth of entries to file
  std::optional<std::vector<Uid>> evicting_;  ///< users of the oldest chunk that may still need it
  std::map<Uid, Settled> settled_;
  SegmentRewriter rewriter_{disk_, reads_};
  FileReaper reaper_{disk_, table_, filer_, reads_, rewriter_};
  RoundNumber newest_image_, older_image_;  ///< what the durable base images show
  RoundNumber damaged_until_;               ///< rounds up to this one are damaged, or an image
  RoundNumber suspect_until_;               ///< those up to this one may be
  RoundNumber deleted_until_;  ///< some of those up to this one are gone with their file
  uint64_t bytes_since_checkpoint_ = 0;
  uint64_t polls_ = 0;
  size_t busy_logs_ = 0;  ///< as of the last checkpoint; 0 once the store has been idle
  uint64_t last_busy_poll_ = 0;
  uint64_t appended_bytes_ = 0;  ///< of entries ever put in memory, less those taken back unfiled
  RoundDraft draft_;
  std::optional<InFlight> in_flight_;
  std::optional<RoundContent> unplaced_;  ///< of the round in flight, while no file has room for it
  uint64_t image_waits_until_ = 0;        ///< polls_; no file had room for it
  BootEpoch boot_epoch_;
  BootId boot_id_;
  RoundNumber boot_round_;
  RoundNumber durable_;
  uint64_t idle_polls_ = 0;
  bool ends_with_image_ = false;
  bool sealed_ = true;  ///< nothing but seals since the last round worth protecting
  bool failed_ = false;
  struct Erasure {
    bool is_wanted = false;  ///< the journal has records that were deleted after the last one began
    bool is_running = false;  ///< in the journal
    RoundNumber deleted_in;   ///< has the latest trim or death
    /// Logs whose first segment may have trimmed entries: for the next rewrite, for the running
    /// one, and those that could not be rewritten.
    std::set<Uid> trimmed, queue, failed;
    RoundNumber queued_in;
  };
  Erasure erasure_;
  struct Space {  ///< the disk's free bytes, and what had been handed to it when they were read
    uint64_t free = 0, filed = 0, unwritten = 0, journal = 0;
  };
  Space measured_;
  std::deque<StoreEvent> events_;
  std::vector<DiskDone> done_;
  std::vector<EntryHeader> headers_;
  Figures figures_;
};

}  // namespace strandlog::store
