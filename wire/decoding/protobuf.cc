#include "wire/decoding/protobuf.h"

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>

#if GOOGLE_PROTOBUF_VERSION < 4022000
#include <google/protobuf/stubs/logging.h>
#else
#include <absl/log/globals.h>
#endif

#include "base/printable.h"
#include "wire/decoding/payload_reader.h"
#include "wire/decoding/protobuf_json.h"

namespace strandlog::decoding {
namespace {

/// libprotobuf logs bad input to stderr. Before version 22, it throws if one of its checks fails.
template <class Call>
auto guarded(const Call& call) -> decltype(call()) {
#if GOOGLE_PROTOBUF_VERSION < 4022000
  const pb::LogSilencer silence;
  try {
    return call();
  } catch (const pb::FatalException& failure) {
    return malformed(failure.what());
  }
#else
  absl::SetMinLogLevel(absl::LogSeverityAtLeast::kFatal);
  return call();
#endif
}

class ProtobufSchema : public Schema {
 public:
  Result<void> compile(const std::vector<SchemaText>& texts) {
    for (const SchemaText& text : texts) {
      ASSIGN(root_, files_.add(text));
    }
    // Confluent's serializers then count the messages of the first public import.
    while (root_->message_type_count() == 0 && root_->public_dependency_count() > 0)
      root_ = root_->public_dependency(0);
    is_descriptor_ = from_base64(texts.back().text).ok();
    return {};
  }

  Result<std::string> decode(std::string_view payload) const override {
    return guarded([&]() -> Result<std::string> {
      ProtobufParser parser(factory_);
      auto message = parse(payload, is_descriptor_, parser);
      if (!fits(message)) {
        if (auto other = parse(payload, !is_descriptor_, parser); fits(other))
          message = std::move(other);
      }
      if (!message.ok()) return message.error();
      return message_json(**message, parser);
    });
  }

  size_t memory_bytes() const override { return files_.memory_bytes(); }

 private:
  using Parsed = Result<std::unique_ptr<pb::Message>>;

  static bool fits(const Parsed& message) {
    return message.ok() && (*message)->GetReflection()->GetUnknownFields(**message).empty();
  }

  /// The indexes lead from the file through nested messages. None stands for the first message.
  /// Each map<> has a hidden nested message, which only some serializers count.
  Parsed parse(std::string_view payload, bool counts_maps, ProtobufParser& parser) const {
    if (root_->message_type_count() == 0) return malformed("the schema has no message");
    PayloadReader in(payload);
    ASSIGN(const size_t count, in.index(kMaxDepth, "the number of message indexes"));
    const pb::Descriptor* type = root_->message_type(0);
    for (size_t level = 0; level < count; ++level) {
      std::vector<const pb::Descriptor*> choices;
      for (int i = 0; i < (level == 0 ? root_->message_type_count() : type->nested_type_count());
           ++i) {
        const pb::Descriptor* choice = level == 0 ? root_->message_type(i) : type->nested_type(i);
        if (counts_maps || !choice->options().map_entry()) choices.push_back(choice);
      }
      ASSIGN(const size_t index, in.index(choices.size(), "the message index"));
      type = choices[index];
    }
    if (type->options().map_entry()) return malformed("its message index names a map");
    return parser.parse(*type, in.rest());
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
