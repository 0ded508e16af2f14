// The settings that are in effect for topics, before and after a change.
#pragma once

#include "broker/catalog/catalog.h"
#include "broker/common/config.h"
#include "wire/settings/messages.h"

namespace strandlog::broker {

/// As this broker sees them: another one may have other defaults in its file. It fails as a whole
/// if the request is too large, or if its change of the defaults is invalid.
Result<wire::DescribeSettingsAnswer> describe_settings(const Catalog& catalog,
                                                       const BrokerConfig& config,
                                                       const wire::DescribeSettingsRequest& request,
                                                       int64_t now_ms);

}  // namespace strandlog::broker
