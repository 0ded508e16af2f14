// CredentialSource: keeps the credentials for S3 current.
#pragma once

#include <chrono>

#include "store/bucket/http_client.h"
#include "store/bucket/s3_settings.h"

namespace strandlog::store {

/// For several threads.
class CredentialSource {
 public:
  CredentialSource(const S3Settings& settings, HttpClient& http)
      : settings_(settings), http_(http) {}

  /// May block. If a reload fails, the previous ones stay until the server refuses them.
  Result<S3Credentials> get();
  /// The server has refused them.
  void forget();

 private:
  Result<S3Credentials> load();
  /// `depth` counts the roles that lead to this profile.
  Result<S3Credentials> from_profile(AwsProfiles& profiles, const std::string& name, int depth);
  Result<S3Credentials> assume_role_with_token(const std::string& role, const std::string& file);
  /// Signed if there is a `caller`.
  Result<S3Credentials> ask_token_service(const std::string& action, const std::string& arguments,
                                          const S3Credentials* caller);
  Result<S3Credentials> ask_container();
  Result<S3Credentials> ask_instance(const std::string& url);
  Result<std::string> fetch(HttpClient::Request request, long timeout_ms);

  const S3Settings& settings_;
  HttpClient& http_;
  std::mutex mutex_;
  std::optional<Result<S3Credentials>> current_;
  std::chrono::steady_clock::time_point reload_at_;
};

}  // namespace strandlog::store
