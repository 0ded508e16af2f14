// The control batch that ends a transaction.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"

namespace strandlog {

/// The body of an entry of kind kMarker: a Kafka control batch.
struct Marker {
  /// No producer has this ID. Its markers take the offsets at which a link's source has no
  /// committed record.
  static constexpr int64_t kGapProducer = INT64_MAX;

  /// From feature level 24, a link copies a source's transactions under their producer ID and these
  /// bits. All those of a producer form one transaction here, which markers without offsets commit
  /// piece by piece.
  static constexpr int64_t kCopiedProducer = int64_t{3} << 61;
  static bool is_copied(int64_t producer) {
    return producer >= kCopiedProducer && producer != kGapProducer;
  }
  struct Position {
    Index index;
    Offset offset;
    bool operator==(const Position&) const = default;
  };

  int64_t producer = -1;
  int16_t epoch = 0;
  /// The coordinator's number for the transaction. It rises with each one of a producer.
  uint64_t serial = 0;
  bool commits = false;
  /// A forced recovery has aborted the transaction, which may have been committed.
  bool has_lost_outcome = false;
  /// Of a copied producer: its batches before this entry are committed. With `commits`, the others
  /// stay open.
  std::optional<Position> rest = {};
  bool operator==(const Marker&) const = default;

  /// Its control record has the last of the offsets.
  std::vector<uint8_t> encode(int64_t timestamp_ms, int32_t offsets = 1) const;
  static std::optional<Marker> decode(ByteView body);
};

}  // namespace strandlog
