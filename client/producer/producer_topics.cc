// ProducerCore: keeps the partitioner informed about the topics that have records waiting.
#include "client/producer/producer_core.h"

namespace strandlog::client {
namespace {
constexpr int64_t kRepublishMs = 100;
constexpr int64_t kLookForLeadersMs = 1000;
}  // namespace

void ProducerCore::follow_topic(const std::string& topic) {
  router_.want_if_older(topic, config_.metadata_max_age.count());
  const TopicRoute* route = router_.topic(topic);
  if (route == nullptr) return;
  const auto& [known, until] = published_[topic];
  if (now_ >= until || known.topic != route->id || known.partitions != route->partitions.size() ||
      known.key_partitioner != route->key_partitioner)
    publish_partitions(topic);
}

void ProducerCore::publish_partitions(const std::string& topic) {
  const TopicRoute* route = router_.topic(topic);
  if (route == nullptr) return;
  const Partitioning partitioning{static_cast<uint32_t>(route->partitions.size()), route->id,
                                  route->key_partitioner};
  std::set<uint32_t> unavailable;
  for (uint32_t number = 0; number < partitioning.partitions; ++number) {
    const std::string leader = router_.leader_of(topic, number);
    const bool is_down = requests_.is_down(leader);
    if (is_down) requests_.want(now_, leader);  // no record would ask for it
    if (leader.empty() || is_down || requests_.is_silent(now_, leader)) unavailable.insert(number);
  }
  if (!unavailable.empty() && unavailable.size() < partitioning.partitions)
    router_.want_if_older(topic, kLookForLeadersMs);
  published_[topic] = {partitioning, now_.plus_ms(kRepublishMs)};
  source_.set_partitions(topic, partitioning, std::move(unavailable));
}

// Moving the records to their new partitions would put them behind later ones with the same keys.
void ProducerCore::refuse_misplaced(Queue& queue) {
  const TopicRoute* route = router_.topic(queue.where.topic);
  if (route == nullptr) return;
  for (Batch& batch : queue.batches) {
    const auto& hashed = batch.hashed_for;
    if (batch.state != State::kUnsent || !hashed || hashed->topic == route->id ||
        hashed->topic.is_nil() || hashed->partitions == route->partitions.size())
      continue;
    batch.state = State::kRefused;
    batch.error = public_error(strandlog::Code::kNotFound,
                               "topic \"" + queue.where.topic +
                                   "\" was deleted and created again with another number of "
                                   "partitions: send the record again");
    batch.error.retry = Retry::kSafe;
    if (batch.maybe_written) batch.error.written = Written::kMaybe;
  }
  advance(queue);
}

}  // namespace strandlog::client
