#include "broker/state/earlier_copies.h"

#include "broker/catalog/row_classes.h"
#include "broker/state/claim_plan.h"

namespace strandlog::broker {
namespace {

// They are stored like a link's progress, under this character and the source's cluster ID. No
// link's name has it.
constexpr char kEarlierCopiesMark = '~';

bool is_row_of_earlier_copies(const wire::ConfigEntity& entity) {
  return class_of(entity) == RowClass::kLinks && entity.name.starts_with(kEarlierCopiesMark);
}

Claims claims_on(const Claims& all, const std::set<uint64_t>& keys) {
  Claims some;
  for (const auto& [key, claim] : all) {
    if (keys.contains(key) && claim.pending != Claim::kLocal && claim != Claim{0})
      some[key] = claim;
  }
  return some;
}

}  // namespace

const LinkProgress& earlier_copies_from(const Catalog& catalog, const std::string& cluster) {
  return progress_of_link(catalog, kEarlierCopiesMark + cluster);
}

std::vector<wire::ChangeConfigs> plan_earlier_copies(const Catalog& catalog,
                                                     const AccessTables& access,
                                                     const StateTables& from,
                                                     const std::set<std::string>& ended) {
  // A later one replaces the claims of an earlier one.
  std::vector<std::pair<std::string, const LinkProgress*>> sources;
  for (const StateTables* tables : {&catalog.configs().tables(), &from}) {
    for (const auto& [name, progress] : tables->link_progress) {
      if (name.starts_with(kEarlierCopiesMark)) sources.emplace_back(name, &progress);
    }
  }
  for (const auto& [name, progress] : from.link_progress) {
    if (const auto link = from.links.find(name); link != from.links.end() && ended.contains(name))
      sources.emplace_back(kEarlierCopiesMark + link->second.cluster, &progress);
  }
  if (sources.empty()) return {};

  std::set<uint64_t> acls, users;
  for (const security::Acl& acl : access.acls()) acls.insert(claim_key(acl));
  for (const auto& [name, user] : access.users()) users.insert(claim_key(name));
  DynamicConfigs wanted;
  for (const auto& [name, progress] : sources) {
    wanted.apply(plan_claims(name, &LinkProgress::acls, claims_on(progress->acls, acls), {}));
    wanted.apply(plan_claims(name, &LinkProgress::users, claims_on(progress->users, users), {}));
  }
  return plan_row_changes(wanted, catalog.configs(), is_row_of_earlier_copies, true);
}

}  // namespace strandlog::broker
