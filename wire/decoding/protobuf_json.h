// Writes a Protobuf message as JSON.
#pragma once

#include "wire/decoding/protobuf_parser.h"

namespace strandlog::decoding {

/// Follows Protobuf's JSON mapping, with the field names of the .proto file and with default
/// values. libprotobuf's own printer has no limit on its output, and fails on an Any of an unknown
/// type.
Result<std::string> message_json(const pb::Message& message, ProtobufParser& parser);

}  // namespace strandlog::decoding
