// Records that are JSON already.
#pragma once

#include "wire/decoding/schema.h"

namespace strandlog::decoding {

/// Its payloads describe themselves, so they are not validated against the schema. Numbers and
/// repeated keys stay as they are.
Result<SchemaPtr> compile_json_schema(const std::vector<SchemaText>& texts);

/// Replaces JSON's escapes by their characters, for a search. The text need not be JSON.
std::string without_escapes(std::string_view text);

}  // namespace strandlog::decoding
