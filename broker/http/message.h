// HTTP requests and responses, as the handlers see them.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "base/result.h"
#include "base/stream_server.h"
#include "wire/http/target.h"

namespace strandlog::http {

enum class Method { kGet, kPost, kDelete };  ///< HEAD counts as GET

struct Client {
  std::string address;  ///< IP
  bool is_encrypted = false;
  ClientCertificate certificate = {};
  std::string denial = {};  ///< why a private broker refuses its local user; empty: it does not
};

struct Request {
  Target target;
  std::string host;  ///< the Host header
  Method method = Method::kGet;
  std::string authorization = {};  ///< that header
  Client client = {};
  // The headers Content-Type, Origin and Sec-Fetch-Site.
  std::string content_type = {};
  std::string origin = {};
  std::string fetch_site = {};
  std::string body = {};  ///< only with POST
  std::chrono::steady_clock::time_point arrived = std::chrono::steady_clock::now();
};

struct Response {
  unsigned status = 200;
  const char* content_type = "";
  std::shared_ptr<const std::string> body;  ///< never null; cached responses share it
};

constexpr const char* kPlainText = "text/plain; charset=utf-8";

inline Response make_response(unsigned status, const char* content_type, std::string body) {
  return {status, content_type, std::make_shared<const std::string>(std::move(body))};
}

inline Error wrong_method() { return {Code::kUnsupported, "this path does not take this method"}; }

/// {"error":{"code","message"}}, with the status that belongs to the code.
Response error_response(const Error& error);
Response error_response(const Error& error, unsigned status);

}  // namespace strandlog::http
