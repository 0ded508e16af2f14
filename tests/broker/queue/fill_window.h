// Feeds a DeliveryWindow from a log in memory, as a QueueReader would.
#pragma once

#include <algorithm>

#include "broker/queue/delivery_window.h"

namespace strandlog::broker {

/// One read covers at most `run_records` records.
inline void fill_window(DeliveryWindow& window, std::span<const QueuedRecord> log,
                        size_t run_records = 100,
                        const DeliveryWindow::FindReplaced& find_replaced = {}) {
  const Offset end = log.empty() ? Offset{} : log.back().offset.plus(1);
  while (const auto read = window.next_read({}, end)) {
    const std::span rest(std::ranges::lower_bound(log, read->from, {}, &QueuedRecord::offset),
                         log.end());
    const size_t count = std::min(rest.size(), run_records);
    window.feed(*read,
                {read->from, count < rest.size() ? rest[count].offset : end, rest.first(count)},
                find_replaced);
  }
}

}  // namespace strandlog::broker
