// Kafka requests: whatever decodes also encodes, and means the same afterwards.
#include "tests/fuzz/entries.h"
#include "wire/kafka/codec.h"

namespace strandlog::fuzz {
namespace {

template <class Request>
Bytes encode_again(const Request& request, const kafka::RequestHeader& header) {
  std::vector<Bytes> pieces =
      kafka::encode_request(request, header.version, header.correlation_id, header.client_id);
  join_pieces(pieces, 1);
  return pieces.at(0).slice(sizeof(int32_t), pieces.at(0).size() - sizeof(int32_t));
}

}  // namespace

void feed_kafka_request(ByteView input) {
  const std::string text(text_of(input));
  (void)kafka::decode_consumer_protocol<kafka::ConsumerProtocolSubscription>(text).ok();
  (void)kafka::decode_consumer_protocol<kafka::ConsumerProtocolAssignment>(text).ok();
  const auto raw = kafka::decode_header(Bytes::copy(input));
  if (!raw.ok()) return;
  kafka::AllRequests::for_each([&]<class Request>(std::type_identity<Request>) {
    if (raw->header.key != Request::kApi.key) return;
    const auto request = kafka::decode_request<Request>(*raw);
    if (!request.ok()) return;
    const Bytes encoded = encode_again(*request, raw->header);
    CHECK(encoded.size() <= input.size());
    const auto again = kafka::decode_request<Request>(kafka::decode_header(encoded).value());
    CHECK(encode_again(again.value(), raw->header).text() == encoded.text());
  });
}

}  // namespace strandlog::fuzz
