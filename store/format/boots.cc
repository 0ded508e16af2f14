// A list of boots, oldest first.
#include "store/format/boots.h"

#include <algorithm>

#include "store/codec.h"

namespace strandlog::store {
namespace {

constexpr size_t kBootBytes = 24;

Boot boot_at(ByteView boots, size_t place) {
  FieldReader r(boots.subspan(place * kBootBytes, kBootBytes));
  Boot boot;
  boot.epoch = r.id<BootEpoch>();
  boot.id = r.id<BootId>();
  boot.before = r.id<RoundNumber>();
  return boot;
}

}  // namespace

Bytes with_boot(ByteView boots, const Boot& next) {
  size_t known = boots.size() / kBootBytes;
  size_t kept = std::min(known, kKeptBoots - 1);
  ByteView newest = boots.subspan((known - kept) * kBootBytes, kept * kBootBytes);
  FieldWriter w;
  w.id(next.epoch).id(next.id).id(next.before);
  std::vector<uint8_t> all(newest.begin(), newest.end());
  std::vector<uint8_t> last = w.take();
  all.insert(all.end(), last.begin(), last.end());
  return Bytes::take(std::move(all));
}

// A boot that is not in the list was forgotten, or its round was damaged; what followed tells.
bool have_had(ByteView boots, BootEpoch epoch, BootId id, RoundNumber round) {
  for (size_t place = 0; place < boots.size() / kBootBytes; ++place) {
    Boot boot = boot_at(boots, place);
    if (boot.epoch == epoch && boot.id != id) return false;
    if (boot.epoch > epoch) return boot.before >= round;
    if (boot.epoch == epoch && place + 1 == boots.size() / kBootBytes) return true;
  }
  return false;
}

}  // namespace strandlog::store
