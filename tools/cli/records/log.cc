// log: looks into the data directory of a stopped broker and changes nothing.
#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstdio>
#include <map>

#include "client/consumer/run_reader.h"
#include "store/engine/inspect.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/time_text.h"
#include "tools/cli/records/record_format.h"

namespace strandlog::tools {
namespace {

using store::Damage;
using store::InspectedReplica;
using store::Inspection;

constexpr uint64_t kMaxUnpackedBytes = 64u << 20;  // of a batch

Json json_of(const Damage& damage) {
  return {{"file", damage.file},
          {"position", damage.position},
          {"index", damage.index.value},
          {"what", damage.what}};
}

/// By replica: what its newest batch says of itself and all before it (base/entry.h). Later entries
/// without records, such as a new leader's first one, differ between copies of brokers that
/// stopped one after the other.
using Chains = std::map<Uid, uint64_t>;

std::string hexadecimal(uint64_t value) {
  std::array<char, 17> text;
  std::snprintf(text.data(), text.size(), "%016" PRIx64, value);
  return text.data();
}

/// The store's torn bytes lie in its journal's last round and belong to no single partition; they
/// stand with the first one so that sums over the document are right.
Json document_of(const Inspection& inspection, const Chains& chains) {
  std::map<uint64_t, Json> damage;
  for (const auto& found : inspection.damage) {
    auto& list = damage.try_emplace(found.uid.value, Json::array()).first->second;
    list.push_back(json_of(found));
  }
  Json partitions = Json::array();
  for (const auto& replica : inspection.replicas) {
    auto own = damage.find(replica.spec.uid.value);
    const auto chain = chains.find(replica.spec.uid);
    const uint64_t torn = partitions.empty() ? inspection.torn_bytes : 0;
    partitions.push_back({{"topic", replica.spec.topic_name},
                          {"partition", replica.spec.partition},
                          {"batches", replica.batches},
                          {"records", replica.records},
                          {"start", replica.start.value},
                          {"end", replica.end.value},
                          {"chain", chain == chains.end() ? "" : hexadecimal(chain->second)},
                          {"torn_bytes", torn},
                          {"damage", own == damage.end() ? Json::array() : own->second}});
  }
  Json document = {{"ok", inspection.sound()}, {"partitions", std::move(partitions)}};
  const auto of_store = damage.find(0);
  if (of_store != damage.end()) document["damage"] = of_store->second;
  return document;
}

std::string replica_state(const store::InspectedReplica& replica) {
  if (replica.fault) return "faulty: " + *replica.fault;
  return replica.had == Index{} ? "ok" : "truncated after corruption";
}

std::string replicas_table(const Inspection& inspection) {
  Table table({"TOPIC", "PARTITION", "BATCHES", "RECORDS", "START", "END", "SIZE", "STATE"});
  for (const auto& replica : inspection.replicas) {
    table.add({replica.spec.topic_name, std::to_string(replica.spec.partition),
               std::to_string(replica.batches), std::to_string(replica.records),
               std::to_string(replica.start.value), std::to_string(replica.end.value),
               human_bytes(replica.bytes), replica_state(replica)});
  }
  std::string text = table.text();
  if (inspection.torn_bytes > 0)
    text += "torn tail " + std::to_string(inspection.torn_bytes) +
            " B (truncated at the next startup)\n";
  for (const auto& damage : inspection.damage)
    text += "CORRUPT " + damage.file + " at " + std::to_string(damage.position) + ": " +
            damage.what + "\n";
  return text;
}

Result<Exit> verify(Invocation& invocation) {
  Chains chains;
  const auto visit = [&](const store::InspectedEntry& found) {
    const EntryHeader& header = found.entry.header;
    if (header.kind == EntryKind::kData) chains[found.replica.uid] = header.chain;
  };
  ASSIGN(const auto inspection, store::inspect_directory(invocation.positionals[0], visit));
  Report report{.document = document_of(inspection, chains), .table = replicas_table(inspection)};
  for (const auto& replica : inspection.replicas)
    report.names.push_back(replica.spec.topic_name + "/" + std::to_string(replica.spec.partition));
  invocation.print(report);
  return inspection.sound() ? Exit::kDone : Exit::kCorruption;
}

const char* kind_name(EntryKind kind) {
  switch (kind) {
    case EntryKind::kData:
      return "data";
    case EntryKind::kNoop:
      return "noop";
    case EntryKind::kConfiguration:
      return "configuration";
    case EntryKind::kTrim:
      return "trim";
    case EntryKind::kLossMarker:
      return "loss-marker";
    case EntryKind::kCatalog:
      return "catalog";
    case EntryKind::kGroups:
      return "groups";
    case EntryKind::kCompacted:
      return "compacted";
    case EntryKind::kMarker:
      return "marker";
  }
  return "unknown";
}

Json json_of(const store::InspectedEntry& inspected) {
  const EntryHeader& header = inspected.entry.header;
  return {{"topic", inspected.replica.topic_name},
          {"partition", inspected.replica.partition},
          {"index", header.index.value},
          {"term", header.term.value},
          {"kind", kind_name(header.kind)},
          {"offset", header.base_offset.value},
          {"records", header.record_count},
          {"bytes", header.body_bytes},
          {"time", rfc3339(header.append_time_ms)},
          {"in", inspected.in_segment ? "segment" : "journal"}};
}

/// Streams: a directory may hold more entries than memory does. "json" is one array.
Result<Exit> dump(Invocation& invocation) {
  Out& out = *invocation.out;
  const bool array = invocation.format == OutputFormat::kJson;
  const bool names = invocation.format == OutputFormat::kNames;
  const bool table = invocation.format == OutputFormat::kTable;
  if (table) out.write("TOPIC/PARTITION INDEX TERM KIND OFFSET RECORDS BYTES TIME IN\n");
  bool first = true;
  const auto visit = [&](const store::InspectedEntry& entry) {
    const Json json = json_of(entry);
    const std::string name =
        entry.replica.topic_name + "/" + std::to_string(entry.replica.partition);
    if (table) {
      out.write(name);
      for (const char* key : {"index", "term", "kind", "offset", "records", "bytes", "time", "in"})
        out.write(" " + (json[key].is_string() ? json[key].get<std::string>() : json[key].dump()));
      out.write("\n");
    } else if (names) {
      out.write(name + "/" + json["index"].dump() + "\n");
    } else {
      if (array) out.write(first ? "[" : ",");
      out.write(json_line(json));
    }
    first = false;
  };
  ASSIGN(const auto inspection, store::inspect_directory(invocation.positionals[0], visit));
  if (array) out.write(first ? "[]\n" : "]\n");
  for (const auto& damage : inspection.damage)
    invocation.note("corruption: " + damage.file + " at " + std::to_string(damage.position) + ": " +
                    damage.what);
  return inspection.sound() ? Exit::kDone : Exit::kCorruption;
}

/// The first offset of an entry that the prefix lists.
std::optional<Offset> begin_of_part(const store::CompactedPrefix& prefix, Index index) {
  const auto found = std::partition_point(prefix.parts.begin(), prefix.parts.end(),
                                          [&](const auto& part) { return part.index < index; });
  if (found == prefix.parts.end() || found->index != index) return std::nullopt;
  return prefix.begin_of(static_cast<size_t>(found - prefix.parts.begin()));
}

/// A deleted topic's records, too, as long as they lie there.
Result<Exit> cat_log(Invocation& invocation) {
  const std::string& topic = invocation.positionals[1];
  uint64_t written = 0, gaps = 0;
  // A compacted prefix has the lowest offsets, but comes late in its log. So the rest of such a log
  // needs a second scan.
  bool is_second_scan = false, has_prefix = false;
  const auto visit = [&](const store::InspectedEntry& entry) {
    const EntryHeader& header = entry.entry.header;
    const store::SharedPrefix& prefix = entry.log.prefix;
    if (entry.replica.topic_name != topic || (is_second_scan && !prefix)) return;
    has_prefix = has_prefix || prefix != nullptr;
    const bool reads_prefix = prefix && !is_second_scan;
    const auto begin = reads_prefix ? begin_of_part(*prefix, header.index) : header.base_offset;
    if (!begin || (!reads_prefix && header.record_count == 0)) return;
    const client::TopicPartition where{topic, static_cast<int32_t>(entry.replica.partition)};
    client::FetchedRun run{where, 0, {}, entry.replica.group, {Bytes::copy(entry.entry.whole)}};
    run.is_compacted = reads_prefix;
    const store::TransactionTable& transactions = entry.log.producers.transactions();
    for (const auto& one : transactions.aborted_in(header.base_offset, header.next_offset()))
      run.aborted.push_back({one.producer, one.epoch, one.first_offset, one.marker_offset});
    client::RunReader reader(std::move(run), kMaxUnpackedBytes);
    client::Polled found;
    auto position = static_cast<int64_t>(begin->value);
    reader.read(SIZE_MAX, position, found);
    for (const auto& record : found.records) write_record(invocation, record, written++ == 0);
    for (const auto& event : found.events) invocation.note("gap: " + event.error.text);
    gaps += found.events.size();
  };
  ASSIGN(const auto inspection, store::inspect_directory(invocation.positionals[0], visit));
  is_second_scan = true;
  if (has_prefix) TRY(store::inspect_directory(invocation.positionals[0], visit));
  end_records(invocation, written > 0);
  const auto& all = inspection.replicas;
  if (std::none_of(all.begin(), all.end(),
                   [&](const auto& replica) { return replica.spec.topic_name == topic; })) {
    return Error{Code::kNotFound, "the data directory has no records of topic \"" + topic +
                                      "\"; `strandlog log verify` lists its partitions"};
  }
  for (const auto& damage : inspection.damage)
    invocation.note("corruption: " + damage.file + " at " + std::to_string(damage.position) + ": " +
                    damage.what);
  if (!inspection.sound()) return Exit::kCorruption;
  return gaps > 0 ? Exit::kPartial : Exit::kDone;
}

}  // namespace

std::vector<Command> log_commands() {
  const Positional directory{.name = "DIR", .help = "the data directory of a stopped broker"};
  const Positional topic{.name = "TOPIC", .help = "the topic to read; it may be a deleted topic"};
  return {
      {.path = "log verify",
       .summary = "verify every checksum in a stopped broker's data directory (exit code 8: "
                  "corrupt, 6: the broker is running)",
       .positionals = {directory},
       .examples = {"strandlog log verify .strandlog-dev/broker-1 -o json"},
       .json = R"({"ok","partitions":[{"topic","partition","batches","records","start","end",)"
               R"("chain","torn_bytes","damage":[{"file","position","index","what"}]}]}; "damage" )"
               R"(beside "partitions" when it concerns the whole directory; copies of a partition )"
               R"(with the same "end" and "chain" hold the same records)",
       .exits = {{Exit::kNotFound, "not a broker's data directory"},
                 {Exit::kDenied,
                  "the directory is accessible to other users, or is not a directory"},
                 {Exit::kConflict, "a running broker is using the directory"},
                 {Exit::kCorruption, "corruption was found"}},
       .handler = verify},
      {.path = "log dump",
       .summary = "list every log entry in a stopped broker's data directory",
       .positionals = {directory},
       .examples = {"strandlog log dump .strandlog-dev/broker-1 -o jsonl"},
       .json = R"([{"topic","partition","index","term","kind","offset","records","bytes","time",)"
               R"("in"},…])",
       .exits = {{Exit::kNotFound, "not a broker's data directory"},
                 {Exit::kDenied,
                  "the directory is accessible to other users, or is not a directory"},
                 {Exit::kConflict, "a running broker is using the directory"},
                 {Exit::kCorruption, "corruption was found"}},
       .handler = dump},
      {.path = "log cat",
       .summary =
           "print a topic's records from a stopped broker's data directory, one value per line",
       .positionals = {directory, topic},
       .examples = {"strandlog log cat .strandlog-dev/broker-1 orders -o jsonl"},
       .json = R"([{"topic","partition","offset","timestamp","key","value",)"
               R"("headers":[{"key","value"}]},…])",
       .exits = {{Exit::kNotFound,
                  "not a broker's data directory, or it has no records of that topic"},
                 {Exit::kDenied,
                  "the directory is accessible to other users, or is not a directory"},
                 {Exit::kConflict, "a running broker is using the directory"},
                 {Exit::kPartial, "some records cannot be read"},
                 {Exit::kCorruption, "corruption was found"}},
       .handler = cat_log},
  };
}

}  // namespace strandlog::tools
