// Makes the topics of ended links writable.
#pragma once

#include "broker/link/link_context.h"

namespace strandlog::broker {

/// Any controller can repeat it. Unless their link was promoted, the topics' offsets jump with the
/// next record, as after a restore. It tries all topics, and returns the last error.
Async<> release_linked_topics(LinkContext& context);

}  // namespace strandlog::broker
