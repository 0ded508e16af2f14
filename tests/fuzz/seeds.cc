// Seeds: batches, packed bytes, runs, command lines, and damage to the sample stores.
#include "tests/fuzz/seeds.h"

#include "base/record_batch.h"
#include "broker/keys/key_head.h"
#include "broker/keys/key_page.h"
#include "broker/queue/delivery_state.h"
#include "store/archive/restore_point.h"
#include "store/format/segment_format.h"
#include "store/memory/segment_reference.h"
#include "tests/fuzz/damage.h"
#include "tests/fuzz/repairs.h"
#include "tests/fuzz/sample_store.h"
#include "wire/codec.h"
#include "wire/kafka/codec.h"

namespace strandlog::fuzz {
namespace {

using Bytes8 = std::vector<uint8_t>;

class Writer {
 public:
  Writer& byte(uint64_t value) { return number(value, 1); }
  Writer& number(uint64_t value, size_t bytes) {
    for (size_t i = 0; i < bytes; ++i) out_.push_back(static_cast<uint8_t>(value >> (8 * i)));
    return *this;
  }
  Writer& bytes(ByteView bytes) {
    out_.insert(out_.end(), bytes.begin(), bytes.end());
    return *this;
  }
  Writer& op(Damage damage, uint64_t file, uint64_t page) {
    return byte(static_cast<uint8_t>(damage)).byte(file).byte(page);
  }
  std::vector<uint8_t> take() { return std::move(out_); }

