// The entries that hold the delivery state of queues, the rows of their indexes, and the headers
// of a job.
#include "broker/queue/job_page.h"
#include "broker/queue/not_before.h"
#include "broker/queue/state_loader.h"
#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

void feed_queue_state(ByteView input) {
  if (const auto ms = broker::parse_not_before(text_of(input))) CHECK(*ms >= 0);
  if (const auto jobs = broker::decode_job_page(input))
    CHECK(broker::decode_job_page(broker::encode_job_page(*jobs)) == jobs);
  if (const auto head = broker::JobIndexHead::decode(input))
    CHECK(broker::JobIndexHead::decode(head->encode()) == head);
  if (const auto rows = broker::decode_rows(input))
    CHECK(broker::decode_rows(broker::encode_rows(*rows)) == rows);
  if (const auto priority = wire::parse_priority(text_of(input)))
    CHECK(*priority < wire::kPriorities);
  const auto updates = broker::decode_queue_updates(input);
  if (!updates.ok()) return;
  CHECK(broker::decode_queue_updates(broker::encode_queue_updates(*updates)).value() == *updates);
  broker::StateLoader loader(nullptr, 4);
  CHECK(loader.apply(EntryKind::kQueueChanges, input).ok());
  for (const Index entry : loader.missing_entries()) loader.add_pages(entry, input);
  for (const auto& [name, queue] : loader.take()) {
    const broker::QueueUpdate whole = queue.state.whole("", {}, true);
    broker::DeliveryState copy;
    copy.apply(whole);
    CHECK(copy.ranges() == whole.ranges && copy.done_count() == queue.state.done_count());
    for (size_t part = 0; part < broker::kPagedParts; ++part)
      CHECK(!queue.state.paged(part).find_broken_invariant(false));
  }
}

}  // namespace strandlog::fuzz
