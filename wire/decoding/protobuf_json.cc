#include "wire/decoding/protobuf_json.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>

#include "wire/decoding/json_writer.h"
#include "wire/decoding/logical_types.h"

namespace strandlog::decoding {
namespace {
using Field = pb::FieldDescriptor;
using pb::util::TimeUtil;

/// A singular field of a message, or one element of a repeated one.
struct Value {
  const pb::Message& owner;
  const Field* field;
  int index = 0;

  static Value numbered(const pb::Message& message, int number) {
    return {message, message.GetDescriptor()->FindFieldByNumber(number)};
  }

  template <class T>
  T get(T (pb::Reflection::*singular)(const pb::Message&, const Field*) const) const {
    const pb::Reflection& reflection = *owner.GetReflection();
    return field->is_repeated() ? reflection.GetRepeatedFieldRef<T>(owner, field).Get(index)
                                : (reflection.*singular)(owner, field);
  }

  const pb::Message& message() const {
    const pb::Reflection& reflection = *owner.GetReflection();
    return field->is_repeated() ? reflection.GetRepeatedMessage(owner, field, index)
                                : reflection.GetMessage(owner, field);
  }

  /// Of an integer, a boolean or a string, which are the types of a map's keys.
  std::string text() const {
    const Field::CppType type = field->cpp_type();
    if (type == Field::CPPTYPE_INT32) return std::to_string(get(&pb::Reflection::GetInt32));
    if (type == Field::CPPTYPE_INT64) return std::to_string(get(&pb::Reflection::GetInt64));
    if (type == Field::CPPTYPE_UINT32) return std::to_string(get(&pb::Reflection::GetUInt32));
    if (type == Field::CPPTYPE_UINT64) return std::to_string(get(&pb::Reflection::GetUInt64));
    if (type == Field::CPPTYPE_BOOL) return get(&pb::Reflection::GetBool) ? "true" : "false";
    return get(&pb::Reflection::GetString);
  }
};

template <class Time>
LogicalText seconds_text(const pb::Message& message, int64_t min, int64_t max, int32_t min_nanos) {
  Time time;
  time.set_seconds(Value::numbered(message, 1).get(&pb::Reflection::GetInt64));
  time.set_nanos(Value::numbered(message, 2).get(&pb::Reflection::GetInt32));
  if (time.seconds() < min || time.seconds() > max || time.nanos() < min_nanos ||
      time.nanos() > 999'999'999)
    return std::nullopt;
  return TimeUtil::ToString(time);
}

/// The file of a built-in type that has a form of its own, or empty.
std::string_view special_file(const pb::Message& message) {
  const std::string_view name = message.GetDescriptor()->file()->name();
  for (const char* special :
       {"/timestamp.proto", "/duration.proto", "/wrappers.proto", "/struct.proto", "/any.proto",
        "/field_mask.proto", "confluent/type/decimal.proto"}) {
    if (name.ends_with(special) && ProtobufFiles::is_built_in(std::string(name))) return name;
  }
  return {};
}

/// The paths in lowerCamelCase, with commas between them.
std::string field_mask_text(const pb::Message& mask) {
  Value path = Value::numbered(mask, 1);
  std::string text;
  for (; path.index < mask.GetReflection()->FieldSize(mask, path.field); ++path.index) {
    if (path.index > 0) text += ',';
    for (const char letter : path.text()) {
      if (letter >= 'a' && letter <= 'z' && text.ends_with('_')) {
        text.back() = static_cast<char>(letter - 'a' + 'A');
      } else {
        text += letter;
      }
    }
  }
  return text;
}

LogicalText special_text(const pb::Message& message, std::string_view file) {
  if (file.ends_with("/timestamp.proto"))
    return seconds_text<pb::Timestamp>(message, TimeUtil::kTimestampMinSeconds,
                                       TimeUtil::kTimestampMaxSeconds, 0);
  if (file.ends_with("/duration.proto"))
    return seconds_text<pb::Duration>(message, TimeUtil::kDurationMinSeconds,
                                      TimeUtil::kDurationMaxSeconds, -999'999'999);
  if (file.ends_with("/field_mask.proto")) return field_mask_text(message);
  if (!file.ends_with("/decimal.proto")) return std::nullopt;
  return decimal_text(Value::numbered(message, 1).text(),
                      Value::numbered(message, 3).get(&pb::Reflection::GetInt32));
}

/// Those that are set, and those whose default is a value like any other.
std::vector<const Field*> shown_fields(const pb::Message& message) {
  std::vector<const Field*> fields;
  message.GetReflection()->ListFields(message, &fields);
  const auto is_always_shown = [](const Field* field) {
    return !field->has_presence() && !field->is_extension();
  };
  std::erase_if(fields, is_always_shown);
  const pb::Descriptor& type = *message.GetDescriptor();
  for (int i = 0; i < type.field_count(); ++i) {
    if (is_always_shown(type.field(i))) fields.push_back(type.field(i));
  }
  std::ranges::sort(fields, {}, &Field::number);
  return fields;
}

class MessagePrinter {
 public:
  MessagePrinter(ProtobufParser& parser, JsonWriter& out) : parser_(parser), out_(out) {}

