// The JSON form of a record, in both directions.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "strandlog/consumer.h"
#include "strandlog/producer.h"
#include "wire/decoding/shown_field.h"

namespace strandlog::tools {

/// `{"key","value","partition","headers":[{"key","value"}],"timestamp"}`, all optional; what
/// append_record_json() writes reads back. With "encoding":"base64" the value is base64, with
/// "key_encoding" the key. kInvalidArgument for anything else, a field of another name included.
/// Does not set the topic.
Result<client::Record> record_from_json(std::string_view line);

/// What --decode has made of the fields that have a schema ID.
struct DecodedFields {
  std::optional<decoding::Decoded> key = {}, value = {};
};

/// One line without its end; see record_from_json().
void append_record_json(std::string& out, const client::ConsumedRecord& record,
                        const DecodedFields& decoded = {});

}  // namespace strandlog::tools
