// Lookups in the terms of a log, which are kept as the index at which each began, ascending.
#pragma once

#include <algorithm>
#include <optional>
#include <span>

#include "store/store.h"

namespace strandlog::store {

using Terms = std::span<const TermStart>;

/// Those of the entries [first, last], as far as they are known. Points into `terms`.
inline Terms terms_between(Terms terms, Index first, Index last) {
  const auto behind = [&](Index index) {
    return std::upper_bound(terms.begin(), terms.end(), index,
                            [](Index i, const TermStart& t) { return i < t.first; });
  };
  const auto begin = behind(first);
  return {begin == terms.begin() ? begin : begin - 1, behind(std::max(first, last))};
}

/// None before the first that is known. The last one has no end.
inline std::optional<Term> term_of(Terms terms, Index index) {
  const Terms found = terms_between(terms, index, index);
  return found.empty() ? std::nullopt : std::optional(found.front().term);
}

}  // namespace strandlog::store
