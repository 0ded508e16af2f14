// The codec of the config rows in which links are stored up to feature level 23. Pure.
#pragma once

#include "broker/catalog/dynamic_configs.h"
#include "broker/catalog/link_tables.h"

namespace strandlog::broker {

/// These rows have only the hash of a claim's subject. A claim keeps this key until a link meets
/// its subject at level 24.
std::string hashed_claim_key(const std::string& subject);

/// It ignores all other rows. A malformed value is left out, and named in `malformed`.
LinkTables decode_link_rows(const DynamicConfigs::Rows& rows);
/// The rows have no cuts, and no topic that has failed over by name.
DynamicConfigs::Rows encode_link_rows(const LinkTables& tables);
/// The commands that give `configs` the rows of `wanted`. A link's own row comes after its
/// progress, so that a link begins or ends only once that is stored.
std::vector<wire::ChangeConfigs> plan_link_rows(const LinkTables& wanted,
                                                const DynamicConfigs& configs);

}  // namespace strandlog::broker
