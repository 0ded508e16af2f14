// Store: all durable state of one shard; turns appends of many replicas into journal rounds.
//
// Durability is a value: an entry is *appended* (in the gathering round, readable at once),
// *written* (its round is with the disk) and *durable* (its round's flush returned). Byte formats:
// store/format.md.
#pragma once

#include <algorithm>
#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/deleted_times.h"
#include "base/entry.h"
#include "base/env.h"
#include "store/compacted_prefix.h"
#include "store/producers.h"
#include "store/queue_entries.h"
#include "store/remote_log.h"

namespace strandlog::store {

struct StoreOptions {
  uint64_t journal_file_bytes = 16u << 20;  ///< size of one journal file at first
  uint64_t journal_max_bytes = 256u << 20;  ///< of all journal files, unless one append is longer
  uint64_t segment_bytes = 64u << 20;       ///< a segment is ended once it is this long; at least
                                            ///< 8 KiB: its header is a page
  uint64_t tail_cache_bytes = 64u << 20;    ///< round buffers kept in memory for readers
  uint64_t round_bytes = 1u << 20;          ///< a round is full from here on; what was begun may
                                            ///< carry it beyond by one request
  uint64_t reserve_bytes = 64u << 20;       ///< free space that appends may not touch
  uint64_t settled_bytes = 16u << 20;       ///< append_settled(): so many are worth a flush
  uint64_t producer_bytes = 64u << 20;      ///< for what all logs remember of their producers
  /// A replica's entries in one round go straight to their segment if that keeps this much out of
  /// the journal. 0: WriteCosts decides.
  uint64_t direct_bytes = 0;
  /// A small round in a new journal file writes this many zeroes after itself; see
  /// Journal::place().
  uint64_t journal_prewrite_bytes = 0;
  size_t checkpoint_step = 512;  ///< replicas whose state a checkpoint takes in one poll
  size_t single_flushes = 64;    ///< a checkpoint flushes more segments than this all at once
  bool may_flush_all = true;     ///< false: it flushes them one by one however many they are
  /// Appends get kBusy while memory holds this much more than `tail_cache_bytes`.
  uint64_t cache_overflow_bytes = 64u << 20;
  uint64_t read_bytes = 256u << 20;  ///< of a class's open reads; from here on they get kBusy
  /// The short tails of all logs may take this much of the cache, and at most half of it.
  uint64_t short_tails_bytes = 32u << 20;
  /// With many busy logs, the cache grows from `tail_cache_bytes` up to this. 0: it does not grow.
  uint64_t wide_cache_bytes = 0;

  uint64_t short_tails_share() const { return std::min(short_tails_bytes, tail_cache_bytes / 2); }
  /// Fewer bytes than this are not worth a segment write, which is padded to whole pages.
  uint64_t short_tail_limit() const { return std::min<uint64_t>(16u << 10, segment_bytes / 4); }
};

enum class Life : uint8_t {
  kMade = 1,  ///< journalled; the catalog has not confirmed its creation yet
  kLive = 2,  ///< created
  kDead = 4,  ///< deleted or given up; its uid never acts again
};

/// What a replica is, fixed when it is made.
struct ReplicaSpec {
  Uid uid;
  GroupId group;
  TopicId topic;
  std::string topic_name;  ///< "__catalog" for group 0
  uint32_t partition = 0;
  uint64_t creation = 0;  ///< the catalog's creation number
  bool operator==(const ReplicaSpec&) const = default;
};

struct TermStart {
  Index first;
  Term term;
  bool operator==(const TermStart&) const = default;
};

/// Where the kept log begins: the last entry no longer kept (all zero: nothing was trimmed).
struct LogStart {
  Index index;
  Term term;
  Offset offset;  ///< of the first record kept
  uint64_t chain = 0;
  /// Of a tiered partition. It has all readable offsets below `offset`, and maybe later ones.
  SharedRemote remote = {};
  /// From feature level 24: of the records that are no longer readable. It describes the start and
  /// does not identify it, so comparisons ignore it.
  std::optional<DeletedTimes> deleted = {};

