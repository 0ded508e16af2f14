// FetchSession: the partitions that one connection's consumer fetches (KIP-227).
#pragma once

#include <array>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "wire/kafka/messages.h"

namespace strandlog::broker {

/// In a session, a request names only the partitions that have changed, and so does a response.
///
/// A connection has at most one session, which ends with it. A client that uses the session on
/// another connection gets FETCH_SESSION_ID_NOT_FOUND, and starts a new one.
class FetchSession {
 public:
  /// What the sessions of a broker share.
  struct Pool {
    size_t partitions = 0;
    int32_t last_id = 0;
  };

  /// A session that would take `pool` beyond `max_partitions` is not opened, or is closed.
  FetchSession(Pool& pool, size_t max_partitions) : pool_(pool), max_partitions_(max_partitions) {}
  FetchSession(const FetchSession&) = delete;
  FetchSession& operator=(const FetchSession&) = delete;
  ~FetchSession() { close(); }

  /// Makes `request` name all partitions. After an error the request must not be served.
  kafka::ErrorCode expand(kafka::FetchRequest& request, int16_t version);
  /// Call it with the response to the last expand(). It removes what the client knows.
  void shrink(kafka::FetchResponse& response);
  size_t size() const { return partitions_.size(); }

 private:
  using Key = std::pair<std::string, int32_t>;
  /// High watermark, last stable offset and log start offset.
  using Offsets = std::array<int64_t, 3>;
  struct Entry {
    const Key* key;  ///< in `partitions_`
    kafka::FetchRequest::Partition asked;
    std::optional<Offsets> reported = {};
  };

  /// False if the request's partitions do not fit.
  bool update(const kafka::FetchRequest& request);
  /// Notes what the response tells of the partition. True if the client does not know it yet.
  bool is_news(const Key& key, const kafka::FetchResponse::Partition& answered);
  void close();

  Pool& pool_;
  size_t max_partitions_;
  int32_t id_ = 0;  ///< 0: there is no session
  int32_t next_epoch_ = 0;
  bool uses_topic_ids_ = false;
  std::list<Entry> order_;  ///< a partition that returned records goes last, so none starves
  std::map<Key, std::list<Entry>::iterator> partitions_;
};

}  // namespace strandlog::broker
