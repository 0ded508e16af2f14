// NameResolver: looks host names up without blocking its caller or another name.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"

namespace strandlog::wire {

/// Runs each lookup on a thread of its own, at most one per name and kMaxLookups in all. The
/// destructor does not wait for them.
class NameResolver {
 public:
  using Lookup = std::function<Result<std::vector<std::string>>(const std::string& host)>;
  static constexpr size_t kMaxLookups = 256;
  static constexpr size_t kMaxNames = 4096;

  /// `on_result` runs on the lookup's thread, and never after the destructor has returned.
  NameResolver(Lookup lookup, std::function<void()> on_result);
  ~NameResolver();
  NameResolver(const NameResolver&) = delete;
  NameResolver& operator=(const NameResolver&) = delete;

  /// Starts a lookup of `host`, unless one is running or the limit is reached.
  void refresh(const std::string& host);
  /// The result of the last successful lookup. A failed lookup does not erase it, so that a dead
  /// name server does not cut off a known host.
  std::vector<std::string> addresses(const std::string& host) const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace strandlog::wire