  Offset first_readable() const { return remote ? remote->start : offset; }
  bool has_remote() const { return remote && !remote->empty(); }
  uint64_t remote_bytes() const { return remote ? remote->bytes() : 0; }
  uint64_t remote_version() const { return remote ? remote->version : 0; }
  /// A trim may change only `remote`.
  bool is_after(const LogStart& other) const {
    return std::pair(index, remote_version()) > std::pair(other.index, other.remote_version());
  }
  bool operator==(const LogStart& other) const {
    return index == other.index && term == other.term && offset == other.offset &&
           chain == other.chain &&
           (remote == other.remote || (remote && other.remote && *remote == *other.remote));
  }
};

/// What comes after an entry depends on this much of it.
struct LogPoint {
  Index index;
  Term term;
  Offset next_offset;
  uint64_t chain = 0;
  int64_t append_time_ms = 0;
  bool operator==(const LogPoint&) const = default;
};

/// A stretch of a log as its disk holds it: a segment file, or what is in none yet.
struct LogPiece {
  LogPoint end;  ///< its last entry
  uint64_t bytes = 0;
};

/// A trim entry (EntryKind::kTrim) of the log: once `index` is committed, the log may begin there.
struct WantedTrim {
  Index index;
  LogStart start;
  SharedPrefix prefix = {};  ///< what stays of the records below `start`
  bool operator==(const WantedTrim&) const = default;
};

/// A configuration entry, or the one a replica was made with (index 0); opaque to the store.
struct KeptConfiguration {
  Index index;
  Bytes value;
};

/// As the index in ReplicaState::had: nobody knows how far the log had reached (ADR 73).
constexpr Index kUnknownEnd{uint64_t{1} << 61};

/// A log cannot begin where the configuration in force is forgotten, and retention waits. Each
/// newcomer makes three: those of ten are known, of what the log still holds.
constexpr size_t kKeptConfigurations = 32;

/// One replica as the store knows it now.
struct ReplicaState {
  ReplicaSpec spec;
  Life life = Life::kMade;
  Term term;  ///< hard state, as last set
  Uid vote;
  LogStart start;
  std::vector<TermStart> terms;  ///< of the kept entries, ascending
  Index last;                    ///< appended
  Index durable;                 ///< every entry up to it survives a power cut
  Offset next_offset;            ///< of the next record
  uint64_t chain = 0;            ///< of entry `last`
  int64_t last_append_time_ms = 0;
  std::vector<KeptConfiguration> configurations;  ///< the last of the log, oldest first
  Index forgotten;  ///< the last configuration that was in the log and is not in `configurations`
  /// The last few trim entries that trim() has not carried out, oldest first.
  std::vector<WantedTrim> trims;
  ProducerTable producers;  ///< of the whole log, what was trimmed included
  /// The compacted records below `start`, and the trim entry that lists them.
  SharedPrefix prefix;
  Index prefix_listed_at;
  QueueEntries queue_entries;
  /// Where the log ended when a start found the journal damaged, and cut it; zero once it is as
  /// long again. Raft must know: what was acknowledged of that counts.
  LogEnd had;
  /// Why this replica is out of service; all else may be partial then.
  std::optional<std::string> fault;
  uint64_t bytes = 0;  ///< of all kept entries, headers included; segments that a trim cut count
                       ///< as wholes
  LogEnd end() const { return {terms.empty() ? start.term : terms.back().term, last}; }
  /// A log may begin only there: a follower that gets this start needs the configuration.
  bool knows_configuration_at(Index index) const {
    return std::any_of(configurations.begin(), configurations.end(), [&](const auto& one) {
      return one.index <= index && one.index >= forgotten;
    });
  }
  /// It does not go as far again as before it was cut.
  bool is_short() const { return end() < had; }
};

/// A leader's new entry; the store gives it index, base offset and chain, and stamps a batch.
struct NewEntry {
  EntryKind kind = EntryKind::kData;
  Term term;
  uint32_t record_count = 0;
  int64_t append_time_ms = 0;  ///< raised to the previous entry's when lower
  ByteView body;
};

/// The first entry that was appended then or later; ms since 1970.
struct AppendedAt {
  int64_t ms = 0;
};

/// Where a read begins; an offset means the entry that holds it, or the first after.
using ReadFrom = std::variant<Index, Offset, AppendedAt>;

/// Who waits for a read. Each class has its own share of the disk, and its own limits.
enum class ReadClass : uint8_t {
  kReplication,  ///< voters, and the broker's own state machines
  kConsumer,
  kRebuild,  ///< learners, and other work that can wait: the scrub, compaction, backups
};
constexpr size_t kReadClasses = 3;

struct ReadRequest {
  Uid uid;
  ReadFrom from;
  Index last;                     ///< nothing above it (a commit index, say)
  uint64_t max_bytes = 1u << 20;  ///< stop before exceeding it, but never before the first entry
  bool past_memory = false;       ///< from the disk whatever is there, by index alone
  /// Its first entry, if that has records, also with a body that rotted: then it comes alone.
  bool takes_rot = false;
  bool is_for_one = false;  ///< nobody else will ask soon: the system need not remember it
  /// From an offset: it reads few bytes beyond those that it returns, but in more operations.
  bool is_exact = false;
  ReadClass read_class = ReadClass::kReplication;
};

/// What one message may carry bounds this, with room for others beside it.
constexpr size_t kMaxReadPieces = 512;

/// A run of stored entries, in order, each whole; checked when it came from disk.
struct ReadResult {
  Index first;
  Index last;                 ///< < first: nothing to read
  std::vector<Bytes> pieces;  ///< concatenated: the entries; a piece holds whole entries;
                              ///< at most kMaxReadPieces
  uint64_t bytes = 0;
  bool is_rotten = false;  ///< one entry, whose body is not the one that its header tells of
};

/// Something that finished; a closed list.
struct RoundDurable {
  RoundNumber round;
  struct Touched {
    Uid uid;
    Index last;      ///< highest entry of this replica now durable …
    Term last_term;  ///< … and its term
    Term term;       ///< its durable hard state
    Uid vote;
  };
  std::vector<Touched> touched;  ///< by uid
};
/// What cannot be read any more of a log: [first, end).
struct DamagedEntries {
  Index first;
  Index end;    ///< as `first`: an entry there could not be read, and the next attempt may succeed
  Offset next;  ///< of the first record behind them
};
struct ReadDone {
  uint64_t ticket = 0;
  Result<ReadResult> result;              ///< kCorruption: what it should begin with is damaged …
  std::optional<DamagedEntries> damaged;  ///< … and this is what; none with kBusy
};
/// Some entries of a replica cannot be read any more; it is well otherwise, and goes on. Told at
/// each read that finds it, before the ReadDone, and by a start of what rotted in the journal.
struct EntriesDamaged {
  Uid uid;
  DamagedEntries entries;
  std::string what;
  bool is_unreadable = false;  ///< the disk refuses to read what is there
};
/// The page that a segment begins with was found damaged, and written anew.
struct HeaderDamaged {
  Uid uid;
  std::string what;
  bool is_mended = false;  ///< it was right when it was read again
};
struct ReplicaFault {
  Uid uid;
  std::string what;
};
struct StoreFailed {  ///< a write or flush failed: the process must stop
  Error error;
};
using StoreEvent =
    std::variant<RoundDurable, ReadDone, EntriesDamaged, HeaderDamaged, ReplicaFault, StoreFailed>;

/// What one lane of the disk was given and has not answered, and what it has answered ever.
struct DiskLane {
  uint64_t open = 0, answered = 0;
};
using DiskLanes = std::array<DiskLane, DiskOp::kLanes>;

/// One shard's thread uses it. Nothing but open() blocks for longer than a metadata call: a new
/// journal file, the walk to a truncation inside a segment, mend().
class Store {
 public:
  /// Opens the formatted directory behind `disk` (see data_directory.h): finds the journal's end,
  /// judges its last round, flushes a boot round, restores every replica. kCorruption when the
  /// journal as a whole cannot be trusted. A log of which the journal lost entries is cut before
  /// them (ReplicaState::had); other damage of a replica is its `fault` alone.
  static Result<std::unique_ptr<Store>> open(StoreOptions options, Disk& disk, Random& random,
                                             StoreId store);
  virtual ~Store() = default;

