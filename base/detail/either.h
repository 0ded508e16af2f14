// Either: the storage of a Result.
#pragma once

#include <new>
#include <type_traits>
#include <utility>

namespace strandlog {

/// Holds a value or an error. A std::variant would instantiate dozens of functions per type.
template <class Value, class Failure>
struct Either {
  explicit Either(Value&& from) : value(std::move(from)), has_value(true) {}
  // Out of line, because every TRY has a call.
  [[gnu::noinline]] explicit Either(const Failure& from) : error(from) {}
  [[gnu::noinline]] explicit Either(Failure&& from) : error(std::move(from)) {}

  Either(const Either& other) : has_value(other.has_value) {
    if (has_value) {
      new (&value) Value(other.value);
    } else {
      new (&error) Failure(other.error);
    }
  }
  Either(Either&& other) noexcept : has_value(other.has_value) {
    if (has_value) {
      new (&value) Value(std::move(other.value));
    } else {
      new (&error) Failure(std::move(other.error));
    }
  }
  Either& operator=(Either other) noexcept {
    this->~Either();
    new (this) Either(std::move(other));
    return *this;
  }
  ~Either() {
    if (has_value) {
      value.~Value();
    } else {
      error.~Failure();
    }
  }

  union {
    Value value;
    Failure error;
  };
  bool has_value = false;
};

}  // namespace strandlog
