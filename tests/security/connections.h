// Blocking connections to the ports of a real broker, which send any request with any credential.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "wire/kafka/codec.h"
#include "wire/messages.h"
#include "wire/zmq_transport.h"

struct ssl_st;

namespace strandlog::matrix {

class ZmqConnection {
 public:
  /// Without keys it is plaintext. Returns when the link is up or refused.
  ZmqConnection(int port, const std::optional<security::KeyFile>& keys);

  bool is_up() const { return is_up_; }
  void send(Message message);
  /// The control frame and the blobs of the response.
  Message call(const wire::RequestBody& body, std::vector<Bytes> frames);
  /// The messages that arrive in that time.
  size_t count_responses(int64_t ms);

 private:
  wire::ZmqTransport transport_;
  LinkId link_;
  bool is_up_ = false;
};

class KafkaConnection {
 public:
  /// It does not verify the broker's certificate.
  KafkaConnection(int port, bool is_encrypted);
  ~KafkaConnection();
  KafkaConnection(const KafkaConnection&) = delete;
  KafkaConnection& operator=(const KafkaConnection&) = delete;

  /// With SASL PLAIN.
  bool log_in(const std::string& user, const std::string& password);
  /// The response without its size; nothing if the broker has closed the connection.
  std::optional<Bytes> exchange(const std::vector<Bytes>& request);
  template <class Request>
  std::optional<typename Request::Response> call(const Request& request) {
    const auto frame =
        exchange(kafka::encode_request(request, Request::kApi.max_version, 1, "matrix"));
    if (!frame) return std::nullopt;
    return kafka::decode_response<Request>(*frame, Request::kApi.max_version, 1).value();
  }

 private:
  bool read(MutableByteView into);

  int socket_;
  ssl_st* tls_ = nullptr;
};

}  // namespace strandlog::matrix