  // ---- what is known
  virtual BootEpoch boot_epoch() const = 0;  ///< of this start; durable since open()
  virtual BootId boot_id() const = 0;
  virtual const std::map<Uid, ReplicaState>& replicas() const = 0;  ///< and some dead ones
  /// False when this round, which somebody knows to have been durable in that boot of this store,
  /// is not in its past: the directory is an older copy, or another went on from a copy of it.
  virtual bool has_had(BootEpoch epoch, BootId boot, RoundNumber round) const = 0;
  /// Small named facts (founding document, peers' boots); empty when never put.
  virtual Bytes note(const std::string& name) const = 0;

  // ---- into the gathering round. CHECKs that the uid is known, alive and not faulty.
  virtual void make(const ReplicaSpec& spec, Bytes configuration) = 0;
  virtual void set_life(Uid uid, Life life) = 0;  ///< kDead drops its log; files go in background
  /// From now on the store writes large appends once, to their segment, and its checkpoints carry
  /// short tails. It drops all memory of a dead replica once its files are gone, except of the one
  /// with the highest uid. A build below feature level 23 must not open the store afterwards.
  virtual void enable_current_formats() = 0;
  /// From now on, also after a restart, recovery can cross a hole in the journal. A build below
  /// feature level 24 must not open the store afterwards.
  virtual void enable_summaries() = 0;
  /// True if `uid` may be that of a dead replica, remembered or not: it must not be made.
  virtual bool may_have_died(Uid uid) const = 0;
  /// Ends the replica's segments at this size, if it is below `segment_bytes`. Not stored.
  virtual void limit_segments(Uid uid, uint64_t bytes) = 0;
  /// Ends them also once their entries span this much append time. Not stored.
  virtual void limit_segment_age(Uid uid, std::optional<int64_t> ms) = 0;
  virtual void set_hard_state(Uid uid, Term term, Uid vote) = 0;
  virtual void truncate(Uid uid, Index from) = 0;  ///< drops `from` and later; above log start
  /// Moves the log start up to `start`, which is an entry of this log, durable here and committed
  /// (raft knows). Files go once no base image needs them. Only when may_trim().
  virtual void trim(Uid uid, const LogStart& start) = 0;
  /// Replaces the whole log by `start`, above the present one, with the configuration that is in
  /// force there, as of its index. Only when may_trim().
  virtual void install(Uid uid, const LogStart& start, KeptConfiguration configuration,
                       ProducerTable producers) = 0;
  /// False while a base image is being made: its logs must not begin later than it says.
  virtual bool may_trim() const = 0;
  /// At most 64 KiB each, 256 names.
  virtual void put_note(const std::string& name, Bytes value) = 0;
  /// The same, for what is worth less than the store: if it rots, a start finds the value before.
  virtual void put_reminder(const std::string& name, Bytes value) = 0;
  /// Appends one entry as leader; returns its header. The body is copied here, once.
  virtual EntryHeader append(Uid uid, const NewEntry& entry) = 0;
  /// Appends entries as they are stored elsewhere: `run` begins at last + 1 and passed
  /// verify_run(). Copied here, once. kCorruption, and nothing is appended, when its chain or base
  /// offset does not continue this log.
  virtual Result<void> append_stored(Uid uid, ByteView run) = 0;
  /// One entry with records whose body rotted on every disk: its header continues this log, and
  /// this replica lacks it like the others. Becomes durable as what append_settled() takes.
  virtual Result<void> append_rotten(Uid uid, ByteView entry) = 0;
  /// As append_stored(), of what a majority has already, so that nobody waits for this disk: they
  /// are written once, to their segment, and no round has them. They become durable when there are
  /// `settled_bytes` of them or somebody is in a hurry, and so does what is appended behind them
  /// until then; dirty() may stay false.
  virtual Result<void> append_settled(Uid uid, ByteView run) = 0;
  /// No more may come for a while: what append_settled() took is to become durable. Of any replica.
  virtual void hurry(Uid uid) = 0;
  /// Its durable entries go to its segment soon, even if they are few, so that they can be read
  /// past memory. Of a replica that is in service.
  virtual void write_to_segment(Uid uid) = 0;

