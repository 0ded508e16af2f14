#include "broker/queue/schedule.h"

#include <bit>

namespace strandlog::broker {

uint64_t OffsetSet::bits_of(uint64_t number) const {
  const auto found = words_.find(number);
  return found == words_.end() ? 0 : found->second;
}

void OffsetSet::put(Word word) {
  count_ -= static_cast<uint64_t>(std::popcount(bits_of(word.number)));
  count_ += static_cast<uint64_t>(std::popcount(word.bits));
  changed_.insert(word.number);
  if (word.bits == 0) {
    words_.erase(word.number);
  } else {
    words_[word.number] = word.bits;
  }
}

void OffsetSet::erase_below(Offset end) {
  const uint64_t last = end.value / kWordBits;
  while (!words_.empty() && words_.begin()->first < last) put({words_.begin()->first, 0});
  const uint64_t below = bit_of(end) - 1;
  if ((bits_of(last) & below) != 0) put({last, bits_of(last) & ~below});
}

std::vector<OffsetSet::Word> OffsetSet::words() const {
  std::vector<Word> all;
  all.reserve(words_.size());
  for (const auto& [number, bits] : words_) all.push_back({number, bits});
  return all;
}

std::vector<OffsetSet::Word> OffsetSet::changes() const {
  std::vector<Word> all;
  all.reserve(changed_.size());
  for (const uint64_t number : changed_) all.push_back({number, bits_of(number)});
  return all;
}

}  // namespace strandlog::broker
