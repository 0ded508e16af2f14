#include "base/expression.h"

#include <re2/re2.h>

#include "base/printable.h"

namespace strandlog {

Result<Expression> Expression::compile(const std::string& text) {
  RE2::Options options(RE2::Quiet);
  options.set_dot_nl(true);
  options.set_never_capture(true);
  auto compiled = std::make_shared<const RE2>(text, options);
  options.set_encoding(RE2::Options::EncodingLatin1);
  if (compiled->ok()) return Expression(compiled, std::make_shared<const RE2>(text, options));
  return Error{Code::kInvalidArgument, "\"" + printable(text) +
                                           "\": " + printable(compiled->error()) +
                                           "; expected a regular expression in RE2's syntax"};
}

bool Expression::is_in(std::string_view text) const {
  const re2::StringPiece piece(text.data(), text.size());
  return RE2::PartialMatch(piece, *for_text_) ||
         (!is_utf8(text) && for_bytes_->ok() && RE2::PartialMatch(piece, *for_bytes_));
}

}  // namespace strandlog
