#include "wire/decoding/avro.h"

#include <bit>
#include <utility>

#include "base/bytes.h"
#include "base/endian.h"
#include "wire/decoding/avro_types.h"
#include "wire/decoding/json_writer.h"
#include "wire/decoding/logical_types.h"
#include "wire/decoding/payload_reader.h"

namespace strandlog::decoding {
namespace {
using Kind = AvroType::Kind;
using Logical = AvroType::Logical;

LogicalText logical_text(const AvroType& type, int64_t number) {
  if (type.logical == Logical::kNone) return std::nullopt;
  if (type.logical == Logical::kDate) return date_text(number);
  if (type.logical == Logical::kTime) return time_text(number, type.per_second);
  return timestamp_text(number, type.per_second, type.logical == Logical::kTimestamp ? "Z" : "");
}

LogicalText logical_text(const AvroType& type, std::string_view bytes) {
  if (type.logical == Logical::kDecimal) return decimal_text(bytes, type.scale);
  if (type.logical == Logical::kUuid) return uuid_text(bytes);
  if (type.logical != Logical::kBigDecimal) return std::nullopt;
  PayloadReader reader(bytes);
  const auto unscaled = reader.sized();
  const auto scale = reader.integer();
  return unscaled.ok() && scale.ok() ? decimal_text(*unscaled, *scale) : std::nullopt;
}

/// Every value but a union writes an item, so the writer's limits also bound time and recursion.
class AvroDecoder {
 public:
  AvroDecoder(const AvroTypes& types, std::string_view payload) : types_(types), in_(payload) {}

  Result<std::string> run() && {
    // Confluent's serializers write top-level bytes without their length.
    const AvroType& root = types_.all[types_.root];
    const bool is_raw = root.kind == Kind::kBytes;
    TRY(is_raw ? write_bytes(root, in_.take(in_.rest().size())) : read(types_.root));
    if (!in_.rest().empty()) return malformed("bytes are left after its end");
    return std::move(out_).finish();
  }

 private:
  Result<void> read(size_t index) {
    TRY(out_.check());
    const AvroType& type = types_.all[index];
    switch (type.kind) {
      case Kind::kNull:
        out_.literal("null");
        break;
      case Kind::kBoolean:
        return read_boolean();
      case Kind::kInt:
      case Kind::kLong:
        return read_integer(type);
      case Kind::kFloat:
        return read_real<float, uint32_t>();
      case Kind::kDouble:
        return read_real<double, uint64_t>();
      case Kind::kBytes:
      case Kind::kString:
        return write_bytes(type, in_.sized());
      case Kind::kFixed:
        return write_bytes(type, in_.take(type.size));
      case Kind::kRecord:
        return read_record(type);
      case Kind::kArray:
      case Kind::kMap:
        return read_blocks(type);
      case Kind::kEnum: {
        ASSIGN(const size_t symbol, in_.index(type.names.size(), "the enum symbol"));
        out_.string(type.names[symbol]);
        break;
      }
      case Kind::kUnion: {
        ASSIGN(const size_t branch, in_.index(type.children.size(), "the union branch"));
        return read(type.children[branch]);
      }
    }
    return {};
  }

  Result<void> read_boolean() {
    ASSIGN(const std::string_view byte, in_.take(1));
    if (static_cast<uint8_t>(byte.front()) > 1) return malformed("a boolean is neither 0 nor 1");
    out_.boolean(byte.front() == 1);
    return {};
  }

  Result<void> read_integer(const AvroType& type) {
    ASSIGN(const int64_t number, in_.integer());
    if (type.kind == Kind::kInt && !std::in_range<int32_t>(number))
      return malformed("an int has more than 32 bits");
    if (const LogicalText text = logical_text(type, number)) {
      out_.string(*text);
    } else {
      out_.number(number);
    }
    return {};
  }

  template <class Real, class Bits>
  Result<void> read_real() {
    ASSIGN(const std::string_view bytes, in_.take(sizeof(Bits)));
    out_.number(std::bit_cast<Real>(load_le<Bits>(view_of(bytes).data())));
    return {};
  }

  Result<void> write_bytes(const AvroType& type, const Result<std::string_view>& bytes) {
    if (!bytes.ok()) return bytes.error();
    if (type.kind == Kind::kString) {
      out_.string(*bytes);
    } else if (const LogicalText text = logical_text(type, *bytes)) {
      out_.string(*text);
    } else if (type.logical == Logical::kDuration && bytes->size() == 3 * sizeof(uint32_t)) {
      write_duration(*bytes);
    } else {
      out_.bytes(*bytes);
    }
    return {};
  }

  void write_duration(std::string_view bytes) {
    out_.open('{');
    for (const char* unit : {"months", "days", "milliseconds"}) {
      out_.key(unit);
      out_.number(load_le<uint32_t>(view_of(bytes).data()));
      bytes.remove_prefix(sizeof(uint32_t));
    }
    out_.close('}');
  }

  Result<void> read_record(const AvroType& type) {
    out_.open('{');
    for (size_t i = 0; i < type.children.size(); ++i) {
      out_.key(type.names[i]);
      TRY(read(type.children[i]));
    }
    out_.close('}');
    return {};
  }

  Result<void> read_blocks(const AvroType& type) {
    const bool is_map = type.kind == Kind::kMap;
    out_.open(is_map ? '{' : '[');
    while (true) {
      ASSIGN(const int64_t count, in_.integer());
      if (count == 0) break;
      if (count > int64_t{kMaxItems} || count < -int64_t{kMaxItems}) return too_many_items();
      if (count < 0) TRY(in_.integer());  // the block's size in bytes
      for (int64_t i = 0; i < std::abs(count); ++i) {
        if (is_map) {
          ASSIGN(const std::string_view key, in_.sized());
          out_.key(key);
        }
        TRY(read(type.children.front()));
      }
    }
    out_.close(is_map ? '}' : ']');
    return {};
  }

  const AvroTypes& types_;
  PayloadReader in_;
  JsonWriter out_;
};

class AvroSchema : public Schema {
 public:
  explicit AvroSchema(AvroTypes types) : types_(std::move(types)) {}
  Result<std::string> decode(std::string_view payload) const override {
    return AvroDecoder(types_, payload).run();
  }
  size_t memory_bytes() const override { return types_.memory_bytes; }

 private:
  const AvroTypes types_;
};

}  // namespace

Result<SchemaPtr> compile_avro(const std::vector<SchemaText>& texts) {
  ASSIGN(AvroTypes types, AvroTypes::parse(texts));
  return SchemaPtr(std::make_shared<AvroSchema>(std::move(types)));
}

}  // namespace strandlog::decoding
