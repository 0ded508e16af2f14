// Consumer: the offsets that bounds mean.
#include "client/consumer_impl.h"
#include "client/replay/bound_finder.h"

namespace strandlog::client {

template <class Use>
Result<Offsets> Consumer::Impl::with_finder(const std::vector<TopicPartition>& partitions,
                                            Use use) {
  return alone([&]() -> Result<Offsets> {
    Client client(client_);
    ReadContext context{client, runtime(), config_, ReplaySpec{}.wait_timeout};
    context.config.group_id.clear();
    BoundFinder finder(context, client_->config.request_timeout);
    TRY(finder.open(partitions));
    return use(finder);
  });
}

Result<Offsets> Consumer::find(const std::vector<TopicPartition>& partitions, const Bound& bound) {
  return impl_->with_finder(partitions, [&](BoundFinder& finder) {
    return finder.find(partitions_of(finder.logs()), bound);
  });
}

Result<Offsets> Consumer::find_start(const std::vector<TopicPartition>& partitions,
                                     const Bound& bound, bool skip_deleted) {
  return impl_->with_finder(partitions, [&](BoundFinder& finder) -> Result<Offsets> {
    ASSIGN(auto starts, finder.find_start(partitions_of(finder.logs()), bound, skip_deleted));
    return std::move(starts.offsets);
  });
}

Result<Offsets> Consumer::shift(const Offsets& offsets, int64_t records) {
  return impl_->with_finder(partitions_of(offsets),
                            [&](BoundFinder& finder) { return finder.shift(offsets, records); });
}

}  // namespace strandlog::client
