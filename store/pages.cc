// Page-aligned memory, and reading page by page.
#include "store/pages.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>

namespace strandlog::store {

Pages::Pages(uint64_t bytes)
    : bytes_(page_up(bytes)),
      memory_(static_cast<uint8_t*>(std::aligned_alloc(kPageBytes, page_up(bytes)))) {
  CHECK(memory_ != nullptr);
}

void Pages::Free::operator()(uint8_t* memory) const { std::free(memory); }

Result<uint64_t> read_around_damage(Disk& disk, FileHandle file, uint64_t position,
                                    MutableByteView into) {
  auto whole = disk.read(file, position, into);
  if (whole.ok() || whole.error().code != Code::kIo) return whole;
  uint64_t got = 0;
  while (got < into.size()) {
    MutableByteView page = into.subspan(got, std::min<uint64_t>(kPageBytes, into.size() - got));
    auto read = disk.read(file, position + got, page);
    if (!read.ok()) {
      if (read.error().code != Code::kIo) return read;
      std::memset(page.data(), 0, page.size());
      read = uint64_t{page.size()};
    }
    got += *read;
    if (*read < page.size()) break;
  }
  return got;
}

}  // namespace strandlog::store
