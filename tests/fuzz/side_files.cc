// A store that has lost its journal, with forged files beside it.
#include "base/crc32c.h"
#include "store/engine/remnants.h"
#include "store/journal/end_record.h"
#include "store/journal/metadata_copy.h"
#include "store/journal/replica_summaries.h"
#include "store/journal/side_file.h"
#include "store/memory/base_image.h"
#include "tests/fuzz/damage.h"
#include "tests/fuzz/entries.h"
#include "tests/fuzz/store_check.h"

namespace strandlog::fuzz {
namespace {

void put_side_file(store::FakeDisk& disk, const char* path, ByteView bytes) {
  disk.put(path, std::vector<uint8_t>(bytes.begin(), bytes.end()));
}

/// Each item is a kind, an argument, a uid and a length. With the length 0, it describes a replica.
Bytes metadata_from(Input& input) {
  store::RoundHead head;
  head.fixed.number = RoundNumber{1};
  std::vector<uint8_t> payloads;
  for (size_t count = input.byte() % 8; count > 0; --count) {
    store::Item item{.kind = static_cast<store::ItemKind>(input.byte()), .argument = input.byte()};
    item.uid = Uid{input.byte()};
    const ByteView forged = input.take(input.byte());
    const std::vector<uint8_t> payload = forged.empty()
                                             ? store::encode_made(sample_spec(item.uid.value), {})
                                             : std::vector<uint8_t>(forged.begin(), forged.end());
    item.crc = store::holds_entries(item.kind) ? store::crc_of_headers(payload).value_or(0)
                                               : crc32c(payload);
    item.position = static_cast<uint32_t>(payloads.size());
    item.bytes = static_cast<uint32_t>(payload.size());
    payloads.insert(payloads.end(), payload.begin(), payload.end());
    head.items.push_back(item);
  }
  return store::encode_frame(sample_store_id(), std::move(head), payloads);
}

}  // namespace

// The items of METADATA, the number of the older checkpoint, and then the bytes of REMNANTS.
void feed_side_files(ByteView bytes) {
  Input input(bytes);
  store::FakeDisk disk = sample_store(kSampleStores - 1).disk;
  for (const std::string& path : files_below(disk, "journal/")) disk.erase(path);
  put_side_file(disk, store::kMetadataCopyFile, metadata_from(input));
  store::EndRecord end{.head = {}, .highest_term = Term{4}};
  end.head.fixed.number = RoundNumber{300};
  end.head.items = {store::SummaryWriter({}, {}, RoundNumber{input.byte()}).digest()};
  put_side_file(disk, store::kEndRecordFile, store::encode_end_record(sample_store_id(), end));
  put_side_file(disk, store::kRemnantsFile, input.rest());
  check_store(disk, nullptr, true);
}

}  // namespace strandlog::fuzz
