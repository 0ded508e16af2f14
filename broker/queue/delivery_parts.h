// DeliveryParts: the whole states that links read or write in several requests. Pure.
#pragma once

#include <map>
#include <string>

#include "base/env.h"
#include "base/result.h"
#include "wire/queue/messages.h"

namespace strandlog::broker {

/// All parts are of one moment, however the queue changes meanwhile.
class DeliveryParts {
 public:
  using Name = std::pair<Uid, std::string>;  ///< the replica and the queue

  DeliveryParts(const Time& now, size_t part_bytes) : now_(now), part_bytes_(part_bytes) {}

  /// Returns the first part, describes it, and keeps the rest for a few seconds. kTooLarge, kBusy.
  Result<std::string> split(const Name& name, std::string whole, wire::DeliveryPart& part);
  /// The part at that position. kStale once the state has been given up.
  Result<std::string> read(const Name& name, const wire::DeliveryPart& part);
  /// Returns the whole state with its last part, and an empty text before. kStale if a part is
  /// missing.
  Result<std::string> join(const Name& name, const wire::DeliveryPart& part, std::string bytes);
  void expire();

 private:
  struct Kept {
    std::string bytes;
    Time expires;
  };
  using States = std::map<std::pair<Name, uint64_t>, Kept>;  ///< with their hashes
  Result<void> check_room(uint64_t bytes) const;
  Time expiry() const { return now_.plus_ms(10'000); }

  const Time& now_;
  const size_t part_bytes_;
  States exports_, imports_;
};

}  // namespace strandlog::broker
