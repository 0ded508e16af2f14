// Record formats: how one line of input becomes a record, and one record a line of output.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "strandlog/consumer.h"
#include "strandlog/producer.h"
#include "tools/cli/frame/command.h"
#include "wire/decoding/shown_field.h"

namespace strandlog::tools {

/// `{"key","value","partition","headers":[{"key","value"}],"timestamp"}`, all optional; what
/// record_json() writes reads back. With "encoding":"base64" the value is base64, with
/// "key_encoding" the key. kInvalidArgument for anything else, a field of another name included.
/// Does not set the topic.
Result<client::Record> record_from_json(std::string_view line);

/// What --decode has made of the fields that have a schema ID.
struct DecodedFields {
  std::optional<decoding::Decoded> key = {}, value = {};
};

/// The JSON of a decoded field, base64 if decoding has failed, and otherwise its bytes.
std::string field_text(const std::optional<std::string>& bytes,
                       const std::optional<decoding::Decoded>& decoded);

/// One line without its end; see record_from_json().
std::string record_json(const client::ConsumedRecord& record, const DecodedFields& decoded = {});

/// Writes one record as -o asks for, its value alone on a line without it; `first` of this command.
void write_record(Invocation& invocation, const client::ConsumedRecord& record, bool first,
                  const DecodedFields& decoded = {});
/// Behind the last one.
void end_records(Invocation& invocation, bool any);

/// "\t", "\n", "\0" and "\\" as the bytes they mean.
std::string unescaped(std::string_view text);

}  // namespace strandlog::tools
