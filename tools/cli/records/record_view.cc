// RecordView: filters, and patterns as kcat and rpk have them.
#include "tools/cli/records/record_view.h"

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

}  // namespace

OptionTable view_options() {
  OptionTable table = {
      {.name = "key", .unit = "KEY", .help = "only records with this key"},
      {.name = "grep",
       .unit = "RE",
       .help = "only records whose value matches this regular expression (grep -E syntax)"},
      {.name = "format",
       .flag = 'f',
       .unit = "PATTERN",
       .help = "print this for each record: %t topic, %p partition, %o offset, %T time, %k key, %v "
               "value, %h headers, %% a percent sign, \\n, \\t, \\0; no newline is added"}};
  for (Option& option : decode_options()) table.push_back(std::move(option));
  return table;
}

Result<RecordView> RecordView::of(const Invocation& invocation) {
  RecordView view;
  const OptionValues& values = invocation.values;
  ASSIGN(view.decoder_, decoder_of(values));
  view.uses_keys_ = values.has("key") || invocation.format_given ||
                    (values.has("format") && values.text("format").find("%k") != std::string::npos);
  if (values.has("key")) view.key_ = values.text("key");
  if (values.has("grep")) {
    ASSIGN(view.expression_, Expression::compile(values.text("grep")));
  }
  if (!values.has("format")) return view;
  if (invocation.format_given)
    return Error{Code::kInvalidArgument, "-f cannot be used with -o: both set the output format"};
  view.pattern_ = unescaped(values.text("format"));
  TRY(check_pattern(*view.pattern_));
  return view;
}

std::optional<decoding::Decoded> RecordView::decode(const std::optional<std::string>& field) {
  if (!decoder_ || !field) return std::nullopt;
  auto decoded = decoder_->decode(*field);
  if (decoded && !decoded->json.ok()) {
    const auto& [code, text] = decoded->json.error();
    if (code == Code::kUnreachable || code == Code::kIo ||
        (code == Code::kDenied && field->size() != sizeof(int64_t)))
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

std::optional<DecodedFields> RecordView::select(const Invocation& invocation,
                                                const client::ConsumedRecord& record) {
  constexpr uint64_t kMaxNotes = 10;
  DecodedFields decoded;
  const auto report = [&](const Error& error) {
    if (++undecoded_ > kMaxNotes) return;
    invocation.note(name_of(record.where) + " at " + std::to_string(record.offset) + ": " +
                    error.text +
                    (undecoded_ == kMaxNotes ? "; only -o jsonl shows further reasons" : ""));
  };
  if (uses_keys_) decoded.key = decode(record.key);
  if (key_ && record.key != key_) {
    if (!decoded.key) return std::nullopt;
    // Keys are reported only here, because a binary integer can look like a schema ID.
    if (!decoded.key->json.ok()) report(decoded.key->json.error());
    const std::string key = field_text(record.key, decoded.key);
    if (key != *key_ && key != '"' + *key_ + '"') return std::nullopt;
  }
  decoded.value = decode(record.value);
  if (decoded.value && !decoded.value->json.ok()) report(decoded.value->json.error());
  if (!expression_) return decoded;
  if (!record.value) return std::nullopt;
  const std::string value = field_text(record.value, decoded.value);
  if (!expression_->is_in(value) &&
      !(decoder_ && expression_->is_in(decoding::without_escapes(value))))
    return std::nullopt;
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
