// The .proto files that Confluent's serializers import without registering them.
#pragma once

#include <string>

namespace strandlog::decoding {

/// In proto3, without the syntax line. Empty for other names, also for those that libprotobuf has.
std::string common_proto_file(const std::string& name);

}  // namespace strandlog::decoding
