// Lists users, ACLs and quotas without their secrets.
#pragma once

#include "base/security/key_file.h"
#include "broker/catalog/access_tables.h"

namespace strandlog::broker {

wire::DescribeAccessAnswer describe_access(const AccessTables& tables,
                                           const security::KeyFile& keys,
                                           const wire::DescribeAccessRequest& request);

}  // namespace strandlog::broker
