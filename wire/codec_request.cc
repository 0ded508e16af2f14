// Client requests to frames and back.
#include "wire/codec_common.h"

namespace strandlog::wire {

// No entity has so many configs. Building and copying a larger map would delay other clients.
constexpr size_t kMaxConfigs = 1000;

static size_t configs_in(schema::Request::Body::Reader body) {
  if (body.isCreateTopic()) return body.getCreateTopic().getSettings().size();
  if (body.isAlterTopic()) return body.getAlterTopic().getSet().size();
  if (body.isAlterQueue()) return body.getAlterQueue().getConfigs().size();
  if (body.isDescribeSettings()) {
    const auto request = body.getDescribeSettings();
    size_t most = request.getSetDefaults().size();
    for (const auto item : request.getItems()) most = std::max<size_t>(most, item.getSet().size());
    return most;
  }
  return body.isChangeConfigs() ? body.getChangeConfigs().getSet().size() : 0;
}

void check_fields(FetchRequest& request) {
  if (request.rack.size() > kMaxRackBytes) request.rack.resize(kMaxRackBytes);
}

void put_manual(const QueueOffsetsRequest& request, schema::QueueOffsetsRequest::Builder builder) {
  builder.setFiltersState(request.state.has_value());
  if (request.state) builder.setState(to_raw<uint8_t>(*request.state));
}
void read_manual(schema::QueueOffsetsRequest::Reader reader, QueueOffsetsRequest& request,
                 Reading& reading) {
  if (reader.getFiltersState()) read_value(reader.getState(), request.state.emplace(), reading);
}

Bytes encode(const Request& request) {
  return encode_frame<schema::Request>(schema::RootKind::REQUEST, request);
}

uint64_t request_id_of(ByteView frame) {
  auto flat = open_frame(frame);
  if (!flat.ok()) return 0;
  try {
    FrameReader message(*flat);
    auto root = message.root<schema::Request>();
    return root.getKind() == schema::RootKind::REQUEST ? root.getId() : 0;
  } catch (const kj::Exception&) {
    return 0;
  }
}

Result<Request> decode_request(ByteView frame) {
  return decode_frame<schema::Request, Request>(
      frame, schema::RootKind::REQUEST, [](auto root, Request& request, Reading& reading) {
        if (configs_in(root.getBody()) > kMaxConfigs)
          return reading.fail(Code::kInvalidArgument, "a request can set at most 1000 configs");
        read_fields(root, request, reading);
      });
}

}  // namespace strandlog::wire
