// Record formats: how a record becomes a line of output.
#include "tools/cli/records/record_format.h"

#include <algorithm>
#include <charconv>

#include "tools/cli/frame/output.h"

namespace strandlog::tools {

std::string field_text(const std::optional<std::string>& bytes,
                       const std::optional<decoding::Decoded>& decoded) {
  return bytes ? decoding::ShownField::printed_field(*bytes, decoded) : "";
}

void write_record(Invocation& invocation, const client::ConsumedRecord& record, bool first,
                  const DecodedFields& decoded) {
  Out& out = *invocation.out;
  if (!invocation.format_given || invocation.format == OutputFormat::kTable) {
    if (decoded.value) {
      out.write(field_text(record.value, decoded.value), "\n");
    } else {
      out.write(record.value ? *record.value : std::string_view(), "\n");
    }
  } else if (invocation.format == OutputFormat::kNames) {
    out.write(record.where.topic + "/" + std::to_string(record.where.partition) + "/" +
              std::to_string(record.offset) + "\n");
  } else {
    thread_local std::string line;  // it keeps its memory
    const bool is_array = invocation.format == OutputFormat::kJson;
    line.clear();
    if (is_array) line += first ? "[" : ",\n";
    append_record_json(line, record, decoded);
    if (!is_array) line += '\n';
    out.write(line);
  }
}

void end_records(Invocation& invocation, bool any) {
  const bool is_array = invocation.format_given && invocation.format == OutputFormat::kJson;
  if (is_array) invocation.out->write(any ? "]\n" : "[]\n");
}

std::string unescaped(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const char next = i + 1 < text.size() ? text[i + 1] : '\0';
    uint8_t byte = 0;
    const std::string_view hex = text.substr(std::min(i + 2, text.size()), 2);
    if (text[i] == '\\' && next == 'x' && hex.size() == 2 &&
        std::from_chars(hex.data(), hex.data() + 2, byte, 16).ptr == hex.data() + 2) {
      out += static_cast<char>(byte);
      i += 3;
      continue;
    }
    const bool known = next == 'r' || next == 't' || next == 'n' || next == '0' || next == '\\';
    if (text[i] != '\\' || !known || i + 1 == text.size()) {
      out += text[i];
      continue;
    }
    out += next == 'r' ? '\r' : next == 't' ? '\t' : next == 'n' ? '\n' : next == '0' ? '\0' : '\\';
    ++i;
  }
  return out;
}

}  // namespace strandlog::tools
