// What a simulated cluster may delete, and what it must.
#include <algorithm>

#include "base/entry.h"
#include "store/format/segment_format.h"
#include "tests/sim/cluster.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kFreedWithinMs = 60'000;
// Two wall clocks that jump by an hour each, and their drift.
constexpr int64_t kMaxClockErrorMs = 7'500'000;

/// Whether the bytes of a segment file have the header of that entry.
bool has_entry(ByteView file, const GroupId& group, Index index, Term term) {
  for (size_t at = store::kSegmentHeaderBytes; at + kEntryHeaderBytes <= file.size(); ++at) {
    const auto header = decode_entry_header(file.subspan(at), group);
    if (header.ok() && header->index == index && header->term == term) return true;
  }
  return false;
}

/// A segment file that ends below the log's first entry; empty if there is none. A file that begins
/// right after the log's start does not prove where the one before it ends: it may be what a
/// truncation or a crash has left.
std::string obsolete_segment(const SimBroker& broker) {
  if (!broker.is_up() || !broker.is_whole()) return {};
  const std::vector<std::string> files = broker.disk().files();
  for (const auto& [uid, log] : broker.store().replicas()) {
    if (log.life != store::Life::kLive || log.fault) continue;
    const std::string folder = store::segment_directory(uid) + "/";
    std::map<Index, store::SegmentName> segments;
    for (const std::string& path : files) {
      if (!path.starts_with(folder)) continue;
      const auto name = store::parse_segment_file_name(path.substr(folder.size()));
      if (!name || name->first > log.start.index.plus(1)) continue;
      if (name->first <= log.start.index || broker.store().term_at(uid, name->first) == name->term)
        segments[name->first] = *name;
    }
    if (segments.size() < 2) continue;
    std::string oldest = store::segment_file_path(uid, segments.begin()->second);
    const store::SegmentName& next = std::next(segments.begin())->second;
    if (next.first <= log.start.index ||
        !has_entry(broker.disk().bytes_of(oldest), log.spec.group, next.first, next.term))
      return oldest;
  }
  return {};
}

}  // namespace

// I21 checks the age of what retention.ms deletes.
void SimCluster::expect_explained_deletions(std::map<GroupId, Offset> explained) {
  for (const auto& broker : brokers_) {
    const broker::BrokerConfig& config = broker->config();
    const int64_t oldest_ms = schedule_.now().us / 1000 + kMaxClockErrorMs;
    if (!broker->is_up() || (config.own_lifetimes.values.retention_ms >= 0 &&
                             config.own_lifetimes.values.retention_ms < oldest_ms))
      continue;
    for (const auto& [uid, log] : broker->store().replicas()) {
      const bool keeps_enough =
          config.own_lifetimes.values.retention_bytes >= 0 &&
          log.bytes >= static_cast<uint64_t>(config.own_lifetimes.values.retention_bytes);
      if (!is_watched(log.spec, log.life) ||
          log.start.first_readable() <= explained[log.spec.group] || keeps_enough)
        continue;
      violated("I36: " + log.spec.topic_name + "/" + std::to_string(log.spec.partition) + " on " +
               broker->host() + " has lost its records below " +
               std::to_string(log.start.first_readable().value) +
               ", which no setting asks for; it keeps " + std::to_string(log.bytes) + " bytes");
    }
  }
}

// A broker with plenty of space may wait for its next checkpoint.
void SimCluster::expect_space_freed() {
  for (const auto& broker : brokers_) {
    if (obsolete_segment(*broker).empty()) continue;
    broker->disk().leave_free(broker->config().store.reserve_bytes);
    const Time deadline = schedule_.now().plus_ms(kFreedWithinMs);
    while (!obsolete_segment(*broker).empty() && schedule_.now() < deadline) run_ms(500);
    if (const std::string path = obsolete_segment(*broker); !path.empty())
      violated("I37: " + broker->host() + " is short of space, and still has " + path + " of " +
               std::to_string(broker->disk().bytes_of(path).size()) + " bytes");
    broker->disk().set_capacity(store::FakeDisk::kAmple);
  }
}

}  // namespace strandlog::sim