  /// Whether an append of `bytes` may be accepted now: kDiskFull when free space less the reserve
  /// does not cover it and all that is not in segments yet, kBusy when the journal is full. Alone
  /// in its round an append longer than the journal's free files is taken: it makes one file grow.
  virtual Result<void> room_for(uint64_t bytes) const = 0;
  /// The same of entries that a leader elsewhere has accepted: they may use half of the reserve,
  /// for what makes room again comes behind them.
  virtual Result<void> room_to_follow(uint64_t bytes) const = 0;
  /// The same when that has not been enough for a while: all but an eighth of it.
  virtual Result<void> room_at_last(uint64_t bytes) const = 0;
  /// Whether more may come by append_settled() now: not while a quarter of journal_max_bytes waits
  /// for its segments. It needs room_to_follow(), too.
  virtual bool may_settle() const = 0;
  /// Whether all that is appended there now goes the way of append_settled().
  virtual bool settles(Uid uid) const = 0;

  // ---- rounds
  virtual bool dirty() const = 0;    ///< the gathering round holds something
  virtual bool full() const = 0;     ///< it reached round_bytes, or segments lag: take no more
  virtual bool writing() const = 0;  ///< a round is with the disk, or waits for a file
  virtual RoundNumber gathering() const = 0;  ///< the number the gathering round will have
  virtual RoundNumber durable() const = 0;
  /// Set while the entries after it are in no round, because they go to their segment first. Rounds
  /// pass them meanwhile; a later one reports them. A submit() of nothing else starts no round.
  virtual std::optional<Index> held_after(Uid uid) const = 0;
  /// Writes the gathering round: one write, one flush. Only when dirty and not writing. On a full
  /// disk, or with too many files open, a round without a journal file waits for one: until
  /// somebody acts, perhaps for hours. Meanwhile the next one gathers, and has to stay short.
  virtual void submit() = 0;
  /// Writes an empty round behind the last one now, unless that is done or a full disk has no place
  /// for it: a start takes damage to the very last round for a torn write. Only when not dirty and
  /// not writing.
  virtual void seal() = 0;
  /// Prepares a clean stop, so that the next start has little to replay and no segment to scan.
  /// Call it after each poll, and append nothing more, until it returns true. Stopping earlier
  /// loses nothing.
  virtual bool wind_down() = 0;
  /// Records the journal's end outside it, so that a start notices its loss, and updates the
  /// metadata copy. Call it about once a second. It writes in the background, and only if something
  /// has changed. It does nothing before enable_summaries().
  virtual void record_progress() = 0;
  /// The same for a clean stop, after which nothing is promised any more. It
  /// does nothing while a round is being written, or before enable_summaries(). Blocks.
  virtual Result<void> record_end() = 0;
  /// Makes all that the journal holds now needless, by two base images from memory: only a start
  /// reads it, and would find what has rotted there. Waits while a replica is faulty or cut, and
  /// while space is short.
  virtual void renew_journal() = 0;
  /// Where files may still hold records that were trimmed, or whose replica has died. After a
  /// start, that is wherever they ever did.
  struct Unerased {
    bool in_journal = false;
    bool in_segments = false;
    size_t failed_segments = 0;  ///< a corrupt entry or a lack of space has stopped their rewrite
  };
  virtual Unerased unerased() const = 0;
  /// One step of overwriting all that the journal's files held when the erasure began, which is at
  /// the first step. It writes at most `bytes`. False once the erasure is complete.
  virtual bool erase_journal(uint64_t bytes) = 0;
  struct RewriteStep {
    uint64_t bytes = 0;
    /// Whether this log's trimmed records from this offset on must not stay in its first segment.
    std::function<bool(const ReplicaState&, Offset)> is_needed;
    bool retries_failed = false;
  };
  /// One step of rewriting the first segments of the logs that were trimmed before the first step.
  /// False once all have been tried. A build below feature level 24 must not open the store then.
  virtual bool rewrite_segments(const RewriteStep& step) = 0;
  /// Paths of journal files that somebody else has removed or cut short since the last call. If
  /// they held rounds, a base image is made whatever else waits. Reads the directory.
  virtual std::vector<std::string> find_deleted_journal_files() = 0;
  /// That image and its fallback are not durable yet: a start may not trust this store.
  virtual bool lacks_journal() const = 0;
  /// poll() has work to do now, without a completion of the disk.
  virtual bool is_ready() const = 0;
  /// Finished work, oldest first; also moves entries into segments and takes checkpoints.
  virtual void poll(std::vector<StoreEvent>& events) = 0;

