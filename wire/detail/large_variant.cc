#include "wire/detail/large_variant.h"

#include <array>
#include <memory>

#include "wire/messages.h"

namespace strandlog::wire {
namespace {

template <class Variant, class T>
Variant move_into_variant(void* value) {
  return Variant(std::in_place_type<T>, std::move(*static_cast<T*>(value)));
}

template <class... Ts>
constexpr std::array kVariantMakers{move_into_variant<std::variant<Ts...>, Ts>...};

}  // namespace

template <class... Ts>
LargeVariant<std::variant<Ts...>>::LargeVariant() = default;

template <class... Ts>
LargeVariant<std::variant<Ts...>>::LargeVariant(size_t index, void* value) noexcept
    : Base(kVariantMakers<Ts...>[index](value)) {}

template <class... Ts>
LargeVariant<std::variant<Ts...>>::LargeVariant(const LargeVariant& other) = default;

template <class... Ts>
LargeVariant<std::variant<Ts...>>::LargeVariant(LargeVariant&& other) noexcept = default;

template <class... Ts>
LargeVariant<std::variant<Ts...>>::~LargeVariant() = default;

template <class... Ts>
auto LargeVariant<std::variant<Ts...>>::operator=(const LargeVariant& other) -> LargeVariant& {
  if (this != &other) *this = LargeVariant(other);
  return *this;
}

template <class... Ts>
auto LargeVariant<std::variant<Ts...>>::operator=(LargeVariant&& other) noexcept -> LargeVariant& {
  if (this == &other) return *this;
  std::destroy_at(this);
  std::construct_at(this, std::move(other));
  return *this;
}

template class LargeVariant<RequestVariant>;
template class LargeVariant<AnswerVariant>;
template class LargeVariant<catalog::CommandVariant>;
template class LargeVariant<catalog::RowVariant>;
template class LargeVariant<groups::CommandVariant>;

}  // namespace strandlog::wire
