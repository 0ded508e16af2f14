// The rows of an index of keys.
#include "broker/keys/key_head.h"
#include "broker/keys/key_page.h"
#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

void feed_key_index(ByteView input) {
  if (const auto head = broker::KeyHead::decode(input))
    CHECK(broker::KeyHead::decode(head->encode()).value().encode().text() == head->encode().text());
  const Bytes page = Bytes::copy(input);
  std::vector<broker::Posting> postings;
  broker::PageWriter writer;
  for (broker::PageReader reader(page); reader.next();) {
    if (!postings.empty() &&
        !reader.posting().is_after(postings.back().name, postings.back().hit.offset))
      break;
    writer.add(postings.emplace_back(reader.posting()));
  }
  writer.finish();
  auto expected = postings.begin();
  for (const Bytes& written : writer.pages()) {
    for (broker::PageReader reader(written); reader.next();) CHECK(reader.posting() == *expected++);
  }
  CHECK(expected == postings.end());
}

}  // namespace strandlog::fuzz
