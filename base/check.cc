#include "base/check.h"

#include <cstdlib>
#include <string>

#include "base/log.h"

namespace strandlog {

void check_failed(const char* file, int line, const char* condition) {
  write_to_log(std::string("strandlog: broken invariant at ") + file + ":" + std::to_string(line) +
               ": " + condition + "\n");
  flush_log();
  std::abort();
}

}  // namespace strandlog
