// Condition: a lasting fault of a broker. kinds.h lists them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace strandlog {

struct ConditionKind {
  std::string_view name;
  std::string_view runbook;  ///< a page and anchor in docs/
  std::string_view meaning;
  int64_t hold_ms = 0;   ///< it ends this long after it was last raised; 0: see conditions_in()
  int64_t after_ms = 0;  ///< it shows only when it is still being raised after this long
};

/// A condition that holds now. It has its own texts, so an older client can show a newer kind.
struct Condition {
  std::string name;
  std::string cause;  ///< completes a sentence that begins with the broker
  std::string runbook;
  bool operator==(const Condition&) const = default;

  static Condition of(const ConditionKind& kind, const std::string& cause) {
    return {std::string(kind.name), cause, "docs/" + std::string(kind.runbook)};
  }
};

}  // namespace strandlog
