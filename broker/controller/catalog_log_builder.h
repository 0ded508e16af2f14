// Makes a new Raft replica of the catalog from its tables, in a forced recovery (ADR 74).
#pragma once

#include <string>
#include <vector>

#include "broker/catalog/catalog.h"
#include "store/store.h"

namespace strandlog::broker {

/// Writes a log that begins after the catalog's last applied entry. It has the catalog's `rows` as
/// a snapshot, then a loss marker, and then a configuration in which only `self` votes. The caller
/// opens the replica once that is durable. Nothing is written after an error.
Result<void> build_catalog_log(store::Store& store, const Catalog& catalog,
                               std::vector<std::string> rows, const wire::CatalogReplica& self,
                               std::string_view marker_body);

}  // namespace strandlog::broker
