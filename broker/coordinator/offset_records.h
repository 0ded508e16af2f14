// The entries of __groups as the records of Kafka's __consumer_offsets, for lag monitors.
#pragma once

#include <vector>

#include "base/entry.h"
#include "broker/catalog/catalog.h"
#include "wire/group_messages.h"

namespace strandlog::broker {

/// One for each offset that the command commits, removes or carries in a snapshot, and one for a
/// deleted group. Its entry takes fewer offsets if the last items of a commit are refused.
uint32_t offset_record_count(const wire::groups::Command& command);

/// One batch that covers the entry's offsets. The records of deleted topics are left out. No
/// bytes if no record is left.
std::vector<uint8_t> offset_records(const Catalog& catalog, const EntryHeader& header,
                                    ByteView body);

}  // namespace strandlog::broker
