#include "wire/decoding/protobuf_parser.h"

#include <google/protobuf/io/coded_stream.h>

#include "base/bytes.h"

namespace strandlog::decoding {
namespace {
constexpr size_t kMaxMessageMemory = 64u << 20;
constexpr size_t kBytesPerValue = 64;
constexpr size_t kBytesPerDeclaredField = 24;  // a message has room for all, even if it is empty
constexpr size_t kBytesPerMap = 128;
constexpr size_t kBytesPerPackedByte = 8;

enum WireType : uint32_t { kVarint, kFixed64, kDelimited, kStartGroup, kEndGroup, kFixed32 };

Error invalid_wire_format() { return malformed("it is not a valid message of this type"); }

const pb::FieldDescriptor* field_numbered(const pb::Descriptor* type, uint32_t number) {
  if (type == nullptr) return nullptr;
  const pb::FieldDescriptor* field = type->FindFieldByNumber(static_cast<int>(number));
  return field ? field
               : type->file()->pool()->FindExtensionByNumber(type, static_cast<int>(number));
}

}  // namespace

Result<void> ProtobufParser::charge(size_t bytes) {
  memory_bytes_ += bytes;
  if (memory_bytes_ <= kMaxMessageMemory) return {};
  return Error{Code::kTooLarge, "it needs more than 64 MiB of memory"};
}

// `type` is null for an unknown group.
Result<void> ProtobufParser::measure(const pb::Descriptor* type, pb::io::CodedInputStream& in,
                                     size_t depth) {
  if (depth >= kMaxDepth) return too_deep();
  for (int i = 0; type != nullptr && i < type->field_count(); ++i)
    TRY(charge(type->field(i)->is_map() ? kBytesPerMap : kBytesPerDeclaredField));
  for (uint32_t tag = in.ReadTag(); tag != 0 && tag % 8 != kEndGroup; tag = in.ReadTag()) {
    TRY(charge(kBytesPerValue));
    const pb::FieldDescriptor* field = field_numbered(type, tag / 8);
    uint64_t number = 0;
    if (tag % 8 == kDelimited) {
      TRY(measure_delimited(field, in, depth));
    } else if (tag % 8 == kStartGroup) {
      TRY(measure(field ? field->message_type() : nullptr, in, depth + 1));
    } else if (!(tag % 8 == kVarint ? in.ReadVarint64(&number)
                                    : in.Skip(tag % 8 == kFixed64 ? 8 : 4))) {
      return invalid_wire_format();
    }
  }
  return {};
}

Result<void> ProtobufParser::measure_delimited(const pb::FieldDescriptor* field,
                                               pb::io::CodedInputStream& in, size_t depth) {
  int size = 0;
  if (!in.ReadVarintSizeAsInt(&size) || size > in.BytesUntilLimit()) return invalid_wire_format();
  if (field == nullptr || field->type() != pb::FieldDescriptor::TYPE_MESSAGE) {
    if (!in.Skip(size)) return invalid_wire_format();
    return charge(static_cast<size_t>(size) *
                  (field && field->is_packable() ? kBytesPerPackedByte : 1));
  }
  const auto outer = in.PushLimit(size);
  TRY(measure(field->message_type(), in, depth + 1));
  return in.CheckEntireMessageConsumedAndPopLimit(outer) ? Result<void>() : invalid_wire_format();
}

Result<std::unique_ptr<pb::Message>> ProtobufParser::parse(const pb::Descriptor& type,
                                                           std::string_view bytes) {
  const int size = static_cast<int>(bytes.size());
  pb::io::CodedInputStream in(view_of(bytes).data(), size);
  TRY(measure(&type, in, 0));
  std::unique_ptr<pb::Message> message(factory_.GetPrototype(&type)->New());
  if (!in.ConsumedEntireMessage() || !message->ParsePartialFromArray(bytes.data(), size))
    return invalid_wire_format();
  return message;
}

}  // namespace strandlog::decoding
