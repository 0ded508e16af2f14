// CorePart: something that the library's thread drives.
#pragma once

#include "base/env.h"

namespace strandlog::client {

class CorePart {
 public:
  CorePart() = default;
  CorePart(const CorePart&) = delete;
  CorePart& operator=(const CorePart&) = delete;
  virtual ~CorePart() = default;

  virtual void turn(Time now) = 0;
  /// It needs a turn by then, even if nothing arrives.
  virtual Time next_deadline() const = 0;
};

}  // namespace strandlog::client
