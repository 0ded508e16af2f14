#include "broker/state/claim_plan.h"

namespace strandlog::broker {
namespace {

constexpr size_t kClaimsPerCommand = 1000;

}  // namespace

ClaimPlan::ClaimPlan(const Catalog& catalog, const LinkRow& link, ClaimsOfLink kind)
    : catalog_(catalog), kind_(kind), links_{link.name} {
  for (const auto& [name, other] : links_of(catalog)) {
    if (name != link.name && other.cluster == link.cluster) links_.push_back(name);
  }
}

std::optional<Claim> ClaimPlan::find(uint64_t key) const {
  for (const std::string& link : links_) {
    const Claims& claims = progress_of_link(catalog_, link).*kind_;
    if (const auto found = claims.find(key); found != claims.end()) return found->second;
  }
  return std::nullopt;
}

bool ClaimPlan::is_claimed(uint64_t key, uint64_t here) const {
  const std::optional<Claim> claim = find(key);
  return claim && claim->holds(here);
}

ClaimPlan::Verdict ClaimPlan::decide(uint64_t key, uint64_t at_source, uint64_t here) {
  seen_.insert(key);
  const std::optional<Claim> claim = find(key);
  if (!claim && at_source == 0) return Verdict::kEqual;
  if (claim ? !is_claimed(key, here) : here != 0) {
    const Claim kept = claim.value_or(Claim{Claim::kLocal});
    if (at_source == 0 && here != 0 && kept.applied == Claim::kLocal) {
      dropped_.insert(key);
    } else {
      confirmed_[key] = kept;
    }
    return here == at_source ? Verdict::kEqual : Verdict::kLocal;
  }
  if (at_source == 0) {
    dropped_.insert(key);
  } else {
    confirmed_[key] = {at_source};
  }
  // A later command may fail in every round, and a pending claim would then undo a revocation.
  if (here == at_source && here != 0 && claim && claim->applied != here) announced_[key] = {here};
  if (here == at_source) return Verdict::kEqual;
  announced_[key] = {here, at_source};
  return Verdict::kChange;
}

void ClaimPlan::adopt(uint64_t key, uint64_t digest) {
  seen_.insert(key);
  announced_[key] = confirmed_[key] = {digest};
}

void ClaimPlan::release(uint64_t key) {
  seen_.insert(key);
  confirmed_[key] = {Claim::kLocal};
}

// A claim on something that neither side has stays only if it was revoked here.
std::vector<wire::ChangeConfigs> ClaimPlan::confirmations() const {
  std::set<uint64_t> dropped = dropped_;
  for (const auto& [key, claim] : progress_of_link(catalog_, links_.front()).*kind_) {
    if (!seen_.contains(key) && is_claimed(key, 0)) dropped.insert(key);
  }
  return plan(confirmed_, dropped);
}

std::vector<wire::ChangeConfigs> ClaimPlan::plan(const Claims& set,
                                                 const std::set<uint64_t>& dropped) const {
  std::vector<wire::ChangeConfigs> changes;
  for (const std::string& link : links_) {
    const Claims& stored = progress_of_link(catalog_, link).*kind_;
    const bool is_own = link == links_.front();
    Claims some;
    std::set<uint64_t> gone;
    const auto flush = [&](size_t from_size) {
      if (some.size() + gone.size() >= from_size)
        changes.push_back(
            plan_claims(link, kind_, std::exchange(some, {}), std::exchange(gone, {})));
    };
    for (const auto& [key, claim] : set) {
      const bool is_current = stored.contains(key) && stored.at(key) == claim &&
                              (!announced_.contains(key) || announced_.at(key) == claim);
      if ((is_own || stored.contains(key)) && !is_current) some[key] = claim;
      flush(kClaimsPerCommand);
    }
    for (const uint64_t key : dropped) {
      if (stored.contains(key) || (is_own && announced_.contains(key))) gone.insert(key);
      flush(kClaimsPerCommand);
    }
    flush(1);
  }
  return changes;
}

}  // namespace strandlog::broker
