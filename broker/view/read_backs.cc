#include "broker/view/read_backs.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {
constexpr int64_t kReadBackRequestMs = 3000, kReadBackReportMs = 10'000;
}  // namespace

void ReadBacks::observe(BrokerId broker, std::optional<wire::ReadBackReport> report) {
  if (report) {
    heard_[broker] = {std::move(*report), now_};
  } else {
    heard_.erase(broker);
  }
}

void ReadBacks::update(Time now) {
  now_ = now;
  std::erase_if(asked_until_, [now](const auto& one) { return one.second < now; });
  std::erase_if(heard_,
                [now](const auto& one) { return one.second.at.plus_ms(kReadBackReportMs) < now; });
}

std::optional<wire::ReadBack> ReadBacks::ask(const wire::CatalogReplica& replica) {
  if (asked_until_.size() < kMaxWanted || is_asked(replica.uid))
    asked_until_[replica.uid] = now_.plus_ms(kReadBackRequestMs);
  if (const auto own = own_.find(replica.uid); own != own_.end()) return own->second;
  const auto heard = heard_.find(replica.broker);
  if (heard == heard_.end()) return std::nullopt;
  const std::vector<wire::ReadBack>& read = heard->second.report.read;
  const auto found = std::ranges::lower_bound(read, replica.uid, {}, &wire::ReadBack::replica);
  if (found == read.end() || found->replica != replica.uid) return std::nullopt;
  return *found;
}

std::set<Uid> ReadBacks::wanted() const {
  std::set<Uid> all;
  for (const auto& [uid, until] : asked_until_) all.insert(uid);
  for (const auto& [broker, heard] : heard_)
    all.insert(heard.report.wanted.begin(), heard.report.wanted.end());
  return all;
}

std::optional<wire::ReadBackReport> ReadBacks::own_report() const {
  if (asked_until_.empty() && own_.empty()) return std::nullopt;
  wire::ReadBackReport report;
  for (const auto& [uid, until] : asked_until_) report.wanted.push_back(uid);
  for (const auto& [uid, result] : own_) report.read.push_back(result);
  return report;
}

}  // namespace strandlog::broker
