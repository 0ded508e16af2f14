#include "broker/common/responder.h"

namespace strandlog::broker {

void ReplyTo::respond_filtered(PendingResponse response) const {
  (*filter)(response);
  const ReplyTo plain{responder, link,    request, principal,
                      arrived,   metrics, nullptr, response.throttle_ms};
  if (response.error) return responder->fail(plain, std::move(*response.error));
  responder->respond(plain, std::move(response.body), std::move(response.records));
}

}  // namespace strandlog::broker
