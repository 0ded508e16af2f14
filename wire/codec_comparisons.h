// Included before every file that uses Cap'n Proto. Up to version 0.9, capnp/blob.h relies on the
// compiler to reverse these comparisons, which the standard forbids once `!=` is declared too.
#pragma once

#include <capnp/common.h>

#if CAPNP_VERSION < 10000
namespace kj {

inline bool operator==(const char* left, const StringPtr& right) {
  return StringPtr(left) == right;
}
inline bool operator!=(const char* left, const StringPtr& right) {
  return StringPtr(left) != right;
}

}  // namespace kj
#endif
