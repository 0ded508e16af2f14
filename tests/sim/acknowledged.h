// Acknowledged: what brokers answer to produce requests, off the wire; they stand by it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "store/producers.h"
#include "tests/sim/network.h"
#include "wire/messages.h"

namespace strandlog::sim {

/// The blob frames of a client's request, unpacked.
std::vector<Bytes> frames_of(const Sighting& sighting, const wire::Request& request);

/// Of what is acknowledged by all, whether the answer arrives or not.
/// I17: a numbered batch has the same offset in every answer, by whichever broker.
/// I9: a process that has acknowledged records counts them into the high watermark of every fetch
/// that is sent to it afterwards. Another may not know them yet, or any more: of those I7 tells.
/// One thread.
class Acknowledged {
 public:
  void saw_request(const Sighting& sighting, const wire::Request& request);
  void saw_answer(const Sighting& sighting, const wire::Answer& answer);
  const std::vector<std::string>& violations() const { return violations_; }
  uint64_t repeats() const { return repeats_; }  ///< batches that were given an offset again
  uint64_t fetches() const { return fetches_; }  ///< of a partition, behind an acknowledgement

 private:
  using Key = std::pair<uint64_t, uint64_t>;          ///< connection and request
  using Batches = std::vector<store::ProducerBatch>;  ///< of an item; producer -1: not numbered
  /// Partition, producer, epoch, sequence.
  using Name = std::tuple<wire::TopicPartition, int64_t, int16_t, int32_t>;

  void take(const Sighting& sighting, const Batches& batches,
            const wire::ProduceAnswer::Item& item);
  void check(const Sighting& sighting, uint64_t asked_at, const wire::FetchAnswer::Item& item);
  void violated(std::string what);

  uint64_t now_ = 0;                              ///< counts what is seen
  std::map<Key, std::vector<Batches>> produces_;  ///< without an answer
  std::map<Key, uint64_t> fetched_at_;            ///< the same
  std::map<Name, Offset> offsets_;
  /// By partition and process: from when on it had acknowledged up to where; both rise.
  std::map<std::pair<wire::TopicPartition, uint64_t>, std::map<uint64_t, Offset>> ends_;
  std::vector<std::string> violations_;
  uint64_t repeats_ = 0, fetches_ = 0;
};

}  // namespace strandlog::sim
