// Chooses the reads for jobs that have come due, which are scattered over the log.
#pragma once

#include "broker/queue/record_cache.h"

namespace strandlog::broker {

/// Makes the unread jobs available whose records are in memory. True if it had any.
bool mark_cached_jobs(DeliveryWindow& window, RecordCache& cache);

/// Starts reads for the others. Only the archive has the records below `local_start`.
void read_due_jobs(const DeliveryWindow& window, RecordCache& cache, Offset local_start);

/// Whether the read is for a job that has no other one near it, so that its batch is enough.
bool is_lone_read(const DeliveryWindow& window, const DeliveryWindow::Read& read);

}  // namespace strandlog::broker
