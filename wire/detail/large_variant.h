// LargeVariant: a std::variant whose constructors, assignments and destructor are compiled once.
#pragma once

#include <cstddef>
#include <type_traits>
#include <variant>

namespace strandlog::wire {

/// The special members of a std::variant instantiate those of every alternative, in every file that
/// uses it. These are defined in large_variant.cc, which must list each `Variant`.
template <class Variant>
class LargeVariant;

template <class... Alternatives>
class LargeVariant<std::variant<Alternatives...>> : public std::variant<Alternatives...> {
  using Base = std::variant<Alternatives...>;

  template <class T>
  static constexpr size_t kIndexOf = [] {
    size_t index = 0;
    (void)((!std::is_same_v<T, Alternatives> && ++index > 0) && ...);
    return index;
  }();

 public:
  LargeVariant();
  template <class T, std::enable_if_t<(std::is_same_v<T, Alternatives> || ...), int> = 0>
  LargeVariant(T value) : LargeVariant(kIndexOf<T>, &value) {}  // NOLINT: implicit, as in Base
  LargeVariant(const LargeVariant& other);
  LargeVariant(LargeVariant&& other) noexcept;
  LargeVariant& operator=(const LargeVariant& other);
  LargeVariant& operator=(LargeVariant&& other) noexcept;
  ~LargeVariant();

 private:
  /// Moves from `value`, which has the type of that alternative.
  LargeVariant(size_t index, void* value) noexcept;
};

}  // namespace strandlog::wire
