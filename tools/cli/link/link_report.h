// How the commands show a link.
#pragma once

#include "strandlog/admin.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

extern const char* const kLinkJson;

Report link_report(const client::LinkDescription& link);
Report links_report(const std::vector<client::LinkDescription>& links);
/// Such as: 12 offsets
std::string lag_text(const client::LinkDescription::Topic& topic);

}  // namespace strandlog::tools
