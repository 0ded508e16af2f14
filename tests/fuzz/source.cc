// What a link reads: its source's responses, and the file that describes the source.

#include "base/crc32c.h"
#include "base/endian.h"
#include "base/security/scram.h"
#include "broker/link/copied_entries.h"
#include "broker/link/log_comparison.h"
#include "broker/queue/delivery_state.h"
#include "tests/fuzz/entries.h"
#include "tests/fuzz/input.h"
#include "wire/kafka/codec.h"
#include "wire/source/profile.h"

namespace strandlog::fuzz {
namespace {

Bytes with_right_batch_crcs(ByteView batches) {
  constexpr size_t kLengthAt = 8, kLengthEnd = 12;
  std::vector<uint8_t> bytes(batches.begin(), batches.end());
  for (MutableByteView rest = bytes; rest.size() >= kBatchHeaderBytes;) {
    const size_t size = kLengthEnd + load_be<uint32_t>(&rest[kLengthAt]);
    if (size < kBatchHeaderBytes || size > rest.size()) break;
    store_be(&rest[kBatchCrcBegin - sizeof(uint32_t)],
             crc32c(rest.first(size).subspan(kBatchCrcBegin)));
    rest = rest.subspan(size);
  }
  return Bytes::take(std::move(bytes));
}

/// Whatever is copied compares as equal to its source.
void copy_and_compare(kafka::FetchResponse::Partition fetched, Offset from) {
  using broker::LogComparison;
  for (Bytes& piece : fetched.records.pieces) piece = with_right_batch_crcs(piece);
  const auto batches = broker::fetched_batches(fetched, from);
  if (!batches.ok() || batches->empty()) return;
  CHECK(broker::has_whole_batch(fetched.records));
  (void)broker::OffsetContent::at(from, batches->front()).ok();
  broker::CopiedEntries copied(from);
  if (!copied.add(*batches).ok() || copied.end >= broker::kMaxSourceOffset) return;
  kafka::FetchResponse::Partition stored;
  Offset end = from;
  for (broker::CopiedEntry& entry : copied.entries) {
    set_base_offset(entry.body, std::exchange(end, end.plus(entry.offsets)));
    stored.records.pieces.push_back(Bytes::take(std::move(entry.body)));
  }
  CHECK(end == batches->back().end());
  LogComparison comparison(from, end, false, 1);
  comparison.add(LogComparison::kSource, *batches, end);
  comparison.add(LogComparison::kCopy, broker::fetched_batches(stored, from).value(), end);
  while (!comparison.is_done() && comparison.step().ok()) CHECK(!comparison.needs());
  CHECK(comparison.difference().empty());
}

// Its image is a restore point, which the target "archive" covers.
void read_link_state(const kafka::LinkStateResponse& page) {
  for (const auto& queue : page.queues) {
    for (const auto& partition : queue.partitions) {
      const auto state = broker::import_delivery(partition.delivery);
      if (state.ok()) CHECK(state->extent() >= state->start());
    }
  }
}

}  // namespace

// The input is an API key, a version, an offset and a response. The key 255 stands for LinkState.
void feed_source_response(ByteView input) {
  Input fields(input);
  const int16_t key = fields.byte(), version = fields.byte();
  const Offset from{fields.byte()};
  kafka::AllRequests::for_each([&]<class Request>(std::type_identity<Request>) {
    if (key != (Request::kApi.is_private() ? UINT8_MAX : Request::kApi.key) ||
        !Request::kApi.serves(version))
      return;
    const auto response = kafka::decode_response<Request>(Bytes::copy(fields.rest()), version, 0);
    if (!response.ok()) return;
    if constexpr (std::is_same_v<Request, kafka::FetchRequest>) {
      for (const auto& topic : response->topics) {
        for (const auto& partition : topic.partitions) copy_and_compare(partition, from);
      }
    } else if constexpr (std::is_same_v<Request, kafka::LinkStateRequest>) {
      read_link_state(*response);
    } else if constexpr (std::is_same_v<Request, kafka::SaslAuthenticateRequest>) {
      security::ScramClient client(security::Hash::kSha256, "user", "n");
      (void)client.prove(response->token, "password").ok();
      CHECK(!client.finish(response->token).ok());
    }
  });
}

void feed_source_profile(ByteView input) {
  const auto profile = wire::SourceProfile::parse(text_of(input), "/");
  if (!profile.ok()) return;
  CHECK(!profile->servers.empty());
  CHECK(!profile->tls || profile->tls->checks_host || !profile->tls->authorities.empty());
}

}  // namespace strandlog::fuzz
