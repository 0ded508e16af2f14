// RecordView: filters, and patterns as kcat and rpk have them.
#include "tools/cli/records/record_view.h"

#include <algorithm>
#include <set>

#include "base/option_types.h"
#include "base/printable.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/time_text.h"
#include "tools/cli/records/decode_options.h"
#include "wire/decoding/json_text.h"

namespace strandlog::tools {
namespace {

constexpr std::string_view kLetters = "tpoTkvh%";

std::string headers_text(const std::vector<client::Header>& headers) {
  std::string out;
  for (const auto& header : headers) {
    out += (out.empty() ? "" : ",") + header.key + "=" + header.value.value_or("");
  }
  return out;
}

std::string field(char letter, const client::ConsumedRecord& record, const DecodedFields& decoded) {
  switch (letter) {
    case 't':
      return record.where.topic;
    case 'p':
      return std::to_string(record.where.partition);
    case 'o':
      return std::to_string(record.offset);
    case 'T':
      return rfc3339(record.timestamp_ms);
    case 'k':
      return field_text(record.key, decoded.key);
    case 'v':
      return field_text(record.value, decoded.value);
    case 'h':
      return headers_text(record.headers);
    default:
      return "%";
  }
}

/// The pattern, unless --format is missing or names an output format.
Result<std::optional<std::string>> take_format(Invocation& invocation) {
  static const std::map<std::string, OutputFormat> kOutputs = {{"json", OutputFormat::kJson},
                                                               {"jsonl", OutputFormat::kJsonl},
                                                               {"names", OutputFormat::kNames},
                                                               {"table", OutputFormat::kTable},
                                                               {"lines", OutputFormat::kTable}};
  if (!invocation.values.has("format")) return std::optional<std::string>();
  if (invocation.format_given)
    return Error{Code::kInvalidArgument, "-f cannot be used with -o: both set the output format"};
  const std::string& text = invocation.values.text("format");
  if (const auto output = kOutputs.find(lowercase(text)); output != kOutputs.end()) {
    invocation.format = output->second;
    invocation.format_given = true;
    return std::optional<std::string>();
  }
  const std::string pattern = lowercase(text) == "raw" ? "%v" : unescaped(text);
  TRY(check_pattern(pattern));
  if (pattern.size() > 1 &&
      lowercase(pattern).find_first_not_of("abcdefghijklmnopqrstuvwxyz-_") == std::string::npos)
    return Error{Code::kInvalidArgument,
                 "-f " + pattern +
                     " names no field such as %v, so each record would print only that word; the "
                     "formats are json, jsonl, names, lines and raw"};
  return std::optional(pattern);
}

std::string name_of_filters(const OptionValues& values) {
  std::set<std::string> parts;
  for (const std::string name : {"key", "header", "field"}) {
    for (const std::string& text : values.list(name)) parts.insert(name + base64(text));
  }
  for (const std::string name : {"value", "grep"}) {
    if (values.has(name)) parts.insert(name + base64(values.text(name)));
  }
  std::string joined;
  for (const std::string& part : parts) joined += part + " ";
  for (const std::string name : {"invert-match", "decode"}) {
    if (!parts.empty() && values.flag(name)) joined += name;
  }
  return joined;
}

}  // namespace

OptionTable view_options() {
  OptionTable table = {
      {.name = "key",
       .type = OptionType::kRepeated,
       .unit = "KEY",
       .help = "only records with this key, in any form that a command or the console shows it in; "
               "may be repeated for any of several keys"},
      {.name = "value",
       .unit = "TEXT",
       .help = "only records whose value contains this text, as in the console's search; blanks "
               "between JSON's tokens do not matter"},
      {.name = "header",
       .flag = 'H',
       .type = OptionType::kRepeated,
       .unit = "NAME[=VALUE]",
       .help = "only records with this header; may be repeated"},
      {.name = "grep",
       .unit = "RE",
       .help = "only records whose value matches this regular expression (RE2 syntax)"},
      {.name = "field",
       .type = OptionType::kRepeated,
       .unit = "PATH=VALUE",
       .help = "only records whose JSON or decoded value has exactly this in a field, such as "
               "customer.id=42; != excludes a value. May be repeated: each path must have one of "
               "its values"},
      {.name = "invert-match",
       .type = OptionType::kBool,
       .help = "only the records that the other filters would leave out"},
      {.name = "format",
       .flag = 'f',
       .unit = "PATTERN",
       .help = "print this for each record: %t topic, %p partition, %o offset, %T time, %k key, %v "
               "value, %h headers, %% a percent sign, \\n, \\t, \\0; no newline is added. Or the "
               "name of a format: json, jsonl, names, lines or raw"}};
  for (Option& option : decode_options()) table.push_back(std::move(option));
  return table;
}

Result<RecordView> RecordView::of(Invocation& invocation) {
  RecordView view;
  const OptionValues& values = invocation.values;
  ASSIGN(view.pattern_, take_format(invocation));
  ASSIGN(view.decoder_, decoder_of(values));
  view.uses_keys_ = values.has("key") || invocation.format_given ||
                    (values.has("format") && values.text("format").find("%k") != std::string::npos);
  for (const std::string& key : values.list("key")) view.keys_.emplace_back(key, true);
  for (const std::string& field : values.list("field")) TRY(view.fields_.add(field));
  view.filter_name_ = name_of_filters(values);
  view.is_inverted_ = values.flag("invert-match");
  if (view.is_inverted_ && view.filter_name_.empty())
    return Error{Code::kInvalidArgument,
                 "--invert-match requires a filter, such as --key or --grep"};
  if (values.has("value")) view.value_.emplace(values.text("value"), false);
  for (const std::string& header : values.list("header")) {
    const size_t equals = header.find('=');
    view.headers_.push_back({header.substr(0, equals), {}});
    if (equals != std::string::npos)
      view.headers_.back().value.emplace(header.substr(equals + 1), true);
  }
  if (values.has("grep")) {
    ASSIGN(view.expression_, Expression::compile(values.text("grep")));
  }
  return view;
}

std::vector<std::string> RecordView::index_keys() const {
  if (decoder_ || is_inverted_) return {};
  std::vector<std::string> all;
  for (const decoding::FieldMatcher& wanted : keys_) {
    const std::vector<std::string> keys = wanted.index_keys();
    if (keys.empty()) return {};
    all.insert(all.end(), keys.begin(), keys.end());
  }
  return all;
}

decoding::ShownField RecordView::shown(const client::ConsumedRecord& record, bool is_key) const {
  decoding::FieldSource source{record.where.topic, is_key};
  for (const client::Header& header : record.headers) {
    if (header.key == source.header_name() && header.value) source.schema_header = *header.value;
  }
  const std::optional<std::string>& bytes = is_key ? record.key : record.value;
  return bytes ? decoding::ShownField(*bytes, decoder_.get(), source) : decoding::ShownField("");
}

bool RecordView::has_headers(const client::ConsumedRecord& record) const {
  return std::ranges::all_of(headers_, [&](const HeaderFilter& wanted) {
    return std::ranges::any_of(record.headers, [&](const client::Header& header) {
      if (header.key != wanted.name || !wanted.value) return header.key == wanted.name;
      decoding::ShownField field(header.value ? *header.value : std::string_view());
      return wanted.value->matches(field);
    });
  });
}

bool RecordView::matches_value(decoding::ShownField& value) const {
  if (value_ && !value_->matches(value)) return false;
  if (!expression_) return true;
  const std::string text = value.printed();
  return expression_->is_in(text) || (text.find('\\') != std::string::npos &&
                                      expression_->is_in(decoding::without_escapes(text)));
}

Exit RecordView::exit_code(Exit read) const {
  if (decoder_ && values_ > 0 && !has_seen_schema_)
    print_warning("--decode decoded nothing: none of " + counted(values_, "value") +
                  " has a schema ID, in front of it or in a header");
  return read == Exit::kDone && undecoded_ > 0 ? Exit::kPartial : read;
}

const std::optional<decoding::Decoded>& RecordView::decoded_of(decoding::ShownField& field) {
  const std::optional<decoding::Decoded>& decoded = field.decoded();
  has_seen_schema_ |= decoded.has_value();
  if (decoded && !decoded->json.ok()) {
    const auto& [code, text] = decoded->json.error();
    if (code == Code::kUnreachable || code == Code::kIo ||
        (code == Code::kDenied && field.bytes().size() != sizeof(int64_t)))
      registry_failure_ = Error{code == Code::kDenied ? code : Code::kUnreachable, text};
  }
  return decoded;
}

Result<std::optional<DecodedFields>> RecordView::select_or_stop(
    const Invocation& invocation, const client::ConsumedRecord& record) {
  auto selected = select(invocation, record);
  if (registry_failure_) return *registry_failure_;
  return selected;
}

void RecordView::report(const Invocation& invocation, const client::ConsumedRecord& record,
                        const Error& error) {
  constexpr uint64_t kMaxNotes = 10;
  if (++undecoded_ > kMaxNotes) return;
  invocation.note(name_of(record.where) + " at " + std::to_string(record.offset) + ": " +
                  error.text + (undecoded_ == kMaxNotes ? "; further ones are not listed" : ""));
}

std::optional<DecodedFields> RecordView::select(const Invocation& invocation,
                                                const client::ConsumedRecord& record) {
  DecodedFields decoded;
  bool matches = has_headers(record) && (keys_.empty() || record.key);
  if (!matches && !is_inverted_) return std::nullopt;
  decoding::ShownField key = shown(record, true), value = shown(record, false);
  if (uses_keys_) decoded.key = decoded_of(key);
  const auto is_key = [&](const decoding::FieldMatcher& wanted) { return wanted.matches(key); };
  if (matches && !keys_.empty() && std::ranges::none_of(keys_, is_key)) {
    // Keys are reported only here, because a binary integer can look like a schema ID.
    if (const Error* error = key.decode_error()) report(invocation, record, *error);
    if (!is_inverted_ || key.decode_error() != nullptr) return std::nullopt;
    matches = false;
  }
  values_ += record.value ? 1 : 0;
  decoded.value = decoded_of(value);
  if (const Error* error = value.decode_error()) report(invocation, record, *error);
  // A negation must not select a value only because it could not be decoded.
  const bool is_negated = !fields_.is_empty() || (is_inverted_ && (value_ || expression_));
  if (matches && is_negated && value.decode_error() != nullptr) return std::nullopt;
  matches = matches && (record.value || !(value_ || expression_)) && matches_value(value);
  if (matches && !fields_.is_empty()) {
    const std::string* json = value.decoded_json();
    const std::optional<bool> has_fields = fields_.matches(json != nullptr ? *json : value.bytes());
    if (!has_fields) {
      report(invocation, record,
             {Code::kInvalidArgument, "--field cannot read the value, which is invalid JSON"});
      return std::nullopt;
    }
    matches = *has_fields;
  }
  if (matches == is_inverted_) return std::nullopt;
  return decoded;
}

void RecordView::write(Invocation& invocation, const client::ConsumedRecord& record,
                       const DecodedFields& decoded, bool first) const {
  if (!pattern_) return write_record(invocation, record, first, decoded);
  invocation.out->write(formatted(*pattern_, record, decoded));
}

Result<void> check_pattern(std::string_view pattern) {
  for (size_t i = pattern.find('%'); i != std::string_view::npos; i = pattern.find('%', i + 2)) {
    if (i + 1 < pattern.size() && kLetters.find(pattern[i + 1]) != std::string_view::npos) continue;
    return Error{Code::kInvalidArgument, "-f has \"" + printable(pattern.substr(i, 2)) +
                                             "\", expected %t, %p, %o, %T, %k, %v, %h or %%"};
  }
  return {};
}

std::string formatted(std::string_view pattern, const client::ConsumedRecord& record,
                      const DecodedFields& decoded) {
  std::string out;
  for (size_t i = 0; i < pattern.size(); ++i) {
    if (pattern[i] == '%' && i + 1 < pattern.size()) {
      out += field(pattern[++i], record, decoded);
    } else {
      out += pattern[i];
    }
  }
  return out;
}

}  // namespace strandlog::tools
