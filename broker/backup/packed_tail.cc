#include "broker/backup/packed_tail.h"

namespace strandlog::broker {

void PackedTail::begin_slice() {
  for (uint64_t rest = ++count_; rest % kFanIn == 0; rest /= kFanIn)
    slices_.resize(slices_.size() - (kFanIn - 1));
}

void PackedTail::end_slice(const store::LogObject& slice) {
  slices_.push_back(slice);
  first_claim_ = std::min(first_claim_, slice.pack.claim);
}

bool PackedTail::is_old(uint64_t claim, const GroupId& group) const {
  return !empty() && claim >= first_claim_ + kMinClaims + group.bytes[0];
}

}  // namespace strandlog::broker
