// Payload: values of records to measure with, no two alike.
#pragma once

#include <array>
#include <random>
#include <string>
#include <string_view>

namespace strandlog::tools {

/// Cuts them out of a mebibyte at ever other places.
class Payload {
 public:
  enum class Kind {
    kRandom,  ///< bytes that no codec makes shorter
    kText,    ///< words, as logs have them: less than half as long with lz4
  };
  Payload(Kind kind, size_t size) : size_(size) {
    std::mt19937_64 random(std::random_device{}());
    pool_.reserve(size + kSpread + 16);
    while (pool_.size() < size + kSpread) {
      if (kind == Kind::kText) {
        pool_ += kWords[random() % kWords.size()];
        pool_ += ' ';
      } else {
        pool_ += static_cast<char>(random());
      }
    }
  }
  std::string next() {
    at_ = (at_ + 4099) % kSpread;
    return pool_.substr(at_, size_);
  }

 private:
  static constexpr size_t kSpread = 1 << 20;
  static constexpr std::array<std::string_view, 24> kWords = {
      "GET",     "POST",   "200",  "404",      "user",    "session", "started", "failed",
      "timeout", "after",  "of",   "order",    "payment", "bytes",   "in",      "ms",
      "worker",  "queued", "info", "delivery", "retry",   "cache",   "17",      "4093"};
  size_t size_;
  size_t at_ = 0;
  std::string pool_;
};

}  // namespace strandlog::tools
