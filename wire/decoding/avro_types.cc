#include "wire/decoding/avro_types.h"

#include <map>
#include <optional>
#include <tuple>

#include "wire/detail/json_members.h"

namespace strandlog::decoding {
namespace {
using nlohmann::json;
using wire::member_of;
using wire::text_in;
using Kind = AvroType::Kind;
using Logical = AvroType::Logical;

constexpr size_t kMaxNameBytes = 1024;

std::optional<Kind> kind_named(std::string_view name) {
  static const std::map<std::string_view, Kind> kKinds = {
      {"null", Kind::kNull},   {"boolean", Kind::kBoolean}, {"int", Kind::kInt},
      {"long", Kind::kLong},   {"float", Kind::kFloat},     {"double", Kind::kDouble},
      {"bytes", Kind::kBytes}, {"string", Kind::kString},   {"fixed", Kind::kFixed},
      {"enum", Kind::kEnum},   {"record", Kind::kRecord},   {"error", Kind::kRecord},
      {"array", Kind::kArray}, {"map", Kind::kMap}};
  const auto found = kKinds.find(name);
  return found == kKinds.end() ? std::nullopt : std::optional(found->second);
}

bool is_named(Kind kind) {
  return kind == Kind::kFixed || kind == Kind::kEnum || kind == Kind::kRecord;
}
bool is_primitive(Kind kind) {
  return !is_named(kind) && kind != Kind::kArray && kind != Kind::kMap && kind != Kind::kUnion;
}

void read_logical_type(const json& schema, AvroType& type) {
  constexpr int64_t kMillis = 1000, kMicros = 1'000'000, kNanos = 1'000'000'000;
  static const std::map<std::pair<std::string, Kind>, std::pair<Logical, int64_t>> kTypes = {
      {{"decimal", Kind::kBytes}, {Logical::kDecimal, 0}},
      {{"decimal", Kind::kFixed}, {Logical::kDecimal, 0}},
      {{"big-decimal", Kind::kBytes}, {Logical::kBigDecimal, 0}},
      {{"uuid", Kind::kFixed}, {Logical::kUuid, 0}},
      {{"duration", Kind::kFixed}, {Logical::kDuration, 0}},
      {{"date", Kind::kInt}, {Logical::kDate, 0}},
      {{"time-millis", Kind::kInt}, {Logical::kTime, kMillis}},
      {{"time-micros", Kind::kLong}, {Logical::kTime, kMicros}},
      {{"timestamp-millis", Kind::kLong}, {Logical::kTimestamp, kMillis}},
      {{"timestamp-micros", Kind::kLong}, {Logical::kTimestamp, kMicros}},
      {{"timestamp-nanos", Kind::kLong}, {Logical::kTimestamp, kNanos}},
      {{"local-timestamp-millis", Kind::kLong}, {Logical::kLocalTimestamp, kMillis}},
      {{"local-timestamp-micros", Kind::kLong}, {Logical::kLocalTimestamp, kMicros}},
      {{"local-timestamp-nanos", Kind::kLong}, {Logical::kLocalTimestamp, kNanos}}};
  const auto found = kTypes.find({text_in(schema, "logicalType"), type.kind});
  const json& scale = member_of(schema, "scale");
  if (found == kTypes.end() || !(scale.is_null() || scale.is_number_integer())) return;
  std::tie(type.logical, type.per_second) = found->second;
  if (!scale.is_null()) type.scale = scale.get<int64_t>();
}

/// A full name always has a dot, which is its first character in the null namespace.
std::string full_name(const std::string& name, const std::string& space) {
  return name.find('.') == std::string::npos ? space + '.' + name : name;
}

/// It checks only what decoding needs: the registry has validated the schema.
class AvroParser {
 public:
  explicit AvroParser(AvroTypes& types) : types_(types) {}

