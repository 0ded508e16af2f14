// Frames around messages, and the limits on what is read.
#include "wire/codec_common.h"

namespace strandlog::wire {

Bytes FrameBuilder::finish() {
  auto segments = message_.getSegmentsForOutput();
  size_t table = (segments.size() / 2 + 1) * sizeof(capnp::word);
  size_t size = kFrameHeader + table;
  for (auto segment : segments) size += segment.asBytes().size();

  auto memory = std::make_shared_for_overwrite<uint8_t[]>(size);
  uint8_t* out = memory.get() + kFrameHeader;
  std::memset(out, 0, table);
  store_le(out, static_cast<uint32_t>(segments.size() - 1));
  uint8_t* length = out + 4;
  out += table;
  for (auto segment : segments) {
    store_le(length, static_cast<uint32_t>(segment.size()));
    length += 4;
    std::memcpy(out, segment.asBytes().begin(), segment.asBytes().size());
    out += segment.asBytes().size();
  }
  MutableByteView frame(memory.get(), size);
  seal_frame(frame);
  return Bytes(std::shared_ptr<const void>(std::move(memory)), frame);
}

FrameReader::FrameReader(ByteView flat) : words_(flat.size() / sizeof(capnp::word)) {
  uint64_t* aligned = scratch_;
  if (words_ > kScratchWords) {
    large_.resize(words_);
    aligned = large_.data();
  }
  std::memcpy(aligned, flat.data(), flat.size());
  capnp::ReaderOptions options;
  options.traversalLimitInWords = std::max<uint64_t>(4 * words_, 64);
  options.nestingLimit = 16;
  reader_.emplace(kj::arrayPtr(reinterpret_cast<const capnp::word*>(aligned), words_), options);
}

void Reading::fail(Code code, const std::string& text) {
  if (!error_) error_ = Error{code, "control frame: " + text};
}

void Reading::unknown(const char* what, unsigned number) {
  fail(Code::kUnsupported, std::string("unknown ") + what + " " + std::to_string(number));
}

bool Reading::admit(size_t count) {
  if (error_) return false;
  if (count > kMaxListItems || count > items_left_) {
    fail(Code::kInvalidArgument, "list of " + std::to_string(count) + " items, at most " +
                                     std::to_string(std::min(kMaxListItems, items_left_)));
    return false;
  }
  items_left_ -= count;
  return true;
}

void read_value(capnp::Text::Reader text, std::string& value, Reading& reading) {
  if (text.size() > kMaxText)
    return reading.fail(Code::kInvalidArgument, "text of " + std::to_string(text.size()) +
                                                    " bytes, at most " + std::to_string(kMaxText));
  value.assign(text.begin(), text.size());
}

void read_value(capnp::Data::Reader bytes, std::string& value, Reading&) {
  value = text_of(ByteView(bytes.begin(), bytes.size()));
}

void read_value(capnp::Data::Reader bytes, security::PublicKey& key, Reading& reading) {
  if (bytes.size() != security::kKeyBytes)
    reading.fail(Code::kInvalidArgument, "a key has 32 bytes");
  read_value(bytes, key.bytes, reading);
}

void check_fields(Software& software) {
  constexpr size_t kMaxVersion = 64;
  constexpr size_t kMaxAddress = 255;
  if (software.supported_level == 0) software = {};
  size_t kept = 0;
  std::erase_if(software.kafka_listeners, [&](const auto& one) {
    return one.first.size() > kMaxAddress || one.second.size() > kMaxAddress ||
           ++kept > kMaxKafkaListeners;
  });
  software.version = software.version.substr(0, kMaxVersion);
  software.kafka_address = software.kafka_address.substr(0, kMaxAddress);
  software.rack = software.rack.substr(0, kMaxRackBytes);
}

}  // namespace strandlog::wire