  // ---- reading
  /// Fills `result` and returns true when everything is in memory; otherwise a ReadDone with
  /// `ticket` follows: from disk, or because of damage. kOutOfRange below the log start.
  virtual Result<bool> read(const ReadRequest& request, uint64_t ticket, ReadResult& result) = 0;
  /// Writes committed entries that this log has and cannot give (EntriesDamaged) anew where they
  /// were. `run` passed verify_run() and holds all of a damaged stretch. Blocks as long as reading
  /// and writing them takes; not for what the disk refuses to read, which may take it seconds.
  /// kNotFound when no segment has them yet, kConflict when they are others than this log's, else
  /// as mend_segment().
  virtual Result<void> mend(Uid uid, ByteView run) = 0;
  /// Until its files are reused, the journal has second copies of small entries. Calls `found` with
  /// those in its file number `file` that belong to these logs. False if there is no such file.
  /// Blocks while it reads that file.
  virtual bool search_journal(size_t file, const std::vector<Uid>& logs,
                              const std::function<void(Uid, const EntryView&)>& found) = 0;
  /// For who has just read entry `read` past memory. If the log has none before it in its segment,
  /// looks at that one's header, in a while; a HeaderDamaged follows if it was damaged.
  virtual void mend_header(Uid uid, Index read) = 0;
  /// Of a log that damage cut (ReplicaState::had): what the journal still has behind the damage, as
  /// entries in a row. They begin with `first`, or the next one that is whole; empty without any.
  /// Stops before exceeding `max_bytes`, but never before the first entry.
  virtual Bytes remnant(Uid uid, Index first, uint64_t max_bytes) const = 0;
  /// The ranges of entries that such a log has lost and that are no remnants, at most `most`.
  virtual std::vector<DamagedEntries> missing_entries(Uid uid, size_t most) const = 0;
  /// Keeps the entries of another replica that fit into those ranges as remnants, in memory.
  /// Returns whether there were any.
  virtual bool add_remnants(Uid uid, ByteView run) = 0;
  /// The newest log start beyond the log's end that a remnant asks for, if all entries between it
  /// and that trim entry are remnants too.
  virtual std::optional<LogStart> start_among_remnants(Uid uid) const = 0;
  /// What this start has found corrupt in the journal, as a phrase. Empty if nothing.
  virtual const std::string& journal_damage() const = 0;
  /// The term of an entry between log start and last; none outside.
  virtual std::optional<Term> term_at(Uid uid, Index index) const = 0;
  /// Whether that entry of the log is read without the disk.
  virtual bool is_in_memory(Uid uid, Index index) const = 0;
  /// The offset after the last record of entries up to `index`: of the log's start, its end, and
  /// entries that are in memory, else none (read the entry).
  virtual std::optional<Offset> next_offset_at(Uid uid, Index index) const = 0;

