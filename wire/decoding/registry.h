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

/// References are subjects of the same registry. A URL in a schema is never followed.
Result<RegisteredSchema> download_schema(const Download& download, int32_t id);

}  // namespace strandlog::decoding
