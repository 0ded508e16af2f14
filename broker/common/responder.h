// Responder: how a request handler responds without knowing the client's protocol.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/metrics.h"
#include "wire/client_messages.h"

namespace strandlog::broker {

/// On whose behalf a request runs. Only "anonymous" until authentication exists.
struct Principal {
  std::string name = "anonymous";
  bool is_via_broker = false;  ///< a broker made the request, for one of its Kafka clients
};

struct ReplyTo;

/// Each listener implements this for its protocol. A handler calls exactly one of the two methods,
/// once per request, on the event loop's thread. The exception is a produce with acks=0, which may
/// get no call. Handlers call from inside their own loops, so an implementation must not dispatch
/// another request before it returns.
class Responder {
 public:
  virtual ~Responder() = default;
  /// `records` are the runs of stored entries that a FetchAnswer counts in its items.
  virtual void respond(const ReplyTo& to, wire::AnswerBody body, std::vector<Bytes> records) = 0;
  virtual void fail(const ReplyTo& to, wire::WireError error) = 0;
};

/// The return address of one request. A handler may keep a copy after the client has disconnected;
/// the responder then drops the response. `link` and `request` mean something only to `responder`.
struct ReplyTo {
  Responder* responder = nullptr;
  LinkId link;
  uint64_t request = 0;
  Principal principal = {};
  Time arrived = {};
  RequestMetrics* metrics = nullptr;  ///< of its type, if the responder keeps any

  void answer(wire::AnswerBody body, std::vector<Bytes> records = {}) const {
    responder->respond(*this, std::move(body), std::move(records));
  }
  void fail(wire::WireError error) const { responder->fail(*this, std::move(error)); }
  void fail(Code code, std::string text) const { fail({code, std::move(text), {}, {}}); }
};

}  // namespace strandlog::broker
