// Strong ids: numbers and uuids that cannot be mixed up.
#pragma once

#include <array>
#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

namespace strandlog {

/// A number with a meaning. Two ids of different tags do not compare, convert or add.
template <class Tag>
struct Id {
  uint64_t value = 0;
  constexpr auto operator<=>(const Id&) const = default;
  /// The id `n` further on (an Index or Offset walks this way).
  constexpr Id plus(uint64_t n) const { return Id{value + n}; }
  /// The one before; the caller knows that value > 0.
  constexpr Id previous() const { return Id{value - 1}; }
};

using Term = Id<struct TermTag>;      ///< Raft term; 0 = none yet
using Index = Id<struct IndexTag>;    ///< entry in one group's log; dense, from 1; 0 = none
using Offset = Id<struct OffsetTag>;  ///< record in one partition; dense, from 0
using Uid = Id<struct UidTag>;        ///< a replica, for ever; from the catalog's counter; 0 = none
using BrokerId = Id<struct BrokerTag>;      ///< the operator's small number, from 1; 0 = none
using BootEpoch = Id<struct BootEpochTag>;  ///< starts of one store, from 1
using BootId = Id<struct BootIdTag>;        ///< random, new at every start; 0 = none
using RoundNumber = Id<struct RoundTag>;    ///< a journal round of one store, never reused, from 1

/// Where a log ends. Elections compare logs by it: of two, the greater one has more.
struct LogEnd {
  Term term;   ///< of the last entry
  Index last;  ///< its index
  constexpr auto operator<=>(const LogEnd&) const = default;
};

/// A random 128-bit name. All zero means "none".
template <class Tag>
struct UuidOf {
  std::array<uint8_t, 16> bytes{};
  constexpr bool operator==(const UuidOf& other) const { return (*this <=> other) == 0; }
  /// In the order of the bytes, without a call of memcmp: maps compare these very often.
  [[gnu::always_inline]] constexpr std::strong_ordering operator<=>(const UuidOf& other) const {
    using Words = std::array<uint64_t, 2>;
    const auto a = std::bit_cast<Words>(bytes);
    const auto b = std::bit_cast<Words>(other.bytes);
    const size_t word = a[0] == b[0] ? 1 : 0;
    static_assert(std::endian::native == std::endian::little);
    return __builtin_bswap64(a[word]) <=> __builtin_bswap64(b[word]);
  }
  bool is_nil() const { return *this == UuidOf{}; }
  /// 32 lower-case hexadecimal digits.
  std::string text() const {
    static constexpr char kHex[] = "0123456789abcdef";
    std::string out;
    for (uint8_t b : bytes) {
      out.push_back(kHex[b >> 4]);
      out.push_back(kHex[b & 15]);
    }
    return out;
  }
};

using ClusterId = UuidOf<struct ClusterTag>;  ///< made once, at founding
using StoreId = UuidOf<struct StoreTag>;      ///< made when a data directory is formatted
using GroupId = UuidOf<struct GroupTag>;      ///< one Raft group (one partition, or the catalog)
using TopicId = UuidOf<struct TopicTag>;      ///< one topic; a deleted name's successor has another

}  // namespace strandlog

template <class Tag>
struct std::hash<strandlog::Id<Tag>> {
  size_t operator()(const strandlog::Id<Tag>& id) const noexcept {
    return std::hash<uint64_t>{}(id.value);
  }
};

template <class Tag>
struct std::hash<strandlog::UuidOf<Tag>> {
  size_t operator()(const strandlog::UuidOf<Tag>& id) const noexcept {
    const auto words = std::bit_cast<std::array<uint64_t, 2>>(id.bytes);
    return words[0] ^ words[1];
  }
};
