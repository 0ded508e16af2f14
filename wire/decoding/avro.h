// Decodes Avro's binary encoding.
#pragma once

#include "wire/decoding/schema.h"

namespace strandlog::decoding {

/// A union gives its plain value, bytes give base64, and logical types give their usual text.
Result<SchemaPtr> compile_avro(const std::vector<SchemaText>& texts);

}  // namespace strandlog::decoding
