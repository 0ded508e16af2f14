// The files of broker/http/console, which embed.cmake compiles into the broker.
#pragma once

#include <map>
#include <string_view>

namespace strandlog::http {

/// By file name.
const std::map<std::string_view, std::string_view>& console_files();

}  // namespace strandlog::http
