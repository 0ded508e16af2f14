#include "broker/keys/key_page.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr uint64_t kPostingIsTombstone = 1, kPostingIsId = 2, kPostingHasName = 4;
constexpr int kPostingFlagBits = 3;
}  // namespace

bool PageReader::next() {
  if (!reader_.ok() || reader_.left() == 0) return false;
  const bool is_first = reader_.left() == page_.size();
  const uint64_t flags = reader_.varint();
  if ((flags & kPostingHasName) != 0) {
    posting_.name.hash = reader_.number<uint32_t>();
    posting_.name.is_id = (flags & kPostingIsId) != 0;
    posting_.name.bytes = text_of(reader_.raw(flags >> kPostingFlagBits));
    posting_.hit.offset = {};
  } else if (is_first) {
    reader_.fail();
  }
  posting_.hit.offset.value += reader_.varint();
  posting_.hit.append_ms = posting_.name.is_id ? static_cast<int64_t>(reader_.varint()) : 0;
  posting_.hit.key_hash = posting_.name.is_id ? reader_.number<uint32_t>() : 0;
  posting_.hit.is_tombstone = (flags & kPostingIsTombstone) != 0;
  return reader_.ok();
}

void PageWriter::add(const Posting& posting) {
  if (page_.size() >= kPageBytes) finish();
  const KeyName& name = posting.name;
  const bool is_first = page_.size() == 0;
  if (is_first) {
    page_.reserve(kPageBytes + kPageBytes / 16);
    fences_.push_back(name.hash);
  }
  CHECK(name.hash >= last_.name.hash);
  const uint64_t flags = posting.hit.is_tombstone ? kPostingIsTombstone : 0;
  if (is_first || name != KeyName{last_.name.hash, last_.name.is_id, last_bytes_}) {
    page_
        .varint(name.bytes.size() << kPostingFlagBits | kPostingHasName |
                (name.is_id ? kPostingIsId : 0) | flags)
        .number(name.hash)
        .raw(view_of(name.bytes));
    last_ = {{name.hash, name.is_id, {}}, {}};
    last_bytes_ = name.bytes;
  } else {
    CHECK(posting.hit.offset > last_.hit.offset);
    page_.varint(flags);
  }
  page_.varint(posting.hit.offset.value - last_.hit.offset.value);
  last_.hit.offset = posting.hit.offset;
  if (!name.is_id) return;
  page_.varint(static_cast<uint64_t>(posting.hit.append_ms)).number(posting.hit.key_hash);
  newest_id_ms_ = std::max({newest_id_ms_, posting.hit.append_ms, int64_t{1}});
}

void PageWriter::finish() {
  if (page_.size() == 0) return;
  bytes_ += page_.size();
  pages_.push_back(Bytes::take(std::exchange(page_, {}).take()));
}

}  // namespace strandlog::broker
