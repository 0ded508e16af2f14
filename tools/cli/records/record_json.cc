#include "tools/cli/records/record_json.h"

#include <simdjson.h>

#include <algorithm>
#include <array>

#include "base/option_print.h"
#include "base/option_types.h"
#include "base/printable.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

using JsonValue = simdjson::dom::element;
using JsonMember = std::optional<JsonValue>;

constexpr int32_t kMaxPartition = 1000000;

// A header has the first four. The last three are what consume prints, and are not read.
constexpr std::array<std::string_view, 10> kRecordMembers = {
    "key",       "key_encoding", "value", "encoding", "headers",
    "timestamp", "partition",    "topic", "offset",   "append_time"};
enum MemberNumber : uint8_t {
  kKey,
  kKeyEncoding,
  kValue,
  kEncoding,
  kHeaders,
  kTimestamp,
  kPartition
};
using JsonMembers = std::array<JsonMember, kRecordMembers.size()>;

Error bad(const std::string& text) { return Error{Code::kInvalidArgument, "jsonl: " + text}; }

Error bad_member(MemberNumber number, const std::string& text) {
  return bad("\"" + std::string(kRecordMembers.at(number)) + "\"" + text);
}

/// A misspelt member is an error, because it would give a record without it.
Result<void> find_members(simdjson::dom::object object, std::span<const std::string_view> known,
                          JsonMembers& members) {
  for (const auto [name, value] : object) {
    const auto found = std::ranges::find(known, name);
    if (found == known.end())
      return bad("unknown field \"" + printable(name) + "\"" +
                 did_you_mean(std::string(name), {known.begin(), known.end()}));
    members.at(static_cast<size_t>(found - known.begin())) = value;
  }
  return {};
}

/// The member after `number` has its encoding.
Result<void> read_bytes(const JsonMembers& members, MemberNumber number,
                        std::optional<std::string>& bytes) {
  const auto next = static_cast<MemberNumber>(number + 1);
  const JsonMember &member = members.at(number), &encoding = members.at(next);
  if (!member || member->is_null()) return {};
  std::string_view text, encoding_name;
  if (member->get(text) != simdjson::SUCCESS) return bad_member(number, " is not a string");
  if (!encoding) {
    bytes.emplace(text);
    return {};
  }
  if (encoding->get(encoding_name) != simdjson::SUCCESS || encoding_name != "base64")
    return bad_member(next, " is not \"base64\"");
  ASSIGN(bytes, from_base64(text));
  return {};
}

Result<void> read_headers(JsonValue value, std::vector<client::Header>& headers) {
  simdjson::dom::array list;
  if (value.get(list) != simdjson::SUCCESS) return bad_member(kHeaders, " is not an array");
  for (const JsonValue header : list) {
    simdjson::dom::object object;
    JsonMembers members;
    std::optional<std::string> key;
    if (header.get(object) == simdjson::SUCCESS && object["key"].is_string()) {
      TRY(find_members(object, std::span(kRecordMembers).first(kHeaders), members));
      TRY(read_bytes(members, kKey, key));
    }
    if (!key) return bad(R"(a header is not {"key","value"})");
    headers.push_back({std::move(*key), {}});
    TRY(read_bytes(members, kValue, headers.back().value));
  }
  return {};
}

Result<int64_t> read_timestamp(JsonValue value) {
  int64_t number = INT64_MAX;  // stays for a number above that
  std::string_view text;
  const bool is_number = value.get(number) == simdjson::SUCCESS || value.is_uint64();
  if (!is_number && value.get(text) != simdjson::SUCCESS)
    return bad_member(kTimestamp, " is neither milliseconds nor RFC 3339");
  auto time = is_number ? check_timestamp_ms(number) : parse_rfc3339(text);
  if (!time.ok()) return bad_member(kTimestamp, ": " + time.error().text);
  return time;
}

/// `prefix` begins the names of the members that describe the field.
void append_member(std::string& out, std::string_view prefix, std::string_view name,
                   std::string_view json) {
  out.append(",\"").append(prefix).append(name).append("\":").append(json);
}

void append_bytes(std::string& out, std::string_view prefix,
                  const std::optional<std::string_view>& bytes) {
  if (!bytes) {
    out += "null";
  } else if (simdjson::validate_utf8(*bytes)) {
    append_json_quoted(out, *bytes);
  } else {
    out.append("\"").append(base64(*bytes)).append("\"");
    append_member(out, prefix, "encoding", "\"base64\"");
  }
}

void append_decoded(std::string& out, std::string_view prefix,
                    const std::optional<std::string>& bytes,
                    const std::optional<decoding::Decoded>& decoded) {
  if (!decoded || !bytes) return append_bytes(out, prefix, bytes);
  const Result<std::string>& json = decoded->json;
  out += json.ok() ? *json : json_quoted(base64(*bytes));
  append_member(out, prefix, "encoding",
                json_quoted(json.ok() ? lowercase(decoded->schema_type) : "base64"));
  if (decoded->schema.guid.empty()) {
    append_member(out, prefix, "schema_id", std::to_string(decoded->schema.id));
  } else {
    append_member(out, prefix, "schema_guid", json_quoted(decoded->schema.guid));
  }
  if (!json.ok()) append_member(out, prefix, "decode_error", json_quoted(json.error().text));
}

void append_time(std::string& out, std::optional<int64_t> ms) {
  if (!ms) {
    out += "null";
    return;
  }
  out += '"';
  append_rfc3339(out, *ms);
  out += '"';
}

}  // namespace

Result<client::Record> record_from_json(std::string_view line) {
  thread_local simdjson::dom::parser parser;  // it keeps its buffers
  simdjson::dom::object object;
  if (parser.parse(line.data(), line.size()).get(object) != simdjson::SUCCESS)
    return bad("not a JSON object: \"" + printable(line.substr(0, 60)) + "\"");
  JsonMembers members;
  TRY(find_members(object, kRecordMembers, members));
  client::Record record;
  TRY(read_bytes(members, kKey, record.key));
  TRY(read_bytes(members, kValue, record.value));
  if (const JsonMember& partition = members[kPartition]) {
    int64_t number = 0;
    if (partition->get(number) != simdjson::SUCCESS || number < 0 || number > kMaxPartition)
      return bad_member(kPartition, " is not a number from 0 to " + std::to_string(kMaxPartition));
    record.partition = static_cast<int32_t>(number);
  }
  if (const JsonMember& headers = members[kHeaders]) TRY(read_headers(*headers, record.headers));
  if (const JsonMember& time = members[kTimestamp]; time && !time->is_null()) {
    ASSIGN(record.timestamp_ms, read_timestamp(*time));
  }
  return record;
}

void append_record_json(std::string& out, const client::ConsumedRecord& record,
                        const DecodedFields& decoded) {
  out += "{\"topic\":";
  append_json_quoted(out, record.where.topic);
  out.append(",\"partition\":").append(std::to_string(record.where.partition));
  out.append(",\"offset\":").append(std::to_string(record.offset));
  append_time(out.append(",\"timestamp\":"), record.timestamp_ms);
  append_time(out.append(",\"append_time\":"), record.append_time_ms);
  append_decoded(out.append(",\"key\":"), "key_", record.key, decoded.key);
  append_decoded(out.append(",\"value\":"), "", record.value, decoded.value);
  out += ",\"headers\":[";
  for (const client::Header& header : record.headers) {
    if (out.back() == '}') out += ',';
    append_bytes(out.append("{\"key\":"), "key_", header.key);
    append_bytes(out.append(",\"value\":"), "", header.value);
    out += '}';
  }
  out += "]}";
}

}  // namespace strandlog::tools
