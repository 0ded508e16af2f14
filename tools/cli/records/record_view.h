// RecordView: which records of a topic a command shows, and in which form.
#pragma once

#include <optional>
#include <string>

#include "base/expression.h"
#include "tools/cli/records/json_filter.h"
#include "tools/cli/records/record_format.h"

namespace strandlog::tools {

/// The filters and --format of the commands that print records.
OptionTable view_options();

inline client::IsolationLevel isolation_of(const Invocation& invocation) {
  return invocation.values.flag("read-uncommitted") ? client::IsolationLevel::kReadUncommitted
                                                    : client::IsolationLevel::kReadCommitted;
}

/// What they ask for.
class RecordView {
 public:
  /// kInvalidArgument for a bad expression or pattern, with what is wrong. The name of
  /// an output format in --format becomes the invocation's format.
  static Result<RecordView> of(Invocation& invocation);

  /// Nothing if the filters drop the record. It notes the first values that it cannot decode.
  std::optional<DecodedFields> select(const Invocation& invocation,
                                      const client::ConsumedRecord& record);
  /// For a reader that saves its position, or copies. It fails if the registry keeps the record
  /// from being decoded now.
  Result<std::optional<DecodedFields>> select_or_stop(const Invocation& invocation,
                                                      const client::ConsumedRecord& record);
  /// False if select() would take every record as it is.
  bool selects() const { return decoder_ || !filter_name_.empty(); }
  /// The same for the same filters, in any order. Empty without any.
  const std::string& filter_name() const { return filter_name_; }
  /// Those of all records that select() can take. Empty if they cannot be listed.
  std::vector<std::string> index_keys() const;
  bool has_pattern() const { return pattern_.has_value(); }
  /// Otherwise select() decodes a key only if the options print or match it.
  void use_keys() { uses_keys_ = true; }
  /// The exit code of a read that would end with `read` if every value had been decoded.
  /// It warns if --decode has found nothing to decode.
  Exit exit_code(Exit read) const;
  /// As the pattern says; without one as write_record().
  void write(Invocation& invocation, const client::ConsumedRecord& record,
             const DecodedFields& decoded, bool first) const;

 private:
  struct HeaderFilter {
    std::string name;
    std::optional<decoding::FieldMatcher> value;
  };

  decoding::ShownField shown(const client::ConsumedRecord& record, bool is_key) const;
  /// Notes a failure of the registry.
  const std::optional<decoding::Decoded>& decoded_of(decoding::ShownField& field);
  void report(const Invocation& invocation, const client::ConsumedRecord& record,
              const Error& error);
  bool has_headers(const client::ConsumedRecord& record) const;
  bool matches_value(decoding::ShownField& value) const;

  std::vector<decoding::FieldMatcher> keys_;
  std::optional<decoding::FieldMatcher> value_;
  JsonFilter fields_;
  bool is_inverted_ = false;
  std::string filter_name_;
  std::vector<HeaderFilter> headers_;
  std::optional<Expression> expression_;
  std::optional<std::string> pattern_;
  std::unique_ptr<decoding::RecordDecoder> decoder_;
  bool uses_keys_ = false;
  uint64_t undecoded_ = 0;
  uint64_t values_ = 0;  ///< that were looked at
  bool has_seen_schema_ = false;
  std::optional<Error> registry_failure_;
};

/// `%t` topic, `%p` partition, `%o` offset, `%T` time, `%k` key, `%v` value, `%h` headers, `%%`;
/// everything else as it is. The pattern must be one that check_pattern() takes.
std::string formatted(std::string_view pattern, const client::ConsumedRecord& record,
                      const DecodedFields& decoded);
Result<void> check_pattern(std::string_view pattern);

}  // namespace strandlog::tools
