// The files that embed.cmake compiles into the broker.
#pragma once

#include <map>
#include <string_view>

namespace strandlog::http {

/// By file name.
const std::map<std::string_view, std::string_view>& console_files();
/// The pages of the manual that conditions name, by their path in docs/.
const std::map<std::string_view, std::string_view>& runbook_pages();

}  // namespace strandlog::http
