// Cutting a snapshot into entries, and reading it; see log_snapshot.h.
#include "broker/replication/log_snapshot.h"

#include <utility>

namespace strandlog::broker {
namespace {
constexpr size_t kPartBytes = 256u << 10;  // from here on the next one begins
}  // namespace

std::vector<wire::SnapshotPart> in_parts(std::vector<std::string> rows) {
  std::vector<wire::SnapshotPart> parts;
  size_t bytes = kPartBytes;
  for (std::string& row : rows) {
    if (bytes >= kPartBytes) {
      parts.push_back({static_cast<uint32_t>(parts.size()), 0, {}});
      bytes = 0;
    }
    bytes += row.size();
    parts.back().rows.push_back(std::move(row));
  }
  if (parts.empty()) parts.push_back({});  // that there is nothing must be told, too
  for (auto& part : parts) part.parts = static_cast<uint32_t>(parts.size());
  return parts;
}

std::optional<std::vector<std::string>> SnapshotParts::add(Index index, wire::SnapshotPart part) {
  if (part.number == 0) {
    rows_.clear();
    next_ = 0;
    last_ = index.previous();
  }
  if (part.number != next_ || index != last_.plus(1)) return std::nullopt;
  last_ = index;
  ++next_;
  std::move(part.rows.begin(), part.rows.end(), std::back_inserter(rows_));
  if (next_ != part.parts) return std::nullopt;
  return std::exchange(rows_, {});
}

}  // namespace strandlog::broker
