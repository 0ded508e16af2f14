#include "broker/controller/catalog_writer.h"

#include "wire/codec.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kProposeAgainMs = 1000;

bool leads_to_floor(const wire::catalog::Command& command) {
  if (const auto* write_off = std::get_if<wire::catalog::WriteOff>(&command))
    return write_off->where == kCatalogPartition;
  return std::holds_alternative<wire::catalog::Found>(command) ||
         std::holds_alternative<wire::catalog::RegisterBroker>(command) ||
         std::holds_alternative<wire::catalog::SetFeatureLevel>(command);
}
}  // namespace

CatalogWriter::CatalogWriter(const ShardContext& context, const CatalogFollower& follower)
    : turn_(context.turn),
      catalog_(context.catalog),
      floor_(context.config.floor_feature_level),
      replicas_(context.replicas),
      locator_(context.locator),
      follower_(follower),
      shortener_(context, snapshot_source()) {}

LogShortener::Source CatalogWriter::snapshot_source() {
  LogShortener::Source source;
  source.read_rows = [this] {
    return [this, next = TopicId{}](size_t bytes, std::vector<std::string>& rows) mutable {
      return Result<bool>(follower_.read_rows(next, bytes, rows));
    };
  };
  source.propose = [this](Replica& leader, wire::SnapshotPart part) {
    return replicas_.propose(leader, EntryKind::kCatalog, 0,
                             wire::encode(wire::catalog::Command(std::move(part))), turn_.wall_ms);
  };
  return source;
}

Result<Index> CatalogWriter::propose(const wire::catalog::Command& command) {
  Replica* replica = follower_.own();
  if (!replica || !replica->leads()) {
    return Error{Code::kNotLeader, "this broker is not the controller"};
  }
  if (is_writing_snapshot())  // native clients and the Kafka port both retry this code
    return Error{Code::kNoLeader, "the controller is writing a snapshot of the catalog: retry"};
  if (is_below_floor() && !leads_to_floor(command))
    return Error{Code::kNoLeader, "the controller has not raised the feature level yet: retry"};
  Bytes body = wire::encode(command);
  if (body.size() > wire::kMaxControlFrame - kEntryHeaderBytes) {
    return Error{Code::kTooLarge, "a catalog command can have at most " +
                                      std::to_string(wire::kMaxControlFrame) +
                                      " bytes; this one has " + std::to_string(body.size()) +
                                      ": request fewer partitions"};
  }
  auto header = replicas_.propose(*replica, EntryKind::kCatalog, 0, body, turn_.wall_ms);
  if (!header.ok()) return header.error();
  return header->index;
}

bool CatalogWriter::propose_once(const std::string& key, const wire::catalog::Command& command) {
  if (proposed_.contains(key) || !propose(command).ok()) return false;
  proposed_[key] = turn_.now;
  return true;
}

void CatalogWriter::expire() {
  std::erase_if(proposed_, [this](const auto& entry) {
    return entry.second.plus_ms(kProposeAgainMs) < turn_.now;
  });
}

}  // namespace strandlog::broker
