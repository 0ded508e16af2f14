// Consumer: reads assigned partitions by offset.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "strandlog/bound.h"
#include "strandlog/client.h"
#include "strandlog/producer.h"

namespace strandlog::client {

/// auto.offset.reset: where a group begins in a partition of which it has committed nothing. What
/// was committed once never resets by itself, as long as the cluster keeps it: offsets.retention, 7
/// days, after its last commit or the last member left. After that poll() tells where each
/// partition begins anew, by an event of kExpired that is safe to read on behind.
enum class OffsetReset {
  kStart,  ///< earliest (Kafka's default is latest)
  kEnd,    ///< latest
  kNone,   ///< an error of kOutOfRange; nothing is read before seek()
};

enum class IsolationLevel {
  kReadUncommitted,  ///< every record, also of open and aborted transactions
  kReadCommitted,    ///< no aborted records, and nothing from the first open transaction on
};

/// Names and meanings as Kafka's consumer has them; defaults differ where stated.
struct ConsumerConfig {
  std::string group_id = {};  ///< group.id: for subscribe() and commit()
  /// group.instance.id: started again within the session, it reads on what it had.
  std::string group_instance_id = {};
  OffsetReset auto_offset_reset = OffsetReset::kStart;
  /// enable.auto.commit: by poll(), and when the consumer ends, of what the polls before the last
  /// one gave. What that one gave may not be processed: without commit() it is read again.
  bool enable_auto_commit = true;
  milliseconds auto_commit_interval{5000};  ///< auto.commit.interval.ms
  milliseconds session_timeout{
      45000};  ///< session.timeout.ms: silent for longer, others read its partitions
  milliseconds max_poll_interval{300000};  ///< max.poll.interval.ms: the same of who does not poll
  milliseconds metadata_max_age{
      30000};  ///< metadata.max.age.ms: when patterns find new topics (Kafka: 300000)
  uint32_t fetch_min_bytes = 1;                   ///< fetch.min.bytes
  milliseconds fetch_max_wait{500};               ///< fetch.max.wait.ms
  uint32_t fetch_max_bytes = 8u << 20;            ///< fetch.max.bytes, of one answer
  uint32_t max_partition_fetch_bytes = 1u << 20;  ///< max.partition.fetch.bytes
  /// HOST:PORT of a broker: reads the copies that it has, whether it leads them or not. For what
  /// nobody leads, because most of its disks are lost, say: the last records there may never have
  /// been acknowledged. Without a group, from start, end or an offset.
  std::string copy_at = {};
  bool enable_partition_eof = false;  ///< enable.partition.eof (librdkafka's): kEnd events
  uint64_t max_unpacked_batch_bytes = 64u << 20;  ///< a batch that unpacks to more is malformed
  /// client.rack: reads from a replica on a broker with this broker.rack, if one is in sync. Such a
  /// follower may report the end of a partition a moment too early.
  std::string client_rack = {};
  /// isolation.level. The default is librdkafka's; that of Kafka's Java client is the other one.
  IsolationLevel isolation_level = IsolationLevel::kReadCommitted;
  /// Stored with every offset that it commits, like the metadata of Kafka's offsets. At most 4096
  /// bytes.
  std::string offset_metadata = {};
};

/// By name: see client.h.
STRANDLOG_API Result<void> set(ConsumerConfig& config, const std::string& name,
                               const std::string& value);

/// Where to read from: the log's start, its end as of now, an offset, or a time.
struct Position {
  enum class Kind { kStart, kEnd, kOffset, kTime, kRecordTime } kind = Kind::kStart;
  int64_t offset = 0;  ///< kOffset; kTime and kRecordTime: milliseconds since 1970
  static Position start() { return {Kind::kStart, 0}; }
  static Position end() { return {Kind::kEnd, 0}; }
  static Position at(int64_t offset) { return {Kind::kOffset, offset}; }
  /// The first record that the log took at that time or later; its end if there is none. It is the
  /// leader's clock that counts, which never goes back along a log, not Record::timestamp_ms.
  static Position at_time(int64_t ms_since_1970) { return {Kind::kTime, ms_since_1970}; }
  /// The first record whose own Record::timestamp_ms is at least that time, as in Kafka; the log's
  /// end if there is none.
  static Position at_record_time(int64_t ms_since_1970) {
    return {Kind::kRecordTime, ms_since_1970};
  }
};

struct ConsumedRecord {
  TopicPartition where;
  int64_t offset = 0;
  int64_t timestamp_ms = 0;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<Header> headers;
  /// When the leader appended it. Compaction does not keep that.
  std::optional<int64_t> append_time_ms = {};

