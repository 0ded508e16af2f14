// The entries that hold the delivery state of queues, the rows of their indexes, and the not-before
// header of a job.
#include "broker/queue/delivery_state.h"
#include "broker/queue/job_page.h"
#include "broker/queue/not_before.h"
#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

void feed_queue_state(ByteView input) {
  if (const auto ms = broker::parse_not_before(text_of(input))) CHECK(*ms >= 0);
  if (const auto jobs = broker::decode_job_page(input))
    CHECK(broker::decode_job_page(broker::encode_job_page(*jobs)) == jobs);
  if (const auto head = broker::JobIndexHead::decode(input))
    CHECK(broker::JobIndexHead::decode(head->encode()) == head);
  const auto updates = broker::decode_queue_updates(input);
  if (!updates.ok()) return;
  CHECK(broker::decode_queue_updates(broker::encode_queue_updates(*updates)).value() == *updates);
  broker::DeliveryState state, copy;
  for (const broker::QueueUpdate& update : *updates) state.apply(update);
  copy.apply(state.whole("", {}));
  CHECK(copy.whole("", {}) == state.whole("", {}) && copy.done_count() == state.done_count());
}

}  // namespace strandlog::fuzz
