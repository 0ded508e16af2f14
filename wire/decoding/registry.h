// Downloads a schema and its references through Confluent's registry API.
#pragma once

#include <cstdint>
#include <functional>

#include "wire/decoding/schema.h"

namespace strandlog::decoding {

/// A schema in a JSON string can take twice its size.
constexpr size_t kMaxResponseBytes = 4u << 20;

/// A registry's own 404 has an error code such as 40403. Any other means that the URL is wrong.
constexpr std::string_view kMissingMark = "4040";

/// Returns the body at a path below the registry's URL. kNotFound or kDenied if only this path
/// fails.
using Download = std::function<Result<std::string>(const std::string& path)>;

struct RegisteredSchema {
  std::string type;               ///< AVRO, PROTOBUF or JSON
  std::vector<SchemaText> texts;  ///< as a Compiler takes them
};

/// How a record names its schema.
struct SchemaName {
  int32_t id = 0;
  std::string guid = {};  ///< instead of an ID
  /// TOPIC-key or TOPIC-value. IDs repeat in a registry's contexts, and it selects one of them.
  std::string subject = {};

  std::string text() const { return "schema " + (guid.empty() ? std::to_string(id) : guid); }
  auto operator<=>(const SchemaName&) const = default;  // NOLINT(modernize-use-nullptr)
};

/// References are subjects in the schema's own context. A URL in a schema is never followed.
Result<RegisteredSchema> download_schema(const Download& download, const SchemaName& name);

/// True if the registry says that only other topics use the schema. A topic whose name contains
/// such a topic's, like "orders.retry", may be a copy of it, and does not count as another one.
bool is_of_other_topics(const Download& download, const SchemaName& name);

}  // namespace strandlog::decoding
