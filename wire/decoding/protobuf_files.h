// ProtobufFiles: builds the descriptors of .proto files from outside, within limits.
#pragma once

#include <google/protobuf/descriptor.h>

#include "wire/decoding/schema.h"

namespace strandlog::decoding {
namespace pb = google::protobuf;

class ProtobufFiles {
 public:
  /// Its imports must have been added before, or be built in. Others count as empty, because they
  /// often define only options.
  Result<const pb::FileDescriptor*> add(const SchemaText& file);
  size_t memory_bytes() const { return memory_bytes_; }

  /// A schema cannot replace such a file, so code may rely on the fields of its types.
  static bool is_built_in(const std::string& name);

 private:
  Result<void> simplify(pb::Message& element, size_t scope_bytes);

  pb::DescriptorPool pool_;
  size_t memory_bytes_ = 0;
  size_t messages_ = 0;
};

}  // namespace strandlog::decoding