  /// The log in pieces, oldest first: what it may be trimmed to without a look at the disk. The
  /// first may begin below the log start.
  virtual std::vector<LogPiece> pieces(Uid uid) const = 0;
  /// What the log's segment files hold besides entries: headers, and the zeroes after each write.
  virtual uint64_t padding_of(Uid uid) const = 0;
  /// The last entry up to `last` that ends at `offset` or below; none where only the disk knows.
  virtual std::optional<LogPoint> point_below(Uid uid, Offset offset, Index last) const = 0;

  // ---- figures
  /// By DiskOp::Lane. A round that waits for a journal file is one operation more that the
  /// journal's lane owes.
  virtual DiskLanes disk_lanes() const = 0;
  struct Figures {
    uint64_t rounds = 0, round_bytes = 0, journal_bytes = 0, unsegmented_bytes = 0,
             segment_bytes_written = 0, checkpoints = 0, tail_cache_bytes = 0, disk_reads = 0,
             free_bytes = 0, disk_full = 0;  ///< disk_full: 1 while appends are refused for it
    uint64_t last_write_us = 0;
    uint64_t direct_bytes = 0;  ///< of entries that were written once
    uint64_t direct_threshold = 0;
    uint64_t room_bytes = 0;         ///< that appends can take before `disk_full`
    uint64_t is_end_unrecorded = 0;  ///< 1 while the writes of record_progress() fail
    uint64_t dropped_bytes = 0;      ///< of trimmed segments that wait for two checkpoints
  };
  virtual Figures figures() const = 0;
};

/// The body of a trim entry; store/format.md, "Entry bodies".
std::vector<uint8_t> encode_log_start(const LogStart& start);
Result<LogStart> decode_log_start(ByteView body);
/// The same with the compacted prefix that the log keeps below that start.
std::vector<uint8_t> encode_trim_entry(const LogStart& start, const SharedPrefix& prefix);
Result<WantedTrim> decode_trim_entry(Index index, ByteView body);

/// Checks a run of stored entries received for a replica: header and body CRCs under `group`,
/// indexes dense from `first`, terms not falling, chain and offsets continuing inside the run.
/// Returns what a Raft group must know of it; kCorruption with the index that failed otherwise.
struct VerifiedRun {
  Index last;
  std::vector<TermStart> terms;
  std::vector<EntryView> configurations;  ///< the configuration entries; views into the run
};
Result<VerifiedRun> verify_run(ByteView run, const GroupId& group, Index first);

}  // namespace strandlog::store
