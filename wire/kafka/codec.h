// Kafka requests and responses with their headers. Encoders write the 4-byte size that frames a
// message; decoders take the bytes after it.
#pragma once

#include "wire/kafka/messages.h"
#include "wire/kafka/reader.h"
#include "wire/kafka/writer.h"

namespace strandlog::kafka {

struct RequestHeader {
  int16_t key = 0;
  int16_t version = 0;
  int32_t correlation_id = 0;
  std::string client_id;
};

struct RawRequest {
  RequestHeader header;
  Bytes rest;  ///< the header's tagged fields, and the body
};

/// Reads the fields that all header versions share.
inline Result<RawRequest> decode_header(const Bytes& frame) {
  Reader reader(frame, 0, false, 0);
  RequestHeader header;
  reader.field(header.key);
  reader.field(header.version);
  reader.field(header.correlation_id);
  reader.field(header.client_id);
  if (reader.error()) return *reader.error();
  return RawRequest{std::move(header), reader.rest()};
}

/// Ignores bytes after the last field, as Kafka does.
template <class Message>
Result<Message> decode_with(Reader& reader) {
  Message message;
  read(reader, message);
  if (reader.error()) return *reader.error();
  return message;
}

/// `elements` gets the number of all array elements. `max_string_bytes` limits all strings
/// together.
template <class Request>
Result<Request> decode_request(const RawRequest& raw, size_t* elements = nullptr,
                               size_t max_string_bytes = SIZE_MAX) {
  constexpr Api api = Request::kApi;
  const int16_t version = raw.header.version;
  if (!api.serves(version)) {
    return Error{Code::kUnsupported, std::string(api.name) + " version " + std::to_string(version) +
                                         " is not supported"};
  }
  Reader reader(raw.rest, version, api.is_flexible(version), api.max_elements, max_string_bytes);
  reader.tagged_fields();
  auto request = decode_with<Request>(reader);
  if (elements != nullptr) *elements = api.max_elements - reader.elements_left();
  return request;
}

template <class Request>
std::vector<Bytes> encode_request(const Request& request, int16_t version, int32_t correlation_id,
                                  const std::string& client_id) {
  Writer writer(version, false);
  writer.field(Request::kApi.key);
  writer.field(version);
  writer.field(correlation_id);
  writer.field(client_id);
  writer.set_flexible(Request::kApi.is_flexible(version));
  writer.tagged_fields();
  write(writer, request);
  return std::move(writer).finish();
}

/// A client must read an ApiVersions response before it knows the broker's versions.
template <class Request>
constexpr bool kResponseHeaderMayHaveTags = Request::kApi.key != ApiVersionsRequest::kApi.key;

template <class Request>
std::vector<Bytes> encode_response(const typename Request::Response& response, int16_t version,
                                   int32_t correlation_id) {
  Writer writer(version, Request::kApi.is_flexible(version));
  writer.field(correlation_id);
  if (kResponseHeaderMayHaveTags<Request>) writer.tagged_fields();
  write(writer, response);
  return std::move(writer).finish();
}

/// kWrongIdentity if the correlation ID is another one.
template <class Request>
Result<typename Request::Response> decode_response(const Bytes& frame, int16_t version,
                                                   int32_t correlation_id) {
  constexpr uint32_t kMaxElements = 1'000'000;
  Reader reader(frame, version, Request::kApi.is_flexible(version), kMaxElements);
  int32_t received_id = 0;
  reader.field(received_id);
  if (received_id != correlation_id)
    return Error{Code::kWrongIdentity, "the response is out of order"};
  if (kResponseHeaderMayHaveTags<Request>) reader.tagged_fields();
  return decode_with<typename Request::Response>(reader);
}

/// Decodes a consumer's subscription or assignment in a classic group. Each begins with a version,
/// and later versions only append fields.
template <class Message>
Result<Message> decode_consumer_protocol(const std::string& bytes) {
  constexpr uint32_t kMaxElements = 100'000;
  Reader reader(Bytes({}, view_of(bytes)), 0, false, kMaxElements);
  int16_t version = 0;
  reader.field(version);
  return decode_with<Message>(reader);
}

/// In version 0, without user data.
template <class Message>
std::string encode_consumer_protocol(const Message& message) {
  Writer writer(0, false);
  writer.field(int16_t{0});
  write(writer, message);
  writer.bytes("");
  return std::string(std::move(writer).finish().at(0).text().substr(sizeof(int32_t)));
}

}  // namespace strandlog::kafka
