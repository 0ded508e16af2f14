// Builds and signs S3's requests, and reads its responses. Pure.
#pragma once

#include "store/archive/object_store.h"
#include "store/bucket/http_client.h"
#include "store/bucket/s3_settings.h"

namespace strandlog::store {

/// Its path and query are in the canonical form that sign_s3_request() requires.
HttpClient::Request build_s3_request(const ObjectRequest& request, const S3Settings& settings);
/// Signature Version 4, over all headers.
HttpClient::Request sign_s3_request(HttpClient::Request request, const S3Credentials& credentials,
                                    const std::string& region, int64_t now_s,
                                    const char* service = "s3");
/// kBusy if the request should be repeated, and kStale if it needs the server's time or new
/// credentials for that.
Result<ObjectResponse> read_s3_response(const ObjectRequest& request,
                                        const HttpClient::Response& response);

}  // namespace strandlog::store
