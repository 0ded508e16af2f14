// What the codec files share: building a frame, and reading one within limits.
#pragma once

#include <capnp/message.h>
#include <capnp/serialize.h>

#include <optional>
#include <string>
#include <vector>

#include "wire/codec.h"
#include "wire/codec_fields.h"
#include "wire/frame.h"
// After the functions that it calls.
#include "wire/schema/fields.h"

namespace strandlog::wire {

/// A message under construction; small ones never leave the stack.
class FrameBuilder {
 public:
  FrameBuilder() : message_(kj::arrayPtr(scratch_, kScratchWords)) {}

  template <class Root>
  typename Root::Builder root(schema::RootKind kind) {
    auto root = message_.initRoot<Root>();
    root.setKind(kind);
    root.setVersion(kWireVersion);
    return root;
  }
  /// The sealed frame of what was built.
  Bytes finish();

 private:
  static constexpr size_t kScratchWords = 1024;
  capnp::word scratch_[kScratchWords] = {};
  capnp::MallocMessageBuilder message_;
};

template <class Root, class T>
Bytes encode_frame(schema::RootKind kind, const T& value) {
  FrameBuilder frame;
  put_fields(value, frame.root<Root>(kind));
  return frame.finish();
}

/// An open frame's message in aligned memory with the reader's limits set.
class FrameReader {
 public:
  /// `flat` comes from open_frame().
  explicit FrameReader(ByteView flat);

  size_t words() const { return words_; }
  template <class Root>
  typename Root::Reader root() {
    return reader_->getRoot<Root>();
  }

 private:
  static constexpr size_t kScratchWords = 1024;
  size_t words_;
  uint64_t scratch_[kScratchWords];
  std::vector<uint64_t> large_;
  std::optional<capnp::FlatArrayMessageReader> reader_;
};

/// Opens `frame`, checks that its root is a `kind` of this version, and calls
/// `read(root, value, reading)`. Fails if that does, or if Cap'n Proto finds the frame malformed.
template <class Root, class T, class Read>
Result<T> decode_frame(ByteView frame, schema::RootKind kind, Read read) {
  auto flat = open_frame(frame);
  if (!flat.ok()) return flat.error();
  try {
    FrameReader message(*flat);
    Reading reading(message.words());
    auto root = message.root<Root>();
    if (root.getKind() != kind)
      return Error{Code::kInvalidArgument,
                   "control frame: holds root " +
                       std::to_string(static_cast<unsigned>(root.getKind())) + ", expected " +
                       std::to_string(static_cast<unsigned>(kind))};
    if (root.getVersion() != kWireVersion)
      return Error{Code::kUnsupported, "control frame: wire version " +
                                           std::to_string(root.getVersion()) + ", this build has " +
                                           std::to_string(kWireVersion)};
    T value;
    read(root, value, reading);
    if (reading.error()) return *reading.error();
    return value;
  } catch (const kj::Exception& e) {
    return Error{Code::kInvalidArgument,
                 std::string("control frame: ") + e.getDescription().cStr()};
  }
}

template <class Root, class T>
Result<T> decode_frame(ByteView frame, schema::RootKind kind) {
  return decode_frame<Root, T>(frame, kind, [](auto root, T& value, Reading& reading) {
    read_fields(root, value, reading);
  });
}

}  // namespace strandlog::wire
