// Record formats: how a record becomes a line of output.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/records/record_json.h"

namespace strandlog::tools {

/// The JSON of a decoded field, base64 if decoding has failed, and otherwise its bytes.
std::string field_text(const std::optional<std::string>& bytes,
                       const std::optional<decoding::Decoded>& decoded);

/// Writes one record as -o asks for, its value alone on a line without it; `first` of this command.
void write_record(Invocation& invocation, const client::ConsumedRecord& record, bool first,
                  const DecodedFields& decoded = {});
/// Behind the last one.
void end_records(Invocation& invocation, bool any);

/// "\t", "\n", "\0" and "\\" as the bytes they mean.
std::string unescaped(std::string_view text);

}  // namespace strandlog::tools
