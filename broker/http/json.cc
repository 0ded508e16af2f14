#include "broker/http/json.h"

#include <map>

namespace strandlog::http {

Response json_response(const Json& document, unsigned status) {
  return make_response(status, "application/json",
                       document.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n");
}

Response error_response(const Error& error) {
  static const std::map<Code, unsigned> kStatuses = {
      {Code::kInvalidArgument, 400}, {Code::kDenied, 403},     {Code::kNotFound, 404},
      {Code::kUnsupported, 405},     {Code::kOutOfRange, 416}, {Code::kInternal, 500},
      {Code::kConflict, 409}};
  const auto status = kStatuses.find(error.code);
  return error_response(error, status == kStatuses.end() ? 503 : status->second);
}

Response error_response(const Error& error, unsigned status) {
  return json_response({{"error", {{"code", code_name(error.code)}, {"message", error.text}}}},
                       status);
}

}  // namespace strandlog::http
