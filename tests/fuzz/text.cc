// Text that people write: any encoding, sizes, durations and addresses.
#include "base/option_types.h"
#include "base/printable.h"
#include "base/text_file.h"
#include "tests/fuzz/entries.h"
#include "wire/host_address.h"

namespace strandlog::fuzz {
namespace {

void check_decoder(std::string_view text) {
  std::string whole;
  const bool is_valid = TextDecoder().decode(text, true, whole).ok();
  CHECK(whole.find('\r') == std::string::npos);
  CHECK(is_utf8(whole));
  TextDecoder decoder;
  std::string bytewise;
  bool is_valid_so_far = true;
  for (size_t i = 0; i < text.size() && is_valid_so_far; ++i) {
    is_valid_so_far = decoder.decode(text.substr(i, 1), i + 1 == text.size(), bytewise).ok();
  }
  CHECK(is_valid_so_far == is_valid && bytewise == whole);
}

}  // namespace

void feed_text(ByteView input) {
  const std::string_view text = text_of(input);
  check_decoder(text);
  if (const auto bytes = parse_bytes(text)) {
    CHECK(*bytes >= 0 && parse_bytes(option_text(OptionType::kBytes, *bytes)) == bytes);
  }
  if (const auto ms = parse_duration_ms(text, "s")) {
    CHECK(*ms >= 0 && parse_duration_ms(option_text(OptionType::kDuration, *ms), "s") == ms);
  }
  if (const auto address = wire::parse_host_port(std::string(text)); address.ok()) {
    CHECK(wire::parse_host_port(address->text())->text() == address->text());
  }
}

}  // namespace strandlog::fuzz
