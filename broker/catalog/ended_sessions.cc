#include "broker/catalog/ended_sessions.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr const char* kAndOlder = "and older";
}  // namespace

EndedSessions EndedSessions::decode(const std::map<std::string, std::string>& row) {
  EndedSessions ended;
  for (const auto& [id, value] : row) ended.covers_older[id] = value == kAndOlder;
  return ended;
}

bool EndedSessions::contains(const std::string& id) const {
  return std::any_of(covers_older.lower_bound(id), covers_older.end(),
                     [&](const auto& one) { return one.first == id || one.second; });
}

// An entry is dropped only together with a later one that covers it.
wire::ChangeConfigs EndedSessions::plan_end(const std::string& user, const std::string& id) const {
  wire::ChangeConfigs change{{wire::ConfigEntity::Kind::kEndedSessions, user}};
  change.set[id] = "";
  if (covers_older.size() < kMaxListed) return change;
  auto oldest = covers_older.begin();
  while (covers_older.size() - change.unset.size() >= kMaxListed)
    change.unset.push_back(oldest++->first);
  change.set[oldest->first] = kAndOlder;
  return change;
}

}  // namespace strandlog::broker