  Result<void> print(const pb::Message& message) {
    TRY(out_.check());
    const std::string_view file = special_file(message);
    if (const LogicalText text = special_text(message, file)) {
      out_.string(*text);
    } else if (file.ends_with("/wrappers.proto") || file.ends_with("/struct.proto")) {
      const std::vector<const Field*> only = shown_fields(message);
      if (!only.empty()) return print_field(message, only.front());
      out_.literal("null");
    } else {
      out_.open('{');
      TRY(file.ends_with("/any.proto") ? print_any(message) : print_members(message));
      out_.close('}');
    }
    return {};
  }

 private:
  Result<void> print_members(const pb::Message& message) {
    // A field that is not shown takes time too.
    visited_fields_ += static_cast<size_t>(message.GetDescriptor()->field_count());
    if (visited_fields_ > 4 * kMaxItems) return too_many_items();
    for (const Field* field : shown_fields(message)) {
      out_.key(field->is_extension() ? '[' + std::string(field->full_name()) + ']'
                                     : std::string(field->name()));
      TRY(print_field(message, field));
    }
    std::string unknown;
    if (!message.GetReflection()->GetUnknownFields(message).SerializeToString(&unknown))
      return too_many_items();
    if (unknown.empty()) return {};
    out_.key("@unknown");
    out_.bytes(unknown);
    return {};
  }

  // The type's URL is only a name here. Nothing is downloaded from it.
  Result<void> print_any(const pb::Message& any) {
    const std::string url = Value::numbered(any, 1).text();
    if (url.empty() && Value::numbered(any, 2).text().empty()) return {};
    out_.key("@type");
    out_.string(url);
    const pb::Descriptor* type =
        any.GetDescriptor()->file()->pool()->FindMessageTypeByName(url.substr(url.rfind('/') + 1));
    if (type == nullptr) {
      out_.key("value");
      return print_value(Value::numbered(any, 2));
    }
    ASSIGN(const auto inner, parser_.parse(*type, Value::numbered(any, 2).text()));
    if (special_file(*inner).empty()) return print_members(*inner);
    out_.key("value");
    return print(*inner);
  }

  Result<void> print_field(const pb::Message& message, const Field* field) {
    if (!field->is_repeated()) return print_value({message, field});
    out_.open(field->is_map() ? '{' : '[');
    for (int i = 0; i < message.GetReflection()->FieldSize(message, field); ++i) {
      const Value element{message, field, i};
      if (field->is_map()) out_.key(Value::numbered(element.message(), 1).text());
      TRY(print_value(field->is_map() ? Value::numbered(element.message(), 2) : element));
    }
    out_.close(field->is_map() ? '}' : ']');
    return out_.check();
  }

  Result<void> print_value(const Value& value) {
    switch (value.field->cpp_type()) {
      case Field::CPPTYPE_MESSAGE:
        return print(value.message());
      case Field::CPPTYPE_ENUM:
        print_enum(*value.field->enum_type(), value.get(&pb::Reflection::GetEnumValue));
        break;
      case Field::CPPTYPE_FLOAT:
        out_.number(value.get(&pb::Reflection::GetFloat));
        break;
      case Field::CPPTYPE_DOUBLE:
        out_.number(value.get(&pb::Reflection::GetDouble));
        break;
      case Field::CPPTYPE_BOOL:
      case Field::CPPTYPE_INT32:
      case Field::CPPTYPE_UINT32:
        out_.literal(value.text());
        break;
      case Field::CPPTYPE_INT64:
      case Field::CPPTYPE_UINT64:
      case Field::CPPTYPE_STRING:
        if (value.field->type() == Field::TYPE_BYTES) {
          out_.bytes(value.text());
        } else {
          out_.string(value.text());
        }
    }
    return out_.check();
  }

  void print_enum(const pb::EnumDescriptor& type, int number) {
    if (type.full_name() == "google.protobuf.NullValue") return out_.literal("null");
    if (const auto* symbol = type.FindValueByNumber(number)) return out_.string(symbol->name());
    out_.number(number);
  }

  ProtobufParser& parser_;
  JsonWriter& out_;
  size_t visited_fields_ = 0;
};

}  // namespace

Result<std::string> message_json(const pb::Message& message, ProtobufParser& parser) {
  JsonWriter out;
  TRY(MessagePrinter(parser, out).print(message));
  return std::move(out).finish();
}

}  // namespace strandlog::decoding
