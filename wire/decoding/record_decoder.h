// RecordDecoder: turns keys and values in Confluent's framing into JSON.
#pragma once

#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "base/env.h"
#include "wire/decoding/registry.h"

namespace strandlog::decoding {

/// Of bytes that begin with a zero and a positive big-endian ID.
std::optional<int32_t> schema_id_of(std::string_view field);

/// Where a key or a value is from.
struct FieldSource {
  std::string_view topic = {};
  bool is_key = false;
  std::optional<std::string_view> schema_header = {};  ///< the last one named header_name()

  /// Serializers can put the schema's ID or GUID there, instead of in front of the field.
  std::string_view header_name() const { return is_key ? "__key_schema_id" : "__value_schema_id"; }
};

struct Decoded {
  SchemaName schema;
  std::string schema_type;   ///< empty if the schema is unknown
  Result<std::string> json;  ///< an error's text is short and printable
};

/// For several threads, but not for an event loop: it waits for the registry. It keeps up to 32 MiB
/// of schemas, and uses them for as long as the registry fails.
class RecordDecoder {
 public:
  static constexpr size_t kCacheBytes = 32u << 20;
  /// An ID never changes its schema, unless the registry has started afresh.
  static constexpr int64_t kRefreshMs = 300'000;
  /// An ID that has failed is not requested again for this long.
  static constexpr int64_t kRetryMs = 10'000;
  /// The same for all IDs after a request without a response. It is shorter, so that one ID that
  /// always fails leaves time for the others.
  static constexpr int64_t kPauseMs = 5000;

  /// `protobuf` may be null.
  RecordDecoder(Download download, Compiler protobuf, Clock& clock)
      : download_(std::move(download)), protobuf_(protobuf), clock_(clock) {}

  /// Nothing for a field without a schema ID, and for eight bytes that name the schema of another
  /// topic: those are an integer.
  std::optional<Decoded> decode(std::string_view field, const FieldSource& source = {});
  /// Why the last download failed, if that was in the last 25 seconds. It does not wait.
  std::optional<Error> recent_failure();

 private:
  /// With true, the entry is for fields that may be integers.
  using Key = std::pair<SchemaName, bool>;
  struct Entry {
    Key key;
    std::string type;
    Result<SchemaPtr> schema;
    Time expires;
    bool is_new = false;  ///< this copy is not from the cache
    bool is_of_other_topics = false;

    size_t bytes() const { return 1024 + (schema.ok() ? (*schema)->memory_bytes() : 0); }
  };

  Entry find_or_load(const Key& key);
  Entry load(const Key& key);
  // The caller holds the lock.
  Result<void> may_download(bool may_be_integer);
  void keep(const Entry& entry);

  const Download download_;
  const Compiler protobuf_;
  Clock& clock_;
  std::mutex mutex_;
  std::list<Entry> entries_;  ///< the least recently used first
  std::map<Key, std::list<Entry>::iterator> by_key_;
  size_t cached_bytes_ = 0;
  std::optional<Error> failure_;  ///< of the whole registry
  Time failed_at_;
  bool has_downloaded_ = false;
  int guesses_ = 0;  ///< downloads for possible integers, since one of those was decoded
  Time guessed_at_;
};

}  // namespace strandlog::decoding
