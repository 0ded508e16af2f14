#include "tests/sim/access_workload.h"

#include <algorithm>

namespace strandlog::sim {
namespace {

constexpr int64_t kAccessRequestMs = 3000;

security::Acl acl_of(const std::string& user) { return {.user = user, .name = "topic-of-" + user}; }

}  // namespace

// An attempt without a response may still arrive after any later change.
void AccessWorkload::send(Grant& grant, wire::ChangeAccess change) {
  const auto reply =
      cluster_.port().ask_any(wire::AlterAccessRequest{std::move(change)}, kAccessRequestMs, 0);
  if (reply.failure || reply.repeated) grant.is_certain = false;
  cluster_.note("change the rights of " + grant.user + ": " +
                (reply.failure ? reply.failure->text : "done"));
}

void AccessWorkload::grant() {
  const std::string user = "user-" + std::to_string(grants_.size());
  const security::PublicKey key{security::digest(security::Hash::kSha256, user)};
  send(grants_.emplace_back(Grant{user}),
       {.users = {{wire::UserChange::Action::kCreate, {user, {}, {key}}}},
        .added_acls = {acl_of(user)},
        .quotas = {{user, 1000}}});
}

void AccessWorkload::revoke_acl(size_t grant) {
  grants_.at(grant).has_acl = false;
  send(grants_[grant], {.removed_acls = {acl_of(grants_[grant].user)}});
}

void AccessWorkload::delete_user(size_t grant) {
  grants_.at(grant).has_user = grants_.at(grant).has_acl = false;
  send(grants_[grant], {.users = {{wire::UserChange::Action::kDelete, {grants_[grant].user}}}});
}

void AccessWorkload::change(Dice& dice) {
  const size_t chosen = dice.below(grants_.size() + 1);
  if (chosen == grants_.size() || !grants_[chosen].has_user || dice.percent(30)) return grant();
  if (grants_[chosen].has_acl && dice.percent(60)) return revoke_acl(chosen);
  delete_user(chosen);
}

size_t AccessWorkload::certain() const {
  return static_cast<size_t>(std::ranges::count(grants_, true, &Grant::is_certain));
}

void AccessWorkload::check() {
  for (const auto& broker : cluster_.brokers()) {
    const broker::AccessTables& tables = broker->shard().catalog().access();
    for (const Grant& grant : grants_) {
      const bool is_right = (tables.user(grant.user) != nullptr) == grant.has_user &&
                            (tables.quota(grant.user) != nullptr) == grant.has_user &&
                            tables.acls().contains(acl_of(grant.user)) == grant.has_acl;
      if (!grant.is_certain || is_right) continue;
      return cluster_.violated("I33: " + broker::name_of(broker->config().id) +
                               " does not have the acknowledged rights of " + grant.user);
    }
  }
}

}  // namespace strandlog::sim