 private:
  std::vector<uint8_t> out_;
};

// ------------------------------------------------------------------------- batches and packed
// bytes

BatchBuilder sample_records() {
  BatchBuilder builder;
  CHECK(builder.add({.timestamp_ms = 1700000000000, .key = view_of("k"), .value = view_of("v1")})
            .ok());
  RecordView headed{.timestamp_ms = 1700000000007,
                    .value = view_of(std::string_view("aaaaaaaaaa"))};
  headed.headers = {{"trace", view_of("7")}, {"trace", std::nullopt}};
  CHECK(builder.add(headed).ok());
  CHECK(builder.add({.timestamp_ms = -1}).ok());
  return builder;
}

void add_batches(std::vector<Seed>& seeds) {
  BatchBuilder builder = sample_records();
  for (uint8_t codec = 0; codec < kCodecCount; ++codec) {
    seeds.push_back({"batch", builder.build(static_cast<Codec>(codec), {5, 1, 9}).value()});
    auto packed_later = builder.build(Codec::kNone).value();
    packed_later[21] = 0x80;  // the target packs the records itself
    packed_later[22] = codec;
    seeds.push_back({"batch", packed_later});
  }
}

void add_codecs(std::vector<Seed>& seeds) {
  std::string text = "a text that repeats, a text that repeats, and repeats; ";
  for (int i = 0; i < 4; ++i) text += text;
  for (uint8_t codec = 0; codec < kCodecCount; ++codec) {
    auto packed = compress(static_cast<Codec>(codec), view_of(text)).value();
    packed.resize(std::min<size_t>(packed.size(), 400));
    seeds.push_back({"codecs", Writer().byte(codec).byte(18).bytes(packed).take()});
    seeds.push_back(
        {"codecs", Writer().byte(codec).byte(140).bytes(view_of(text).first(100)).take()});
  }
}

// ------------------------------------------------------------------------------------ entries, INI

void add_entries(std::vector<Seed>& seeds) {
  const Snapshot& last = sample_store(1).snapshots.back();
  for (const auto& [uid, held] : last.replicas) {
    Writer writer;
    writer.byte(uid.value).number(0, 2);
    for (const auto& entry : held.entries) writer.bytes(entry);
    seeds.push_back({"entry", writer.take()});
  }
}

void add_segment_references(std::vector<Seed>& seeds) {
  Bytes8 summaries;
  store::SegmentRange range{Index{1}, Term{1}, Offset{}, {}, store::kSegmentHeaderBytes, 0};
  for (const auto& entry : sample_store(1).snapshots.back().replicas.at(Uid{1}).entries) {
    const EntryHeader h = decode_entry_header(entry, sample_spec(1).group).value();
    store::append_summary(h, entry, summaries);
    range.end = {h.index, h.term, h.next_offset(), h.chain, h.append_time_ms};
    range.end_position += entry.size();
    range.bytes += entry.size();
    seeds.push_back({"segment_reference", store::encode_segment_reference({{range}, summaries})});
  }
}

void add_side_files(std::vector<Seed>& seeds) {
  for (const uint8_t older_image : {uint8_t{0}, uint8_t{20}})
    seeds.push_back({"side_files", Bytes8{2, 6, 2, 1, 0, 6, 2, 2, 0, older_image}});
}

void add_http_targets(std::vector<Seed>& seeds) {
  for (const std::string text : {"/", "/api/v1/groups/a%2Fb", "/records?offset=5&limit=%31"})
    seeds.push_back({"http_target", Bytes8(text.begin(), text.end())});
}

void add_credentials(std::vector<Seed>& seeds) {
  const std::string key(64, 'a');
  const std::string file = "own secret-" + key + "\nlistener secret-" + key + "\ncluster pub-" +
                           key + " # c\nbroker 1 pub-" + key + "\nadmin a pub-" + key +
                           "\nadmin a SCRAM-SHA-256 4096 00 " + key + " " + key + "\n";
  const std::string scram =
      "n,,n=a=2Cb,r=client\nc=biws,r=clientserver,p=" + std::string(43, 'A') + "=";
  for (const std::string& text : {file, scram, std::string("\0user\0password", 14)})
    seeds.push_back({"credentials", Bytes8(text.begin(), text.end())});
}

void add_log_states(std::vector<Seed>& seeds) {
  const auto prefix = std::make_shared<const store::CompactedPrefix>(store::CompactedPrefix{
      Offset{1}, {{Index{5}, Offset{4}, 90, 2}, {Index{7}, Offset{9}, 80, 1, 3, 4, 5}}});
  seeds.push_back({"log_state", store::encode_trim_entry({Index{4}, Term{1}, Offset{9}}, prefix)});
  auto in_a_pass = std::make_shared<store::CompactedPrefix>(*prefix);
  in_a_pass->parts.front().index = Index{8};
  in_a_pass->dirty_from = Offset{4};
  in_a_pass->pass = {Index{7}, Offset{12}};
  in_a_pass->marked_end = Offset{12};
  seeds.push_back(
      {"log_state", store::encode_trim_entry({Index{4}, Term{1}, Offset{9}}, in_a_pass)});
  const Bytes8 marker = Marker{7, 1, 2, false}.encode(0);
  seeds.push_back({"log_state", marker});
  const store::RestorePoint point{.topics = {{{}, "t", {}, 1, {{"a", "b"}}, {}, {{.creation = 1}}}},
                                  .requests = {"r"}};
  for (const std::string& text : std::vector<std::string>{
           std::string(point.encode().text().substr(4)),
           store::PointName{{"s3://b", std::string(32, 'a')}}.url(),
           store::LogObject{{}, {{1}, 2}, {3}}.name(),
           "[default]\naws_access_key_id=i\naws_secret_access_key=s",
           "<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>p/k</Key></Contents></"
           "ListBucketResult>"})
    seeds.push_back({"archive", {text.begin(), text.end()}});
  store::RemoteLog remote;
  CHECK(store::append_objects(remote, {"s3://b", "a"}, {{.name = "1", .end = {{3}, 9, 3}}}).ok());
  seeds.push_back({"archive", remote.encode()});
  store::RestorePoint whole = point;
  whole.steady_ms = 1;
  whole.catalog = whole.group_logs.emplace_back(store::LogPosition{{{1}}, {{2}, {3}}});
  whole.topics.front().former_queues.push_back({"q", {{4}}, {5}});
  const std::string third_format(whole.encode().text().substr(4));
  seeds.push_back({"archive", {third_format.begin(), third_format.end()}});
  for (const char* rest : {"=5,7", ".ends1=3,4,", "=t,3,9"}) {
    const std::string row = TopicId{}.text() + rest;
    seeds.push_back({"catalog_state", {row.begin(), row.end()}});
  }
  seeds.push_back({"queue_state", {1, 0, 0, 0, 'q', 7, 1, 0xac, 2, 2, 2, 1, 3, 0, 4, 1, 1, 3, 9}});
  seeds.push_back({"queue_state", {1,  0, 0, 0, 113, 7, 2, 30, 2, 1, 1,  1, 1, 3, 9,  2, 1,
                                   40, 5, 6, 1, 6,   8, 1, 10, 4, 3, 50, 7, 1, 1, 20, 2, 2,
                                   65, 0, 0, 0, 0,   0, 0, 0,  1, 4, 2,  1, 1, 4, 90}});
  broker::DeliveryState scheduled(Offset{90});
  scheduled.is_extended = true;
  scheduled.schedule = {{.id = 7, .begin = {3}, .end = {90}, .released = {1000, {2}}, .count = 2}};
  scheduled.schedule.behind.insert({70});
  seeds.push_back({"queue_state", broker::encode_queue_updates({scheduled.whole("q", {})})});
  scheduled.begin_paging();
  for (size_t part = 0; part < broker::kPagedParts; ++part)
    scheduled.paged(part).put({.begin = {4},
                               .end = {5},
                               .status = broker::DeliveryRange::Status::kRetry,
                               .retry_at_ms = 9,
                               .key = 3});
  seeds.push_back({"queue_state", broker::encode_queue_updates(
                                      {scheduled.whole("q", {}), scheduled.changes("q", {})})});
  for (const std::string_view time : {"2027-01-01T01:00:00.5+01:00", "1798761600000.25"})
    seeds.push_back({"queue_state", {time.begin(), time.end()}});
  broker::PageWriter pages;
  pages.add({{1, false, "key"}, {{3}}});
  pages.add({{1, false, "key"}, {{300}, 0, true}});
  pages.add({{2, true, "id"}, {{4}, 1'700'000'000'000}});
  pages.finish();
  const broker::KeyHead head{.replica = {1},
                             .placement = {},
                             .end = {9},
                             .last_run_id = 2,
                             .runs = {{1, {0}, {2}, {9}, 40, 1}},
                             .losses = {{{3}, {4}}},
                             .unused = {{2, 5}}};
  for (const Bytes& row : {pages.pages().front(), head.encode()})
    seeds.push_back({"key_index", {row.view().begin(), row.view().end()}});
  store::ProducerTable table;
  // A marker's bytes also pass for a transactional batch.
  table.add({.kind = EntryKind::kData,
             .record_count = 1,
             .index = Index{1},
             .term = {},
             .base_offset = {}},
            marker);
  table.add({.kind = EntryKind::kMarker,
             .record_count = 1,
             .index = Index{3},
             .term = {},
             .base_offset = Offset{1}},
            marker);
  seeds.push_back({"log_state", table.encode()});
  for (const wire::TransactionRow& row :
       {wire::TransactionRow{
            wire::TransactionState{.id = "t", .partitions = {{}}, .groups = {"g"}}},
        wire::TransactionRow{wire::PendingOffsets{"g", 1, 2, 3, {{}}}}}) {
    const Bytes frame = wire::encode_transaction_row(row);
    seeds.push_back({"transaction_row", Bytes8(frame.data(), frame.data() + frame.size())});
  }
}

void add_kafka_requests(std::vector<Seed>& seeds) {
  kafka::AllRequests::for_each([&]<class Request>(std::type_identity<Request>) {
    for (const int16_t version : {Request::kApi.min_version, Request::kApi.max_version}) {
      const Bytes frame = kafka::encode_request(Request{}, version, 1, "seed").at(0);
      seeds.push_back({"kafka_request", Bytes8(frame.data() + 4, frame.data() + frame.size())});
    }
  });
}

void add_link_state(std::vector<Seed>& seeds) {
  const kafka::LinkStateResponse page{
      .queues = {
          {.name = "q",
           .partitions = {{.delivery = broker::export_delivery(broker::DeliveryState({3}))}}}}};
  Bytes8 seed{UINT8_MAX, 0, 0};
  const Bytes frame = kafka::encode_response<kafka::LinkStateRequest>(page, 0, 0).at(0);
  seed.insert(seed.end(), frame.data() + sizeof(int32_t), frame.data() + frame.size());
  seeds.push_back({"source_response", std::move(seed)});
}

void add_options(std::vector<Seed>& seeds) {
  std::string zero(1, '\0'), end("\xff");
  std::string flags = "--data.dir=/x y" + zero + "-Hk=v" + zero + "-H" + zero + "l=w,z" + zero +
                      "--allow" + zero + "--seeds=a:1,b:2" + zero + "topic" + zero + "--" + zero +
                      "--x";
  std::string variables = "STRANDLOG_DELAY=250ms" + zero + "STRANDLOG_ACKS=1";
  std::string file =
      "# comment\n[broker]\nid = -3\n[]\ncache.bytes = 16 MiB # more\nheader=a\nheader = b # c\n"
      "allow=on\ninner = \"quoted \\\"text\\\"\\n\"\n";
  for (const std::string& text :
       {flags + end + variables + end + file + end + "b.conf", flags, end + variables,
        end + end + file, std::string("--delay=x"), std::string("-d") + zero + " #;\" "}) {
    seeds.push_back({"options", Bytes8(text.begin(), text.end())});
  }
}

// ------------------------------------------------------------------------------------------ stores

// Every page of a file that is not empty, without the zeroes at its end, as damage to an empty
// store.
void write_file(Writer& writer, ByteView file, uint64_t number) {
  for (size_t page = 0; page * 4096 < file.size(); ++page) {
    ByteView bytes = file.subspan(page * 4096, std::min<size_t>(4096, file.size() - page * 4096));
    while (!bytes.empty() && bytes.back() == 0) bytes = bytes.first(bytes.size() - 1);
    if (bytes.empty()) continue;
    writer.op(Damage::kWrite, number, page).number(0, 2).number(bytes.size(), 2).bytes(bytes);
  }
}

Bytes8 whole_journal(size_t sample, uint8_t repairs) {
  Writer writer;
  writer.byte(0).byte(repairs);
  const store::FakeDisk& disk = sample_store(sample).disk;
  uint64_t number = 0;
  for (const std::string& path : files_below(disk, "journal/")) {
    write_file(writer, disk.bytes_of(path), number++);
  }
  return writer.take();
}

constexpr uint8_t kRepairAll = 31;

void add_journals(std::vector<Seed>& seeds) {
  seeds.push_back({"journal", whole_journal(1, 0)});
  seeds.push_back({"journal", whole_journal(1, kRepairAll)});
  for (uint8_t sample = 1; sample < kSampleStores; ++sample) {
    auto add = [&](Writer& writer) { seeds.push_back({"journal", writer.take()}); };
    Writer honest, mixed, numbers;
    static_assert(129 % kSampleStores == 0);
    honest.byte(129 + uint64_t{sample}).byte(0);  // 129 is a multiple of the number of samples
    honest.op(Damage::kFlip, 0, 3).number(20, 2).byte(1).op(Damage::kReadError, 0, 4);
    add(honest);
    mixed.byte(sample).byte(kRepairAll);
    mixed.op(Damage::kResize, 0, 5).number(100, 2).op(Damage::kSwap, 0, 1);
    mixed.op(Damage::kCopy, 0, 2).byte(1).byte(4).byte(1).op(Damage::kClear, 0, 3).byte(1);
    add(mixed);
    numbers.byte(sample).byte(kRepairAll);
    for (uint64_t field : {24u, 32u, 40u, 64u, 68u, 96u, 112u, 120u, 128u, 136u, 160u}) {
      numbers.op(Damage::kNumber, field, 2 + field % 5).number(field, 2).byte(131).byte(129);
    }
    numbers.byte(static_cast<uint8_t>(Damage::kErase)).byte(2);
    add(numbers);
  }
}

void add_segments(std::vector<Seed>& seeds) {
  auto add = [&](Writer& writer) { seeds.push_back({"segment", writer.take()}); };
  for (uint64_t file = 0; file < 4; ++file) {
    Writer alone;
    alone.byte(file).byte(file % 2 == 0 ? 0 : 49);
    for (int wish = 0; wish < 3; ++wish) alone.number(5, 2).number(3000, 2).number(9, 4);
    alone.byte(file).byte(7).byte(1).number(0x8010, 2).byte(3).byte(1).number(0x8001, 2);
    alone.op(Damage::kNumber, 0, 1).number(24, 2).byte(131).byte(130);
    add(alone);
    Writer through;
    through.byte(file % 2 == 0 ? 128 : 192).byte(49);
    through.op(Damage::kFlip, file, 1).number(70, 2).byte(4).op(Damage::kReadError, file + 1, 1);
    add(through);
  }
}

void add_packed_command(std::vector<Seed>& seeds) {
  wire::groups::Join join{"group", {}};
  join.member.topics.resize(5000);
  const Bytes frame = wire::encode_packed(join).value();
  seeds.push_back({"group_command", Bytes8(frame.data(), frame.data() + frame.size())});
}

}  // namespace

std::vector<Seed> more_seeds() {
  std::vector<Seed> seeds;
  add_batches(seeds);
  add_codecs(seeds);
  add_entries(seeds);
  add_options(seeds);
  add_kafka_requests(seeds);
  add_link_state(seeds);
  add_http_targets(seeds);
  add_credentials(seeds);
  add_log_states(seeds);
  add_journals(seeds);
  add_segments(seeds);
  add_segment_references(seeds);
  add_side_files(seeds);
  add_packed_command(seeds);
  return seeds;
}

}  // namespace strandlog::fuzz
