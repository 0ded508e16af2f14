// HttpClient: blocking HTTP requests through libcurl.
#pragma once

#include <atomic>
#include <map>
#include <mutex>

#include "base/bytes.h"
#include "base/result.h"
#include "store/archive/object_store.h"

namespace strandlog::store {

/// Percent-encodes all but letters, digits, "-._~" and `keep`.
std::string url_encode(std::string_view text, std::string_view keep = {});

/// For several threads. It reuses connections, and follows no redirect.
class HttpClient {
 public:
  using Headers = std::map<std::string, std::string>;
  struct Request {
    std::string method, url;
    Headers headers = {};
    std::vector<Bytes> body = {};
    long timeout_ms = 600'000;
    size_t max_response_bytes = kMaxObjectBytes;
  };
  struct Response {
    long status = 0;
    Bytes body = {};
    std::optional<int64_t> date_s = {};  ///< the server's time
  };

  enum class Trust : uint8_t { kAlsoSystemDirectory, kOnlyAuthorities };

  /// Without a file of `authorities`, it trusts the system's.
  explicit HttpClient(std::string authorities, Trust trust = Trust::kAlsoSystemDirectory)
      : authorities_(std::move(authorities)), trust_(trust) {}

  /// kUnreachable, also after 10 s without a connection, 30 s below 1 KiB/s, or at a request's
  /// limits. kUnsupported without libcurl.
  Result<Response> send(const Request& request);
  /// All requests end within about a second.
  void cancel() { is_cancelled_ = true; }
  bool is_cancelled() const { return is_cancelled_; }

 private:
  std::shared_ptr<void> take_handle();

  const std::string authorities_;
  const Trust trust_;
  std::atomic<bool> is_cancelled_ = false;
  std::mutex mutex_;
  std::vector<std::shared_ptr<void>> idle_;
};

}  // namespace strandlog::store
