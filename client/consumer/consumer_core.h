// ConsumerCore: one outstanding fetch per leader, for all partitions assigned to it.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/consumer/run_reader.h"
#include "client/rpc/request_table.h"
#include "client/rpc/router.h"
#include "client/rpc/throttles.h"
#include "strandlog/consumer.h"

namespace strandlog::client {

/// An error that retrying does not mend: nothing more comes until the partition is sought. Or, safe
/// to retry, why nothing comes for so long: it is read on by itself.
struct FetchTrouble {
  TopicPartition where;
  uint64_t generation = 0;
  int64_t offset = 0;
  Error error;
  bool is_end = false;    ///< none: all that there is was delivered
  int64_t held_back = 0;  ///< with `is_end`: the offsets after an open transaction
};

/// Where fetched runs go. In a program: a queue behind a lock.
class FetchSink {
 public:
  virtual ~FetchSink() = default;
  virtual void deliver(FetchedRun run) = 0;
  virtual void trouble(FetchTrouble trouble) = 0;
};

struct StartAt {
  int64_t offset = 0;
  uint64_t generation = 0;  ///< comes back with what is fetched for this
  TopicId topic = {};       ///< that the offset is of; nil: whichever answers first
};

/// Fetches ahead of the application: at most 2 × fetch.max.bytes are on their way or delivered and
/// not released, shared evenly among the leaders.
class ConsumerCore {
 public:
  ConsumerCore(RequestTable& requests, Router& router, FetchSink& sink,
               const ConsumerConfig& config, int64_t request_timeout_ms);
  ~ConsumerCore();
  ConsumerCore(const ConsumerCore&) = delete;
  ConsumerCore& operator=(const ConsumerCore&) = delete;

  /// Replaces the assignment.
  void assign(const std::map<TopicPartition, StartAt>& positions);
  /// Takes some out of the assignment and others in; all else is read on.
  void change(const std::set<TopicPartition>& out, const std::map<TopicPartition, StartAt>& in);
  /// For an assigned partition.
  void seek(const TopicPartition& where, StartAt position);
  /// The application is done with that many bytes of a run of that generation.
  void release(const TopicPartition& where, uint64_t generation, uint64_t bytes);
  void turn(Time now);
  Time next_deadline() const;
  /// Without the positions, which only the application's thread knows.
  std::map<TopicPartition, ConsumerStatistics> statistics() const;
  /// How often it has visited all partitions to find their brokers.
  uint64_t plans() const { return plan_.number; }

 private:
  struct Partition {
    int64_t next = 0;
    uint64_t generation = 0;
    TopicId topic;  ///< as in StartAt
    uint64_t buffered = 0;
    uint64_t parked_in = 0;  ///< a Session::serial
    std::string address;     ///< that the plan reads it from; empty: none
    bool paused = false;     ///< after trouble
    Time retry_at;
    Time refresh_at;
    LeaderBackoff backoff;
    Backoff refresh_backoff;
    Time unanswered_since;
    bool has_told = false;  ///< that it is so
    int64_t end_told = -1;  ///< of enable.partition.eof: where it was
    std::string follower;   ///< the address that its leader has named for client.rack
    Time follower_since;
    int64_t end = -1;
    uint64_t fetched_bytes = 0;
    std::string last_error;
    void answered() {
      backoff.reset();
      unanswered_since = {};
      has_told = false;
      last_error.clear();
    }
  };
  struct Asked {
    TopicPartition where;
    wire::TopicPartition wire_where;
    GroupId group;
    uint64_t generation = 0;
    int64_t from = 0;
  };
  /// The partitions that a broker watches although the fetches leave them out.
  struct Session {
    uint64_t id = 0;  ///< from the last response
    uint64_t serial = 0;
    std::map<wire::TopicPartition, Asked> parked = {};
    std::set<TopicPartition> active = {};  ///< the broker's other partitions
    uint64_t plan = 0;  ///< the Plan::number for which `parked` and `active` are all of them
  };
  struct Fetch {
    uint64_t request = 0;
    uint64_t bytes = 0;  ///< asked for, at most
    std::vector<Asked> asked;
    Session session;  ///< ends unless a response arrives
    /// With the parked partitions.
    std::vector<Asked> all() const;
  };

  /// Which broker is asked for which partitions. Making it visits all of them, so it is kept until
  /// something other than records arrives.
  struct Plan {
    std::map<std::string, std::vector<TopicPartition>> brokers;
    uint64_t number = 0;
    uint64_t router_version = 0;
    Time valid_until;  ///< past while a partition waits for a broker or a retry
  };

  bool is_plan_valid(Time now) const;
  void make_plan(Time now);
  void drop_plan() { plan_.valid_until = {}; }
  uint64_t buffered_from(const std::string& address) const;
  void begin(const TopicPartition& where, const StartAt& start);
  void tell_end(const Asked& asked, Partition& partition, const wire::FetchAnswer::Item& item);
  std::string address_for(const TopicPartition& where) const;
  void doubt_silent(Time now);
  /// Returns to the leader after a while, or if the follower cannot be reached.
  void check_follower(Partition& partition);
  /// After a follower has failed, all partitions are read from their leaders for a while.
  void avoid_followers();
  void fetch(Time now, const std::string& address, uint64_t share);
  /// The session is new if it has parked a partition that is not read from this broker any more.
  Session take_session(const std::string& address);
  void set_parked(Session& session, const Asked& asked, bool is_parked);
  void on_reply(const std::string& address, Reply reply);
  void learn_pace(const std::string& address, uint64_t asked_for, const Reply& reply);
  void on_item(const Asked& asked, const wire::FetchAnswer::Item& item, std::vector<Bytes> frames,
               const std::string& address);
  void on_error(const Asked& asked, const wire::WireError& error, const std::string& address);
  void unanswered(const TopicPartition& where, Partition& partition);
  void retry(Partition& partition, const std::string& topic, bool at_once);
  void stop(const Asked& asked, Partition& partition, Error error);
  void interrupt(const TopicPartition& where);
  Partition* current(const Asked& asked);

  RequestTable& requests_;
  Router& router_;
  FetchSink& sink_;
  ConsumerConfig config_;
  int64_t request_timeout_ms_;
  Time now_;
  Throttles throttles_;
  Time leaders_only_until_;
  std::map<TopicPartition, Partition> partitions_;
  std::set<TopicPartition> buffering_;  ///< those with delivered bytes that are not released
  Plan plan_;
  std::map<std::string, Fetch> fetches_;     ///< by leader address
  std::map<std::string, Session> sessions_;  ///< of the leaders without a fetch
  uint64_t last_serial_ = 0;
  std::map<std::string, TopicPartition> rotation_;  ///< the next fetch of a leader begins behind it
  /// What a leader is asked for at most since an answer of it did not come in time.
  std::map<std::string, uint64_t> slow_;
};

}  // namespace strandlog::client
