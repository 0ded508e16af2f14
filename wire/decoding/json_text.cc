#include "wire/decoding/json_text.h"

#include <nlohmann/json.hpp>

#include "wire/decoding/json_writer.h"

namespace strandlog::decoding {
namespace {
using nlohmann::json;

/// Receives the parser's events, so that no tree is built.
class JsonCopier : public json::json_sax_t {
 public:
  explicit JsonCopier(JsonWriter& out) : out_(out) {}

  bool null() override { return copy(&JsonWriter::literal, "null"); }
  bool boolean(bool value) override { return copy(&JsonWriter::boolean, value); }
  bool number_integer(int64_t value) override { return copy(&JsonWriter::number<int64_t>, value); }
  bool number_unsigned(uint64_t value) override {
    return copy(&JsonWriter::number<uint64_t>, value);
  }
  bool number_float(double, const std::string& text) override {
    return copy(&JsonWriter::literal, text);
  }
  bool string(std::string& text) override { return copy(&JsonWriter::string, text); }
  bool key(std::string& text) override { return copy(&JsonWriter::key, text); }
  bool start_object(size_t) override { return copy(&JsonWriter::open, '{'); }
  bool end_object() override { return copy(&JsonWriter::close, '}'); }
  bool start_array(size_t) override { return copy(&JsonWriter::open, '['); }
  bool end_array() override { return copy(&JsonWriter::close, ']'); }
  bool binary(json::binary_t&) override { return false; }
  bool parse_error(size_t, const std::string&, const json::exception&) override { return false; }

 private:
  template <class Write, class Value>
  bool copy(Write write, const Value& value) {
    (out_.*write)(value);
    return out_.check().ok();
  }

  JsonWriter& out_;
};

class JsonSchema : public Schema {
 public:
  Result<std::string> decode(std::string_view payload) const override {
    JsonWriter out;
    JsonCopier copier(out);
    // The parser takes a zero byte for the end.
    const bool is_json =
        payload.find('\0') == std::string_view::npos && json::sax_parse(payload, &copier);
    if (!is_json && out.check().ok()) return malformed("it is not JSON");
    return std::move(out).finish();
  }
  size_t memory_bytes() const override { return sizeof(*this); }
};

}  // namespace

Result<SchemaPtr> compile_json_schema(const std::vector<SchemaText>& /*texts*/) {
  return SchemaPtr(std::make_shared<JsonSchema>());
}

std::string without_escapes(std::string_view text) {
  std::string plain;
  for (size_t first = text.find('\\'); first != std::string_view::npos; first = text.find('\\')) {
    plain += text.substr(0, first);
    // Adjacent escapes go together, because two of them can form one character.
    size_t end = first;
    while (end + 1 < text.size() && text[end] == '\\') end += text[end + 1] == 'u' ? 6 : 2;
    const std::string escapes(text.substr(first, std::max<size_t>(end - first, 1)));
    const json parsed = json::parse('"' + escapes + '"', nullptr, false);
    plain += parsed.is_string() ? parsed.get_ref<const std::string&>() : escapes;
    text.remove_prefix(first + escapes.size());
  }
  return plain.append(text);
}

}  // namespace strandlog::decoding
