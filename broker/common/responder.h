// Responder: how a request handler responds without knowing the client's protocol.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/metrics.h"
#include "broker/common/principal.h"
#include "wire/client_messages.h"

namespace strandlog::broker {

/// A response on its way from the handler to the responder. With an error, the rest is ignored.
struct PendingResponse {
  std::optional<wire::WireError> error;
  wire::AnswerBody body = {};
  std::vector<Bytes> records = {};
  uint32_t throttle_ms = 0;
};
using ResponseFilter = std::function<void(PendingResponse&)>;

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
  std::shared_ptr<const ResponseFilter> filter = {};
  uint32_t throttle_ms = 0;  ///< for the responder, from the filter

  /// Filters see the response in the reverse order of these calls.
  void add_filter(ResponseFilter added) {
    filter = std::make_shared<const ResponseFilter>(
        [added = std::move(added), earlier = filter](PendingResponse& response) {
          added(response);
          if (earlier) (*earlier)(response);
        });
  }
  void answer(wire::AnswerBody body, std::vector<Bytes> records = {}) const {
    if (filter) return respond_filtered({std::nullopt, std::move(body), std::move(records)});
    responder->respond(*this, std::move(body), std::move(records));
  }
  void fail(wire::WireError error) const {
    if (filter) return respond_filtered({std::move(error)});
    responder->fail(*this, std::move(error));
  }
  void fail(Code code, std::string text) const { fail({code, std::move(text), {}, {}}); }

 private:
  void respond_filtered(PendingResponse response) const;
};

}  // namespace strandlog::broker