  Result<size_t> parse(const json& schema, const std::string& space, size_t depth) {
    if (depth > 2 * kMaxDepth) return too_deep();  // each level may be in a union
    if (types_.memory_bytes > kMaxSchemaMemory) return schema_too_large();
    const json& name = schema.is_object() ? member_of(schema, "type") : schema;
    if (schema.is_object() && name.is_structured()) return parse(name, space, depth + 1);
    if (!name.is_array() && !name.is_string()) return malformed("a type is missing");
    const std::optional<Kind> kind =
        name.is_array() ? Kind::kUnion : kind_named(name.get<std::string>());
    if (!kind || (schema.is_string() && !is_primitive(*kind)))
      return find(name.get<std::string>(), space);
    const size_t index = types_.all.size();
    AvroType& type = types_.all.emplace_back();
    types_.memory_bytes += sizeof(AvroType);
    type.kind = *kind;
    read_logical_type(schema, type);
    std::string inner_space = space;
    if (is_named(*kind)) {
      ASSIGN(inner_space, define(schema, space, index));
    }
    ASSIGN(const auto children, read_members(schema, type));
    for (const json* child : children) {
      ASSIGN(const size_t parsed, parse(*child, inner_space, depth + 1));
      if (kind == Kind::kUnion && types_.all[parsed].kind == Kind::kUnion)
        return malformed("a union contains a union");
      type.children.push_back(parsed);
    }
    types_.memory_bytes += type.names.capacity() * sizeof(std::string);
    return index;
  }

 private:
  Result<size_t> find(const std::string& name, const std::string& space) const {
    for (const std::string& full : {full_name(name, space), full_name(name, "")}) {
      if (const auto found = named_.find(full); found != named_.end()) return found->second;
    }
    return malformed("the type " + name + " is not defined");
  }

  /// Returns the type's namespace. Two references may both define a name.
  Result<std::string> define(const json& schema, const std::string& space, size_t index) {
    const bool has_space = member_of(schema, "namespace").is_string();
    const std::string name =
        full_name(text_in(schema, "name"), has_space ? text_in(schema, "namespace") : space);
    if (name.size() > kMaxNameBytes) return malformed("a name has more than 1,024 bytes");
    named_[name] = index;
    types_.memory_bytes += name.size();
    return name.substr(0, name.rfind('.'));
  }

  /// Returns the schemas of the children.
  static Result<std::vector<const json*>> read_members(const json& schema, AvroType& type) {
    std::vector<const json*> children;
    if (type.kind == Kind::kUnion) {
      for (const json& branch : schema) children.push_back(&branch);
    } else if (type.kind == Kind::kArray || type.kind == Kind::kMap) {
      children.push_back(&member_of(schema, type.kind == Kind::kMap ? "values" : "items"));
    } else if (type.kind == Kind::kFixed) {
      if (!member_of(schema, "size").is_number_unsigned()) return malformed("a fixed has no size");
      type.size = member_of(schema, "size").get<uint64_t>();
    } else if (type.kind == Kind::kEnum) {
      for (const json& symbol : member_of(schema, "symbols")) {
        if (!symbol.is_string()) return malformed("a symbol is not a string");
        type.names.push_back(symbol.get<std::string>());
      }
    } else if (type.kind == Kind::kRecord) {
      for (const json& field : member_of(schema, "fields")) {
        type.names.push_back(text_in(field, "name"));
        children.push_back(&member_of(field, "type"));
      }
    }
    return children;
  }

  AvroTypes& types_;
  std::map<std::string, size_t> named_;
};

}  // namespace

Result<AvroTypes> AvroTypes::parse(const std::vector<SchemaText>& texts) {
  AvroTypes types;
  AvroParser parser(types);
  for (const SchemaText& one : texts) {
    // Java's parser allows comments.
    const json schema = json::parse(one.text, nullptr, false, true);
    if (schema.is_discarded()) return malformed("it is not JSON");
    types.memory_bytes += one.text.size();
    ASSIGN(types.root, parser.parse(schema, "", 0));
  }
  return types;
}

}  // namespace strandlog::decoding
