// LateRequests: notices a request on a connection that its producer has since replaced (ADR 53).
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace strandlog::broker {

/// Before transaction version 2, an EndTxn or TxnOffsetCommit does not say which transaction it
/// belongs to. A client that gets no response sends it again on a new connection, and continues. If
/// the first one arrives after that, it would end or change the next transaction.
///
/// So a request counts only if no newer connection has carried that kind of request for the
/// producer. Otherwise it gets a retriable error. A client that is still there sends it again on
/// the same connection, and then it counts.
class LateRequests {
 public:
  static constexpr size_t kMaxSenders = 50'000;

  /// One producer's requests of one kind.
  struct Sender {
    uint32_t coordinator_log = 0;  ///< the partition of __groups that decides them
    std::string user;
    int64_t producer = -1;
    int16_t epoch = -1;
    int16_t api_key = 0;
    auto operator<=>(const Sender&) const = default;  // NOLINT(modernize-use-nullptr)
  };

  /// The number of a new connection. Numbers rise.
  uint64_t open_connection() { return ++last_connection_; }
  /// This broker has begun to lead that log. Another broker may have served a retry meanwhile.
  void on_elected(uint32_t coordinator_log);
  /// The producer's next request of that kind on this connection was sent after now.
  void expect(const Sender& sender, uint64_t connection);
  /// False: the request may be late, and must get a retriable error.
  bool admit(const Sender& sender, uint64_t connection);

 private:
  struct Connections {
    uint64_t newest = 0;
    uint64_t trusted = 0;  ///< an older one may be trusted too
    uint64_t refused = 0;
  };
  Connections& connections_of(const Sender& sender);

  uint64_t last_connection_ = 0;
  std::map<Sender, Connections> senders_;
  /// Nothing is known about the connections up to these.
  std::map<uint32_t, uint64_t> unknown_in_log_;
  uint64_t unknown_everywhere_ = 0;
};

}  // namespace strandlog::broker
