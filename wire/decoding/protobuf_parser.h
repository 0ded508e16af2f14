// ProtobufParser: parses messages whose memory it has bounded first.
#pragma once

#include <google/protobuf/message.h>

#include "wire/decoding/protobuf_files.h"

namespace strandlog::decoding {

/// For one record: the messages inside an Any share its limits.
class ProtobufParser {
 public:
  explicit ProtobufParser(pb::MessageFactory& factory) : factory_(factory) {}

  /// kTooLarge if the messages would need more than about 64 MiB.
  Result<std::unique_ptr<pb::Message>> parse(const pb::Descriptor& type, std::string_view bytes);

 private:
  Result<void> measure(const pb::Descriptor* type, pb::io::CodedInputStream& in, size_t depth);
  Result<void> measure_delimited(const pb::FieldDescriptor* field, pb::io::CodedInputStream& in,
                                 size_t depth);
  Result<void> charge(size_t bytes);

  pb::MessageFactory& factory_;
  size_t memory_bytes_ = 0;
};

}  // namespace strandlog::decoding
