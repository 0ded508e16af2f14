// KafkaFetchSession: the partitions that one connection's consumer fetches (KIP-227).
#pragma once

#include <array>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/kafka/implicit_session.h"
#include "wire/kafka/messages.h"
#include "wire/topic_partition.h"

namespace strandlog::broker {

/// A partition that the session has added to the request.
struct WokenPartition {
  std::string topic;
  kafka::FetchRequest::Partition asked;
  kafka::FetchResponse::Partition answered;
};

/// In a session, a request names only the partitions that have changed, and so does a response.
///
/// A connection has at most one session, which ends with it. A client that uses the session on
/// another connection gets FETCH_SESSION_ID_NOT_FOUND, and starts a new one.
///
/// Partitions that FetchSessions has parked are left out of the requests that this class completes.
/// ImplicitFetchSession does the same for a client that asks for no session.
class KafkaFetchSession {
 public:
  /// What the sessions of a broker share.
  struct Pool {
    size_t partitions = 0;
    size_t implicit_slots = 0;
    int32_t last_id = 0;
  };

  /// A session that would take `pool` beyond `max_partitions` is not opened, or is closed.
  KafkaFetchSession(Pool& pool, size_t max_partitions)
      : pool_(pool),
        max_partitions_(max_partitions),
        implicit_(pool.implicit_slots, 4 * max_partitions) {}
  KafkaFetchSession(const KafkaFetchSession&) = delete;
  KafkaFetchSession& operator=(const KafkaFetchSession&) = delete;
  ~KafkaFetchSession() { close(); }

  /// Makes `request` name all partitions that are not parked. After an error the request must not
  /// be served.
  kafka::ErrorCode expand(kafka::FetchRequest& request, int16_t version);
  /// Call it with the response to the last expand(). It removes what the client knows.
  void shrink(kafka::FetchResponse& response);
  bool is_open() const { return id_ != 0 || implicit_.is_open(); }
  /// The partitions that are not parked.
  size_t active() const { return order_.size(); }

  /// Of FetchSessions; 0 while nothing is parked.
  uint64_t native_id() const { return native_id_; }
  void set_native_id(uint64_t id) { native_id_ = id; }
  /// The name is Kafka's. Returns what the client has last asked of the partition; null if the
  /// session lacks it.
  const kafka::FetchRequest::Partition* set_parked(const wire::TopicPartition& where,
                                                   std::string_view topic, bool is_parked);
  void unpark_all();

 private:
  /// High watermark, last stable offset and log start offset.
  using Offsets = std::array<int64_t, 3>;
  struct Entry {
    const std::string* topic;  ///< in `topics_`
    kafka::FetchRequest::Partition asked;
    std::optional<Offsets> reported = {};
    bool is_parked = false;
  };
  using Entries = std::list<Entry>;

  /// False if the request's partitions do not fit.
  bool update(const kafka::FetchRequest& request);
  /// Notes what the response tells of the partition. True if the client does not know it yet.
  bool is_news(std::string_view topic, const kafka::FetchResponse::Partition& answered);
  std::optional<Entries::iterator> find(std::string_view topic, int32_t index) const;
  void close();

  Pool& pool_;
  size_t max_partitions_;
  ImplicitFetchSession implicit_;
  int32_t id_ = 0;  ///< 0: there is no session
  int32_t next_epoch_ = 0;
  bool uses_topic_ids_ = false;
  uint64_t native_id_ = 0;
  Entries order_;  ///< a partition that returned records goes last, so none starves
  Entries parked_;
  /// By name or ID, as the client has sent it.
  std::map<std::string, std::map<int32_t, Entries::iterator>, std::less<>> topics_;
};

}  // namespace strandlog::broker
