// --decode, and the options that name its schema registry.
#pragma once

#include <memory>

#include "base/options.h"
#include "wire/decoding/record_decoder.h"

namespace strandlog::tools {

OptionTable decode_options();
/// Null without --decode.
Result<std::unique_ptr<decoding::RecordDecoder>> decoder_of(const OptionValues& values);

}  // namespace strandlog::tools
