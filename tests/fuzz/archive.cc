// All that comes from a bucket, and the credentials file.
#include "base/crc32c.h"
#include "store/archive/restore_point.h"
#include "store/bucket/s3_protocol.h"
#include "store/codec.h"
#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

void feed_archive(ByteView input) {
  const std::string text(text_of(input));
  const std::string sealed =
      std::string(text_of(store::FieldWriter().number(crc32c(input)).take())) + text;
  if (const auto point = store::RestorePoint::decode(view_of(sealed)); point.ok())
    CHECK(store::RestorePoint::decode(point->encode()).value() == *point);
  if (const auto log = store::RemoteLog::decode(input); log.ok()) {
    CHECK(store::RemoteLog::decode(log->encode()).value() == *log);
    CHECK(log->needed().empty() == log->empty());
    for (const store::RemoteNode& node : log->nodes)
      CHECK(!store::download_node(*log, node, {}).check(input).ok());
  }
  if (const auto pin = store::decode_pin(input); pin.ok())
    CHECK(store::decode_pin(store::encode_pin(*pin)).value() == *pin);
  if (const auto object = store::LogObject::parse(text)) CHECK(text.ends_with(object->name()));
  if (const auto pack = store::PackName::parse(text)) CHECK(text.ends_with(pack->name()));
  if (const auto pin = store::PinName::parse(text)) CHECK(pin->url() == text);
  if (const auto one = store::PartitionPoint::decode(text); one.ok())
    CHECK(store::PartitionPoint::decode(one->encode()).value() == *one);
  if (const auto name = store::PointName::parse(text)) CHECK(name->url() == text);
  if (const auto url = store::normalize_archive_url(text); url.ok())
    CHECK(url->find("/../") == std::string::npos);
  if (const auto keys = store::parse_s3_credentials(text); keys.ok())
    CHECK(keys->key_id.find('\r') == std::string::npos);
  CHECK(store::LogObject{}.check(input, {}).ok() == input.empty());
  const auto page = store::read_s3_response({store::ObjectRequest::Kind::kList, "s3://b/p/"},
                                            {200, Bytes::copy(input)});
  for (size_t i = 0; page.ok() && i < page->urls.size(); ++i)
    CHECK(page->urls[i].starts_with("s3://b/p/"));
}

}  // namespace strandlog::fuzz
