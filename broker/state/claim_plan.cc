#include "broker/state/claim_plan.h"

#include "broker/catalog/old_link_rows.h"

namespace strandlog::broker {
namespace {

std::optional<Claim> find_claim(const Claims& claims, const std::string& name) {
  auto found = claims.find(name);
  if (found == claims.end()) found = claims.find(hashed_claim_key(name));
  return found == claims.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace

ClaimPlan::ClaimPlan(const Catalog& catalog, const std::string& cluster, ClaimsOfKind kind)
    : catalog_(catalog), cluster_(cluster), kind_(kind) {}

std::optional<Claim> ClaimPlan::find(const std::string& name) const {
  return find_claim(stored_, name);
}

bool ClaimPlan::is_claimed(const std::string& name, uint64_t here) const {
  const std::optional<Claim> claim = find(name);
  return claim && claim->holds(here);
}

bool ClaimPlan::was_deleted_here(const std::string& name) const {
  return std::ranges::any_of(catalog_.links().claims, [&](const auto& source) {
    const std::optional<Claim> claim = find_claim(source.second.*kind_, name);
    return claim && !claim->holds(0);
  });
}

std::string ClaimPlan::meet(const std::string& name) {
  const std::string hashed = hashed_claim_key(name);
  if (catalog_.feature_level() < kLevelTypedLinks) return *met_.insert(hashed).first;
  if (const auto old = confirmed_.extract(hashed)) confirmed_.try_emplace(name, old.mapped());
  return *met_.insert(name).first;
}

void ClaimPlan::skip(const std::string& name) { meet(name); }

ClaimPlan::Verdict ClaimPlan::decide(const std::string& name, uint64_t at_source, uint64_t here) {
  const std::string key = meet(name);
  const std::optional<Claim> claim = find(name);
  if (!claim && at_source == 0) return Verdict::kEqual;
  if (claim ? !claim->holds(here) : here != 0) {
    const Claim kept = claim.value_or(Claim{Claim::kLocal});
    confirmed_[key] = kept;
    if (at_source == 0 && here != 0 && kept.applied == Claim::kLocal) confirmed_.erase(key);
    return here == at_source ? Verdict::kEqual : Verdict::kLocal;
  }
  confirmed_[key] = {at_source};
  if (at_source == 0) confirmed_.erase(key);
  // A later command may fail in every round, and a pending claim would then undo a revocation.
  if (here == at_source && here != 0 && claim && claim->applied != here) announced_[key] = {here};
  if (here == at_source) return Verdict::kEqual;
  announced_[key] = {here, at_source};
  return Verdict::kChange;
}

void ClaimPlan::adopt(const std::string& name, uint64_t digest) {
  const std::string key = meet(name);
  announced_[key] = confirmed_[key] = {digest};
}

// A claim on something that neither side has stays if it was revoked here, and there is room.
std::vector<wire::ChangeLink> ClaimPlan::confirmations() const {
  const bool has_room = confirmed_.size() < LinkTables::kMaxItems / 2;
  Claims kept = confirmed_;
  std::erase_if(kept, [&](const auto& one) {
    return !met_.contains(one.first) && (one.second.holds(0) || !has_room);
  });
  return plan(kept, announced_);
}

std::vector<wire::ChangeLink> ClaimPlan::plan(const Claims& wanted, const Claims& present) const {
  SourceClaims after{cluster_}, before{cluster_};
  after.*kind_ = wanted;
  before.*kind_ = present;
  return plan_claims(after, before);
}

}  // namespace strandlog::broker
