// KafkaListener: all Kafka connections of a broker, and the limits that they share.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "broker/common/conditions.h"
#include "broker/common/counters.h"
#include "broker/kafka/connection.h"

namespace strandlog::broker {

/// Runs inside the event loop. A connection that has nothing to do costs no work in a turn. A
/// client that breaks a limit or sends a malformed request loses its own connection only.
class KafkaListener {
 public:
  /// Above this, each connection has only one produce in flight. It is below the size at which a
  /// partition refuses records, so producers are held back instead of getting errors.
  static constexpr size_t kMaxPipelinedBytes = 24u << 20;

  KafkaListener(Backend& backend, KafkaPort port, Conditions& conditions)
      : backend_(backend), port_(port), conditions_(conditions) {}

  /// Takes new connections and requests. Call at the start of a turn.
  void receive();
  /// Continues the requests whose handlers have responded, and writes responses.
  void respond();
  /// Instead of both, once the broker serves no more. It also closes those that have just opened.
  void close_all();
  Time next_deadline() const;
  /// As NativeListener::list_connections().
  uint64_t list_connections(uint64_t after, std::vector<wire::Connection>& page) const;

 private:
  struct Entry {
    std::unique_ptr<KafkaConnection> connection;
    KafkaConnection::Usage counted = {};  ///< its part of total_
    bool is_queued = false;
    bool is_starved = false;
  };

  bool has_too_much_unsent() const {
    return total_.unsent > backend_.config().kafka.max_unsent_bytes;
  }
  KafkaConnection::Allowance allowance() const;
  void enqueue(StreamId stream);
  /// Returns the bytes of the requests that it has started.
  size_t start_requests(StreamId stream);
  void start_small_request(StreamId stream);
  void recount(Entry& entry, KafkaConnection::Usage usage);
  void close(StreamId stream, const Error& why);
  void shed_slow_senders();
  void shed_slow_readers();
  void wake_starved();
  void sweep();
  void open(const StreamEvent& event);
  /// Of the server, which enforces max.connections.
  void report_refusals();

  Backend& backend_;
  KafkaPort port_;
  Conditions& conditions_;
  uint64_t& requests_total_ = backend_.metrics().counters[counter_name("kafka_requests_total")];
  std::map<std::string, uint64_t> connections_by_host_;
  uint64_t refusals_reported_ = 0;
  std::vector<StreamEvent> events_;
  std::deque<StreamId> queue_;     ///< connections that may be able to start a request
  std::set<StreamId> responding_;  ///< connections that may have something to write
  std::deque<StreamId> starved_;   ///< connections whose large request waits for memory
  std::map<StreamId, Entry> connections_;
  KafkaConnection::Usage total_;
  bool was_ready_ = false;
  bool was_full_ = false;  ///< the last turn reached its limit on bytes
  Time next_sweep_;
  Time next_log_;
};

}  // namespace strandlog::broker
