#include "store/bucket/buckets.h"

#include <ctime>
#include <thread>

#include "base/system_env.h"
#include "store/bucket/directory.h"
#include "store/bucket/s3_protocol.h"

namespace strandlog::store {

Result<ObjectResponse> Buckets::perform(const ObjectRequest& request) {
  constexpr uint64_t kFirstPauseMs = 100, kLastPauseMs = 400;
  if (request.url.starts_with("file://")) return perform_on_directory(request);
  if (request.url.starts_with("discard://")) {
    if (request.kind == ObjectRequest::Kind::kGet)
      return Error{Code::kNotFound, "the object was discarded"};
    return ObjectResponse{};
  }
  TRY(usable_);
  const HttpClient::Request http = build_s3_request(request, settings_);
  for (uint64_t pause_ms = kFirstPauseMs;; pause_ms *= 2) {
    auto response = attempt(request, http);
    if (!response.ok() && response.error().code == Code::kDenied &&
        request.kind == ObjectRequest::Kind::kGet && is_unlisted(request.url))
      return Error{Code::kNotFound, "the object is missing"};
    if (response.ok() || !is_retriable(response.error().code)) return response;
    // Clients would take a retriable code for a fault of the broker that they asked.
    if (pause_ms > kLastPauseMs || http_.is_cancelled())
      return Error{Code::kIo, response.error().text};
    std::this_thread::sleep_for(
        std::chrono::milliseconds(pause_ms + SystemRandom().next() % pause_ms));
  }
}

bool Buckets::is_unlisted(const std::string& url) {
  const auto page = perform({ObjectRequest::Kind::kList, url});
  return page.ok() && page->next_page.empty() && (page->urls.empty() || page->urls.front() != url);
}

Result<ObjectResponse> Buckets::attempt(const ObjectRequest& request,
                                        const HttpClient::Request& http) {
  const auto credentials = credentials_.get();
  if (!credentials.ok()) return Error{Code::kDenied, credentials.error().text};
  const int64_t now_s = std::time(nullptr) + server_ahead_s_;
  ASSIGN(const auto sent, http_.send(sign_s3_request(http, *credentials, settings_.region, now_s)));
  auto response = read_s3_response(request, sent);
  if (!response.ok() &&
      (response.error().code == Code::kStale || response.error().code == Code::kDenied)) {
    if (sent.date_s) server_ahead_s_ = *sent.date_s - std::time(nullptr);
    credentials_.forget();
  }
  return response;
}

}  // namespace strandlog::store
