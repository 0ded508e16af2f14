// Result, Error: how every call of the library answers. No exception crosses the API.
#pragma once

#if __cplusplus < 202002L
#error "Strandlog's headers need C++20: compile with -std=c++20 or later"
#endif

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <variant>

/// What the shared library shows.
#define STRANDLOG_API __attribute__((visibility("default")))

namespace strandlog::client {

/// Stable numbers, the same as on the wire.
enum class Code : uint16_t {
  kInternal = 1,
  kInvalidArgument = 2,
  kNotFound = 3,
  kOutOfRange = 4,
  kNotLeader = 5,
  kNoLeader = 6,
  kBusy = 7,
  kTimeout = 8,
  kUnreachable = 9,
  kCorruptBatch = 10,
  kTooLarge = 11,
  kUnsupported = 12,
  kConflict = 13,
  kDiskFull = 14,
  kIo = 15,
  kCorruption = 16,
  kWrongIdentity = 17,
  kLocked = 18,
  kBlank = 19,
  kFaulty = 20,
  kClosed = 21,
  kStale = 22,
  kDenied = 23,
  kInterrupted = 24,
  kExpired = 25,
  kLost = 26,
  kOutOfSequence = 27,
  kFenced = 28,
  kUnknownProducer = 29,
  kConditionFailed = 30
};

enum class Retry { kNever, kSafe };        ///< kSafe: the same call may succeed later
enum class Written { kNo, kMaybe, kYes };  ///< did a failed send reach the log?

struct Error {
  Code code = Code::kInternal;
  Retry retry = Retry::kNever;
  Written written = Written::kNo;
  std::string text;  ///< what failed, the limit, the value, the next step
  /// With kConditionFailed: the key's last offset, or kNoRecord.
  std::optional<int64_t> last_offset = {};
};

/// As a key's last offset: it has no record, or its last one is a tombstone.
constexpr int64_t kNoRecord = -1;

/// The stable lower-case name of a code: "not-found".
STRANDLOG_API const char* code_name(Code code);

// A program that uses this namespace may have a `detail` of its own.
namespace strandlog_detail {
[[noreturn]] inline void misused_result(const char* what, const char* text = "") {
  std::fprintf(stderr, "strandlog: a Result was used without checking ok(): %s%s\n", what, text);
  std::abort();
}
}  // namespace strandlog_detail

/// A value or an Error. value() of an error prints it and aborts: ask ok() first.
template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : state_(std::in_place_index<0>, std::move(value)) {}      // NOLINT: implicit
  Result(Error error) : state_(std::in_place_index<1>, std::move(error)) {}  // NOLINT: implicit
  bool ok() const { return state_.index() == 0; }
  explicit operator bool() const { return ok(); }
  T& value() & {
    require();
    return *std::get_if<0>(&state_);
  }
  const T& value() const& {
    require();
    return *std::get_if<0>(&state_);
  }
  /// By value, so that `for (auto& topic : *admin.list_topics())` is safe.
  T value() && {
    require();
    return std::move(*std::get_if<0>(&state_));
  }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T operator*() && { return std::move(*this).value(); }
  T* operator->() & { return &value(); }
  const T* operator->() const& { return &value(); }
  /// A loop over `consumer.poll()->records` would outlive them. Write `poll().value().records`.
  void operator->() const&& = delete;
  const Error& error() const {
    if (ok()) strandlog_detail::misused_result("it holds no error");
    return *std::get_if<1>(&state_);
  }

 private:
  void require() const {
    if (!ok()) strandlog_detail::misused_result("it holds an error: ", error().text.c_str());
  }
  std::variant<T, Error> state_;
};

template <>
class [[nodiscard]] Result<void> {
 public:
  Result() = default;
  Result(Error error) : error_(std::move(error)) {}  // NOLINT: implicit
  bool ok() const { return !error_.has_value(); }
  explicit operator bool() const { return ok(); }
  /// Prints the error and aborts, if there is one.
  void value() const {
    if (error_) strandlog_detail::misused_result("it holds an error: ", error_->text.c_str());
  }
  const Error& error() const {
    if (ok()) strandlog_detail::misused_result("it holds no error");
    return *error_;
  }

 private:
  std::optional<Error> error_;
};

}  // namespace strandlog::client
