#include "tests/sim/served_shapes.h"

#include <map>

#include "base/endian.h"
#include "base/record_batch.h"
#include "base/transaction_marker.h"
#include "wire/kafka/codec.h"

namespace strandlog::sim {
namespace {

std::string joined_text(const std::vector<Bytes>& pieces) {
  std::string all;
  for (const Bytes& piece : pieces) all += piece.text();
  return all;
}

std::string fault_in_batches(const kafka::FetchResponse::Partition& partition, int64_t from,
                             const std::function<bool()>& may_have_dropped_marker) {
  constexpr size_t kBytesBeforeLength = 12;
  const std::string all = joined_text(partition.records.pieces);
  int64_t previous_end = 0;
  bool was_empty = false;
  for (ByteView rest = view_of(all); !rest.empty();) {
    const size_t size = kBytesBeforeLength + load_be<uint32_t>(rest.data() + sizeof(int64_t));
    const BatchHeader header = decode_batch_header(rest.first(size)).value();
    rest = rest.subspan(size);
    const auto base = static_cast<int64_t>(header.base_offset.value);
    const int64_t end = base + header.last_offset_delta + 1;
    if (end <= from) return "a batch ends before the fetch offset";
    if (base < previous_end) return "two batches overlap";
    if (end > partition.high_watermark) return "a batch ends after the high watermark";
    if (was_empty && header.record_count == 0) return "empty batches follow each other";
    const bool is_invented = (header.attributes & BatchHeader::kControl) != 0 &&
                             header.producer_id == Marker::kGapProducer;
    if (is_invented &&
        (end != base + 1 || end != partition.last_stable_offset || !may_have_dropped_marker()))
      return "it has a control batch that no producer wrote";
    previous_end = end;
    was_empty = header.record_count == 0;
  }
  return {};
}

}  // namespace

std::string fault_in_served_shape(const std::vector<Bytes>& request, const Bytes& response,
                                  const std::function<bool()>& may_have_dropped_marker) {
  const Bytes frame = Bytes::copy(joined_text(request).substr(sizeof(int32_t)));
  const auto raw = kafka::decode_header(frame);
  if (response.empty() || !raw.ok() || raw->header.key != kafka::FetchRequest::kApi.key) return {};
  const auto asked = kafka::decode_request<kafka::FetchRequest>(*raw).value();
  std::map<std::pair<std::string, int32_t>, int64_t> offsets;
  for (const auto& topic : asked.topics) {
    for (const auto& one : topic.partitions) offsets[{topic.name, one.index}] = one.offset;
  }
  const auto fetched = kafka::decode_response<kafka::FetchRequest>(response, raw->header.version,
                                                                   raw->header.correlation_id)
                           .value();
  for (const auto& topic : fetched.topics) {
    for (const auto& one : topic.partitions) {
      const int64_t from = offsets[{topic.name, one.index}];
      const std::string fault = fault_in_batches(one, from, may_have_dropped_marker);
      if (!fault.empty())
        return "I70: in the response to a fetch at " + std::to_string(from) + ", " + fault;
    }
  }
  return {};
}

}  // namespace strandlog::sim