  /// The value of the last header with this key. Nothing if there is none, or its value is null.
  std::optional<std::string_view> header(std::string_view name) const {
    for (auto one = headers.rbegin(); one != headers.rend(); ++one) {
      if (one->key == name) return one->value;
    }
    return std::nullopt;
  }
};

/// Hears what a member of a group reads, and decides nothing. Called by poll(), on its thread: it
/// may commit, seek and pause in here, not poll, and must not throw. Not called when the consumer
/// ends.
class GroupListener {
 public:
  virtual ~GroupListener() = default;
  /// Nothing of them has been given yet.
  virtual void on_assigned(const std::vector<TopicPartition>& partitions) { (void)partitions; }
  /// They are still its own: what is committed in here counts.
  virtual void on_revoking(const std::vector<TopicPartition>& partitions) { (void)partitions; }
  /// Others may read them already: what was not committed will be read again.
  virtual void on_lost(const std::vector<TopicPartition>& partitions) { (void)partitions; }
};

/// Something other than a record; errors never pose as records. What is safe to retry passes by
/// itself: kUnreachable, say, which tells once that nothing has come from a leader of the partition
/// for 30 s.
struct ConsumerEvent {
  enum class Kind {
    kGap,    ///< offsets [offset, next) cannot be read: see error
    kError,  ///< see error
    kEnd  ///< enable.partition.eof: nothing is behind `offset` yet; told again behind later records
  };
  Kind kind = Kind::kError;
  TopicPartition where;  ///< partition -1: the whole topic; without a topic: of the whole group
  int64_t offset = 0;
  int64_t next = 0;
  Error error;
  /// For the gap of a restore or a forced recovery: its first offset, which may be before `offset`.
  std::optional<int64_t> gap_begin = {};
  /// For kEnd: how many more offsets the log has, which an open transaction holds back.
  int64_t held_back = 0;
};

struct Polled {
  std::vector<ConsumedRecord> records;  ///< in offset order per partition
  std::vector<ConsumerEvent> events;
};

/// With IsolationLevel::kReadCommitted, `end` is the last stable offset.
struct Ends {
  int64_t start = 0;
  int64_t end = 0;  ///< confirmed by a quorum at the time of asking; with copy_at, that copy's
};

/// One owner thread, plus wake() from any other: a second one meanwhile hears kInvalidArgument, but
/// for assignment() and fd(), which do not look.
class STRANDLOG_API Consumer {
 public:
  Consumer(Consumer&&) noexcept;
  Consumer& operator=(Consumer&&) noexcept;
  ~Consumer();

  /// Replaces the assignment; reading begins at the given positions. kNotFound for a topic or
  /// partition that does not exist. An offset outside a log is not looked for here: poll() reports
  /// it, once. Above the end: an error of kOutOfRange. Below the start, there or later on the way:
  /// a gap of kExpired up to the start, and reading goes on behind it. Likewise, of kLost, where a
  /// partition went on after a majority of its disks was gone for good. A topic that is deleted is
  /// an error of kNotFound, also when another has its name by now: seek() begins that one. Not
  /// after subscribe(), nor the other way round.
  Result<void> assign(const std::map<TopicPartition, Position>& positions);
  /// Joins the group of group.id, which shares the partitions of these topics evenly among its
  /// members, and takes them back one by one as others come and go. What begins with ^ is an RE2
  /// expression for all topics that match it, now or later. kNotFound for another that
  /// does not exist; where no broker can be asked within request_timeout, it is waited for. Of one
  /// that is deleted later poll() tells once, as an event of kNotFound. Where
  /// the group has committed, reading begins there; poll() reports an offset outside the log as
  /// above, whatever auto.offset.reset says. The listener must live until the consumer ends or
  /// subscribes anew.
  Result<void> subscribe(const std::vector<std::string>& topics, GroupListener* listener = nullptr);
  /// What it reads now.
  std::vector<TopicPartition> assignment() const;
  /// Commits what polls have given so far, for group.id; with offsets: of the next records to read.
  /// kFenced when some belong to another member by now: these were not committed, the others were.
  /// An offset beyond the end of its partition is taken, as Kafka does: whoever begins there is
  /// told.
  Result<void> commit();
  Result<void> commit(const std::map<TopicPartition, int64_t>& offsets);
  /// As commit(), without waiting: `done` is called once, on the library's thread, unless the
  /// consumer ends before. A second thread is refused at once, on its own. It only waits to look up
  /// the topic of a partition that is not assigned.
  void commit_async(std::function<void(Result<void>)> done = {});
  template <class = void>  // so that commit_async({}) is not ambiguous
  void commit_async(const std::map<TopicPartition, int64_t>& offsets) {
    commit_async(offsets, {});
  }
  void commit_async(const std::map<TopicPartition, int64_t>& offsets,
                    std::function<void(Result<void>)> done);
  /// What group.id has committed, of these topics; confirmed by a majority. With kReadCommitted it
  /// waits up to request_timeout for transactions that have sent offsets, then fails with kTimeout.
  Result<std::map<TopicPartition, int64_t>> committed(const std::vector<std::string>& topics);
  /// For Producer::send_offsets(). kFenced while this consumer is out of its group.
  Result<GroupMetadata> group_metadata();

