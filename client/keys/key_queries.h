// KeyQueries: sends lookups to their partitions' leaders, many to a request, and retries them.
#pragma once

#include <deque>
#include <map>

#include "client/runtime/runtime.h"
#include "strandlog/consumer.h"

namespace strandlog::client {

struct KeyResult {
  TopicPartition where;
  wire::ReadKeysAnswer::Item item;
  std::vector<ConsumedRecord> records;
};

struct KeyQuery {
  std::string topic;
  wire::ReadKeysRequest::Item item;  ///< without its `where`
};

/// Any thread may call submit() and ask(). The library's thread does the rest.
class KeyQueries : public CorePart {
 public:
  using Done = std::function<void(Result<KeyResult>)>;

  KeyQueries(Runtime& runtime, milliseconds request_timeout, milliseconds timeout);
  /// Not on the library's thread.
  ~KeyQueries() override;

  Result<void> submit(KeyQuery query, Done done);
  /// Waits for the result.
  Result<KeyResult> ask(KeyQuery query);

  void turn(Time now) override;
  Time next_deadline() const override;

 private:
  struct Open {
    KeyQuery query;
    Done done;
    Time began;
    Backoff backoff{10};
    std::string last_error = {};
  };
  struct Leader {
    std::deque<Open> waiting;
    size_t requests = 0;
  };
  struct Sent {
    std::string address;
    std::vector<Open> queries;
    uint64_t request = 0;
  };

  Time deadline_of(const Open& open) const { return open.began.plus_ms(timeout_ms_); }
  void route(Open open);
  void send(const std::string& address, Leader& leader);
  void on_reply(uint64_t number, const Reply& reply);
  void on_error(Open open, const Error& error);
  void time_out(Open& open);
  void finish(Open& open, Result<KeyResult> result);

  Runtime& runtime_;
  const int64_t request_timeout_ms_, timeout_ms_;
  Gate gate_{runtime_.turns()};
  std::vector<Open> submitted_;  // under gate_
  size_t unfinished_ = 0;        // under gate_
  bool is_closed_ = false;       // under gate_

  // Of the library's thread:
  Core* core_ = nullptr;
  Time now_;
  std::vector<Open> unrouted_;  ///< they wait for metadata
  uint64_t router_version_ = 0;
  Time route_again_;
  std::multimap<Time, Open> delayed_;
  std::map<std::string, Leader> leaders_;  ///< by address
  std::map<uint64_t, Sent> sent_;
  uint64_t last_number_ = 0;
};

}  // namespace strandlog::client
