// What the library reports about itself: log messages, connection events and statistics.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "strandlog/result.h"

namespace strandlog::client {

enum class LogLevel { kDebug, kInfo, kWarn, kError, kOff };

struct LogMessage {
  LogLevel level = LogLevel::kInfo;
  std::string text;  ///< one printable line: "event key=value …"
};
/// Several of the library's threads may call it at once. It must not block, throw or call the
/// library.
using LogCallback = std::function<void(const LogMessage&)>;

/// The client reconnects by itself when it needs the broker.
struct ConnectionEvent {
  enum class Kind {
    kConnected,
    kDisconnected,
    kFailed,  ///< it cannot connect; reported once for each reason, until it is connected
  };
  Kind kind = Kind::kConnected;
  std::string address;
  std::string reason = {};
};

/// Counted since the client was created.
struct BrokerStatistics {
  bool is_connected = false;
  uint64_t connects = 0;
  uint64_t requests = 0;
  uint64_t responses = 0;
  uint64_t timeouts = 0;
  uint64_t in_flight = 0;  ///< requests, now
  uint64_t sent_bytes = 0;
  uint64_t received_bytes = 0;
  /// A moving average, without the requests that wait at the broker, such as fetches.
  std::chrono::microseconds latency{0};
};

/// Of one partition, in records.
struct ProducerStatistics {
  std::string leader;  ///< its address; empty if none is known
  uint64_t pending = 0;
  uint64_t acked = 0;
  uint64_t failed = 0;
  uint64_t retries = 0;  ///< how often the partition had to send again
  std::string last_error;
};

/// Of one partition, since it was assigned, sought or resumed.
struct ConsumerStatistics {
  std::string broker;     ///< the address that it fetches from; empty if none
  int64_t position = -1;  ///< as Consumer::position()
  int64_t end = -1;       ///< as of the last fetch; -1 before the first
  uint64_t fetched_bytes = 0;
  uint64_t buffered_bytes = 0;  ///< fetched, and not yet polled
  std::string last_error;       ///< empty again after a successful fetch
};

}  // namespace strandlog::client