  /// Up to `max_records`, waiting up to `wait` for the first. Empty after that or after wake().
  /// kInvalidArgument in a callback, the listener's included; kInterrupted after
  /// Client::interrupt().
  Result<Polled> poll(size_t max_records = 500, milliseconds wait = milliseconds{500});
  Result<void> seek(const TopicPartition& where, Position position);
  /// poll() gives nothing of these until resume(); they stay its own and keep their position. What
  /// was fetched ahead is dropped and fetched again. kInvalidArgument, and nothing changes, when
  /// one is not assigned.
  Result<void> pause(const std::vector<TopicPartition>& partitions);
  Result<void> resume(const std::vector<TopicPartition>& partitions);
  /// How many offsets lie between its positions and the ends, of each partition that it reads.
  Result<std::map<TopicPartition, int64_t>> lag();
  /// Of its assignment. Unlike lag(), it sends no request.
  Result<std::map<TopicPartition, ConsumerStatistics>> statistics();
  /// The offset of the next record poll() will return for it; -1 while it awaits a seek(): after
  /// kOutOfRange, say.
  Result<int64_t> position(const TopicPartition& where) const;
  Result<std::map<TopicPartition, Ends>> ends(const std::vector<TopicPartition>& partitions);
  /// Like ends(), but also after open transactions. A read up to these has every acknowledged
  /// record, and waits for those transactions to end.
  Result<std::map<TopicPartition, Ends>> log_ends(const std::vector<TopicPartition>& partitions);
  /// The offsets that positions mean now: what assign() would begin at.
  Result<std::map<TopicPartition, int64_t>> offsets(
      const std::map<TopicPartition, Position>& positions);
  /// The offsets that a bound means now. Its end is that of ends(). An offset stays as it is.
  Result<std::map<TopicPartition, int64_t>> find(const std::vector<TopicPartition>& partitions,
                                                 const Bound& bound);
  /// The same for where a read begins. kOutOfRange for an offset that a partition does not have,
  /// and if records from that time on were deleted. With `skip_deleted`, it takes the first kept
  /// one.
  Result<std::map<TopicPartition, int64_t>> find_start(
      const std::vector<TopicPartition>& partitions, const Bound& bound, bool skip_deleted = false);
  /// Moves each offset over that many records, or back if it is negative, within its partition.
  Result<std::map<TopicPartition, int64_t>> shift(const std::map<TopicPartition, int64_t>& offsets,
                                                  int64_t records);
  /// Does what the destructor does, within `timeout` and also after Client::interrupt(): waits for
  /// the commits in flight, auto-commits, and leaves the group. Call commit() first if the last
  /// poll's records are processed. It returns the error of a commit that fails meanwhile or was
  /// interrupted, or kTimeout. Later calls return kClosed.
  Result<void> close(milliseconds timeout = milliseconds{5000});
  /// It is async-signal-safe.
  void wake() noexcept;
  /// For loops of one's own: readable while poll() would find something. Then poll with a wait of
  /// 0, and at least once a second as a member of a group. It belongs to the consumer; -1 when the
  /// process has no descriptor left.
  int fd();

 private:
  friend class Client;
  friend class RangeReader;
  class Impl;
  explicit Consumer(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace strandlog::client
