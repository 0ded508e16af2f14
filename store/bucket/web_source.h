// WebSource: downloads small documents from one configured URL, with its credentials.
#pragma once

#include <string>
#include <utility>

#include "store/bucket/http_client.h"

namespace strandlog::store {

/// For several threads. It follows no redirect, so no other server gets a request.
class WebSource {
 public:
  /// The files are read for each request, so their secrets can be rotated.
  struct Settings {
    std::string url = {};
    std::string authorities = {};     ///< empty: the system's
    std::string token_file = {};      ///< has a bearer token
    std::string user_info_file = {};  ///< has USER:PASSWORD

    /// For a URL to which paths are appended. It also reads the files.
    Result<void> check() const;
  };

  explicit WebSource(Settings settings) : settings_(std::move(settings)) {}

  /// `path` is empty, or begins with a slash. kNotFound for status 404 with `missing_mark` in its
  /// body, kDenied for 403, and kIo for others but 200. No error has a secret.
  Result<std::string> get(const std::string& path, long timeout_ms, size_t max_bytes,
                          std::string_view missing_mark = {});

 private:
  const Settings settings_;
  HttpClient client_{settings_.authorities, HttpClient::Trust::kOnlyAuthorities};
};

}  // namespace strandlog::store
