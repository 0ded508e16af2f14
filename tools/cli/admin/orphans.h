// Aborts the transactions that a forced recovery has left without a coordinator or a marker.
#pragma once

#include <strandlog/admin.h>

#include <map>
#include <set>
#include <string>

namespace strandlog::tools {

using Recovered = std::map<std::string, std::set<int32_t>>;  ///< partitions, by topic

/// Such a transaction would stop committed readers for ever. Prints what it does as warnings.
void abort_orphans(client::Admin& admin, const Recovered& recovered);

}  // namespace strandlog::tools
