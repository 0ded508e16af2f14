// The payload of a segment reference.
#include "store/memory/segment_reference.h"

#include <algorithm>

#include "store/memory/base_image.h"
#include "tests/fuzz/entries.h"
#include "tests/fuzz/sample_store.h"

namespace strandlog::fuzz {

void feed_segment_reference(ByteView input) {
  const auto reference = store::decode_segment_reference(input);
  if (!reference.ok()) return;
  CHECK(std::ranges::equal(store::encode_segment_reference(*reference), input));
  store::ReplicaState state;
  state.spec = sample_spec(1);
  store::ReplicaLog log(state);
  if (!store::apply_segment_reference(*reference, log).ok()) return;
  CHECK(log.filed_to() == state.last && log.unfiled_bytes() == 0);
  CHECK(!store::contradiction_of({state, log.segments()}));
}

}  // namespace strandlog::fuzz
