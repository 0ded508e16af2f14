#include "wire/decoding/protobuf.h"

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/stubs/logging.h>

#include "base/printable.h"
#include "wire/decoding/payload_reader.h"
#include "wire/decoding/protobuf_json.h"

namespace strandlog::decoding {
namespace {

/// libprotobuf logs bad input to stderr, and throws if it breaks one of its own checks.
template <class Call>
auto guarded(const Call& call) -> decltype(call()) {
  const pb::LogSilencer silence;
  try {
    return call();
  } catch (const pb::FatalException& failure) {
    return malformed(failure.what());
  }
}

class ProtobufSchema : public Schema {
 public:
  Result<void> compile(const std::vector<SchemaText>& texts) {
    for (const SchemaText& text : texts) {
      ASSIGN(root_, files_.add(text));
    }
    is_descriptor_ = from_base64(texts.back().text).ok();
    return {};
  }

  Result<std::string> decode(std::string_view payload) const override {
    return guarded([&]() -> Result<std::string> {
      PayloadReader in(payload);
      ASSIGN(const pb::Descriptor* type, read_indexes(in));
      ProtobufParser parser(factory_);
      ASSIGN(const auto message, parser.parse(*type, in.rest()));
      return message_json(*message, parser);
    });
  }

  size_t memory_bytes() const override { return files_.memory_bytes(); }

 private:
  /// The indexes lead from the file through nested messages. None stands for the first message.
  Result<const pb::Descriptor*> read_indexes(PayloadReader& in) const {
    if (root_->message_type_count() == 0) return malformed("the schema has no message");
    ASSIGN(const size_t count, in.index(kMaxDepth, "the number of message indexes"));
    const pb::Descriptor* type = root_->message_type(0);
    for (size_t i = 0; i < count; ++i) {
      const int choices = i == 0 ? root_->message_type_count() : type->nested_type_count();
      ASSIGN(const size_t index, in.index(static_cast<size_t>(choices), "the message index"));
      type = i == 0 ? root_->message_type(static_cast<int>(index))
                    : nested(*type, static_cast<int>(index));
    }
    return type;
  }

  /// A descriptor has a hidden message for each map. Java's serializer registers text, and does not
  /// count those.
  const pb::Descriptor* nested(const pb::Descriptor& outer, int index) const {
    for (int i = 0, declared = 0; i < outer.nested_type_count() && !is_descriptor_; ++i) {
      if (!outer.nested_type(i)->options().map_entry() && declared++ == index)
        return outer.nested_type(i);
    }
    return outer.nested_type(index);
  }

  ProtobufFiles files_;
  const pb::FileDescriptor* root_ = nullptr;
  bool is_descriptor_ = false;
  mutable pb::DynamicMessageFactory factory_;  ///< it has its own lock
};

}  // namespace

Result<SchemaPtr> compile_protobuf(const std::vector<SchemaText>& texts) {
  auto schema = std::make_shared<ProtobufSchema>();
  TRY(guarded([&] { return schema->compile(texts); }));
  return SchemaPtr(std::move(schema));
}

}  // namespace strandlog::decoding
