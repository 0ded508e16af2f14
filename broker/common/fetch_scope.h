// FetchScope: what a request's partitions were resolved and authorized with.
#pragma once

#include <memory>
#include <string>
#include <tuple>

#include "base/ids.h"

namespace strandlog::broker {

/// Parked partitions do not pass the access rules again, so a session continues only in its scope.
struct FetchScope {
  Index catalog = {};
  std::string user = {};
  std::string host = {};
  std::tuple<Index, std::shared_ptr<const void>, bool> rights = {};  ///< Authorizer::basis_for()
  bool operator==(const FetchScope&) const = default;
};

}  // namespace strandlog::broker
