// How single fields are written and read. The generated put_fields() and read_fields() call these.
#pragma once

#include <capnp/message.h>

#include <optional>
#include <set>
#include <string>
#include <type_traits>

#include "base/endian.h"
#include "wire/codec_rules.h"

namespace strandlog::wire {

constexpr size_t kMaxListItems = 65536;
constexpr size_t kMaxText = 64u << 10;

// ------------------------------------------------------------------------------------- writing

template <class Items>
unsigned count_of(const Items& items) {
  return static_cast<unsigned>(items.size());
}

inline kj::StringPtr text_ptr(const std::string& text) { return {text.data(), text.size()}; }
inline capnp::Data::Reader data_ptr(const std::string& bytes) {
  return {view_of(bytes).data(), bytes.size()};
}
inline capnp::Data::Reader data_ptr(const security::PublicKey& key) { return data_ptr(key.bytes); }

template <class Raw, class T>
Raw to_raw(const T& value) {
  if constexpr (std::is_enum_v<T>) {
    return static_cast<Raw>(value);
  } else if constexpr (std::is_same_v<T, std::optional<uint64_t>>) {
    return value ? static_cast<int64_t>(std::min<uint64_t>(*value, INT64_MAX)) : -1;
  } else if constexpr (std::is_same_v<T, Raw>) {
    return value;
  } else {
    return value.value;
  }
}

template <class T>
const T* if_given(const T& value) {
  return &value;
}
template <class T>
const T* if_given(const std::optional<T>& value) {
  return value ? &*value : nullptr;
}

template <class Tag, class Builder>
void put_group(const UuidOf<Tag>& id, Builder builder) {
  builder.setA(load_le<uint64_t>(id.bytes.data()));
  builder.setB(load_le<uint64_t>(id.bytes.data() + 8));
}
template <class Builder>
void put_group(const TopicPartition& where, Builder builder) {
  put_group(where.topic, builder.getTopic());
  builder.setPartition(where.partition);
}

template <class Items, class List>
void put_list(const Items& items, List list) {
  using Element = decltype(list[0]);
  unsigned next = 0;
  for (const auto& item : items) {
    if constexpr (std::is_arithmetic_v<Element>) {
      list.set(next++, to_raw<Element>(item));
    } else if constexpr (std::is_same_v<Element, capnp::Text::Builder>) {
      list.set(next++, text_ptr(item));
    } else if constexpr (std::is_same_v<Element, capnp::Data::Builder>) {
      list.set(next++, data_ptr(item));
    } else {
      put_fields(item, list[next++]);
    }
  }
}

// ------------------------------------------------------------------------------------- reading

/// One frame being read. It keeps the first error, and later lists are empty, so the readers need
/// no error path of their own.
class Reading {
 public:
  /// A list item takes at least a word, so `items` is the size of the message in words. That limits
  /// lists whose items have no size.
  explicit Reading(size_t items) : items_left_(items) {}

  void fail(Code code, const std::string& text);
  /// kUnsupported.
  void unknown(const char* what, unsigned number);
  const std::optional<Error>& error() const { return error_; }
  /// True when a list of `count` may be read.
  bool admit(size_t count);

 private:
  std::optional<Error> error_;
  size_t items_left_;
};

void read_value(capnp::Text::Reader text, std::string& value, Reading& reading);
/// Bounded by the reader's traversal limit only.
void read_value(capnp::Data::Reader bytes, std::string& value, Reading& reading);
void read_value(capnp::Data::Reader bytes, security::PublicKey& key, Reading& reading);
inline void read_value(int64_t raw, std::optional<uint64_t>& limit, Reading& /*reading*/) {
  if (raw >= 0) limit = static_cast<uint64_t>(raw);
}
template <class Tag>
void read_value(uint64_t raw, Id<Tag>& id, Reading& /*reading*/) {
  id.value = raw;
}
template <class Raw, class T>
void read_value(const Raw& raw, T& value, Reading& reading) {
  if constexpr (std::is_enum_v<T>) {
    constexpr EnumRange<T> kRange = range_of(T{});
    const auto number = static_cast<unsigned>(raw);
    const bool is_known = number >= static_cast<unsigned>(kRange.first) &&
                          number <= static_cast<unsigned>(kRange.last);
    if (!is_known) reading.unknown(kRange.name, number);
    value = is_known ? static_cast<T>(number) : kRange.first;
  } else if constexpr (std::is_same_v<Raw, T>) {
    value = raw;
  } else {
    read_fields(raw, value, reading);
  }
}

template <class Reader, class Tag>
void read_group(Reader reader, UuidOf<Tag>& id) {
  store_le<uint64_t>(id.bytes.data(), reader.getA());
  store_le<uint64_t>(id.bytes.data() + 8, reader.getB());
}
template <class Reader>
void read_group(Reader reader, TopicPartition& where) {
  read_group(reader.getTopic(), where.topic);
  where.partition = reader.getPartition();
}

template <class Reader, class T>
void read_struct(Reader reader, bool /*is_given*/, T& value, Reading& reading) {
  read_fields(reader, value, reading);
}
template <class Reader, class T>
void read_struct(Reader reader, bool is_given, std::optional<T>& value, Reading& reading) {
  // Clang takes a nested struct with member initializers for one without a default constructor.
  if (is_given) read_fields(reader, value.emplace(T{}), reading);
}

template <class List, class T>
void read_list(List list, std::vector<T>& items, Reading& reading) {
  if (!reading.admit(list.size())) return;
  items.resize(list.size());
  for (unsigned i = 0; i < list.size(); ++i) read_value(list[i], items[i], reading);
}
template <class List, class T>
void read_list(List list, std::set<T>& items, Reading& reading) {
  std::vector<T> all;
  read_list(list, all, reading);
  items = {all.begin(), all.end()};
}
template <class List, class T>
void read_list(List list, std::map<std::string, T>& items, Reading& reading) {
  if (!reading.admit(list.size())) return;
  for (const auto one : list) {
    std::pair item(std::string(), T{});
    read_fields(one, item, reading);
    if (!items.insert(std::move(item)).second)
      reading.fail(Code::kInvalidArgument, "twice the same key");
  }
}

}  // namespace strandlog::wire
