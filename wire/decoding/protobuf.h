// Decodes Protobuf through libprotobuf.
#pragma once

#include "wire/decoding/schema.h"

namespace strandlog::decoding {

/// A text is a .proto file, or its descriptor in base64. A payload begins with message indexes.
/// Only our own programs link this: an application that embeds a broker may have another version of
/// libprotobuf, and two cannot share a process.
Result<SchemaPtr> compile_protobuf(const std::vector<SchemaText>& texts);

}  // namespace strandlog::decoding
