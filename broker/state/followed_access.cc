#include "broker/state/followed_access.h"

#include "broker/catalog/old_link_rows.h"
#include "broker/catalog/row_classes.h"
#include "broker/state/access_state.h"
#include "broker/state/claim_plan.h"

namespace strandlog::broker {
namespace {

using ClaimVerdict = ClaimPlan::Verdict;

/// Neither 0 nor one of Claim's constants.
uint64_t claim_digest(const std::string& text) {
  return (wire::queue_hash(text) | 2U) & ~uint64_t{1};
}

uint64_t digest_of_user(const security::User* user, bool with_certificate) {
  if (user == nullptr) return 0;
  std::set<std::string> parts;
  for (const security::ScramCredential& password : user->passwords)
    parts.insert(password.salt + password.stored_key + password.server_key);
  for (const security::PublicKey& key : user->keys) parts.insert(key.text());
  std::string text = with_certificate && user->accepts_certificate ? "certificate" : "";
  for (const std::string& part : parts) text += part;
  return claim_digest(text);
}

uint64_t digest_of_quota(const security::Quota* quota) {
  if (quota == nullptr) return 0;
  std::string text;
  for (const auto& limit :
       {quota->produce_bytes_per_second, quota->fetch_bytes_per_second, quota->connections})
    text += std::to_string(limit.value_or(0)) + ",";
  return claim_digest(text);
}

uint64_t digest_of_row(const SettingMap& row) {
  std::string text;
  for (const auto& [name, value] : row) text.append(name).append("=").append(value).append(",");
  return row.empty() ? 0 : claim_digest(text);
}

/// One command, so that no state in between looks like a local change. Unlike a deletion, it
/// leaves the user's ACLs and quota to their own claims.
wire::UserChange replacement_of(const security::User* present, const security::User& wanted) {
  wire::UserChange change{wire::UserChange::Action::kUpsert, wanted};
  if (present == nullptr) return change;
  for (const security::ScramCredential& password : present->passwords) {
    if (wanted.password(password.hash) == nullptr)
      change.removed_passwords.push_back(password.hash);
  }
  for (const security::PublicKey& key : present->keys) {
    if (!wanted.has_key(key)) change.removed_keys.push_back(key);
  }
  change.revokes_certificate = present->accepts_certificate && !wanted.accepts_certificate;
  return change;
}

template <class Map>
auto keys_of_both(const Map& one, const Map& other) {
  std::set<typename Map::key_type> keys;
  for (const Map* map : {&one, &other}) {
    for (const auto& [key, value] : *map) keys.insert(key);
  }
  return keys;
}

class AccessFollower {
 public:
  AccessFollower(const StateMove& move, StateChanges& changes) : move_(move), changes_(changes) {}

  void run() {
    std::vector<const ClaimPlan*> plans;
    if (move_.link.has_acls) plans.push_back(&follow_acls());
    if (move_.link.has_users) plans.push_back(&follow_users());
    if (move_.link.has_quotas) plans.push_back(&follow_quotas());
    for (const ClaimPlan* plan : plans) changes_.add_all(plan->announcements());
    add_commands(std::move(ended_logins_));
    add_commands(plan_equal_access(wanted_, present_));
    add_commands(std::move(new_logins_));
    changes_.add_all(std::move(client_quotas_));
    for (const ClaimPlan* plan : plans) changes_.add_all(plan->confirmations());
  }

 private:
  void add_commands(std::vector<wire::ChangeAccess> all) {
    for (wire::ChangeAccess& one : all)
      changes_.commands.emplace_back(wire::AlterAccessRequest{std::move(one)});
  }

  const ClaimPlan& follow_acls() {
    for (const security::Acl& acl : source_.acls()) follow_acl(acl);
    for (const security::Acl& acl : local_.acls()) {
      if (!source_.acls().contains(acl)) follow_acl(acl);
    }
    return acls_;
  }

  void follow_acl(const security::Acl& acl) {
    const std::string name = acl.text();
    const bool is_at_source = source_.acls().contains(acl), is_here = local_.acls().contains(acl);
    const bool only_revokes = !is_at_source && !acl.is_deny;
    const bool takes_right = only_revokes || (acl.is_deny && !is_here);
    if (moved_.is_of_own_resource(acl) || (takes_right && moved_.concerns_moved_client(acl))) {
      if (!is_here) note(name, "not copied, because this cluster owns what they cover");
      if (only_revokes && acls_.is_claimed(name, Claim::kPresent))
        note(name, "the source has revoked these grants, which stay for what has moved here");
      return acls_.skip(name);
    }
    if (move_.link.undecided.contains(acl) || (!move_.link.may_add_acls && !only_revokes))
      return acls_.skip(name);
    if (!is_here && (acl.is_deny ? acls_.find(name) && !acls_.is_claimed(name, 0)
                                 : acls_.was_deleted_here(name))) {
      note(name, "not copied, because they were deleted here");
      return acls_.skip(name);
    }
    if (acls_.decide(name, is_at_source ? Claim::kPresent : 0, is_here ? Claim::kPresent : 0) ==
        ClaimVerdict::kChange) {
      (is_at_source ? wanted_ : present_).add(acl);
    } else if (only_revokes && grants_linked_resource(acl)) {
      note(name, "only this cluster has these grants, so delete any that the source has revoked");
    }
  }

  void note(const std::string& name, const char* text) {
    changes_.note(effects::kDropped, "access", name, text);
  }

  bool grants_linked_resource(const security::Acl& acl) const {
    if (acl.resource == security::Resource::kGroup) return covers_any_of(acl, move_.link.groups);
    return acl.resource == security::Resource::kTopic && covers_any_of(acl, move_.link.topics);
  }

  const ClaimPlan& follow_users() {
    for (const std::string& name : keys_of_both(source_.users(), local_.users())) follow_user(name);
    return users_;
  }

  void follow_user(const std::string& name) {
    const bool with_certificate = move_.link.row->copies_certificates;
    const security::User* present = local_.user(name);
    security::User wanted = source_.user(name) ? *source_.user(name) : security::User{name};
    if (!with_certificate && wanted.accepts_certificate &&
        !(present && present->accepts_certificate))
      note(name, "not copied without --certificates: the certificate logins of these users");
    if (!with_certificate)
      wanted.accepts_certificate =
          wanted.accepts_certificate && present && present->accepts_certificate;
    const uint64_t here = digest_of_user(present, with_certificate);
    const uint64_t at_source =
        wanted.has_credentials() ? digest_of_user(&wanted, with_certificate) : 0;
    if (here == 0 && !move_.link.may_add_logins) return users_.skip(name);
    if (here != 0 && here != at_source && users_.find(name) && moved_.has_moved(name)) {
      note(name, "these users differ from the source's, and stay for what has moved here");
      return users_.skip(name);
    }
    const bool is_inherited = is_earlier_copy(name);
    const bool may_change = here == 0 || (users_.is_claimed(name, here) && !is_inherited);
    if (const char* why = at_source != 0 && at_source != here && may_change
                              ? refusal_of(wanted, present)
                              : nullptr) {
      changes_.note(effects::kOmitted, "access", name, why);
      return users_.skip(name);
    }
    // Passwords are salted, so an equal user is a copy too.
    const bool is_old_copy = !may_change && (here == at_source || is_inherited);
    if (is_old_copy && !has_local_grant(name) && refusal_of(wanted, present) == nullptr)
      return users_.adopt(name, here);
    if (is_old_copy && here != at_source)
      changes_.note(
          effects::kOmitted, "access", name,
          "the source has changed or deleted these users, which remain here from an earlier link");
    if (is_inherited) return users_.skip(name);
    const ClaimVerdict verdict = users_.decide(name, at_source, here);
    if (verdict == ClaimVerdict::kChange)
      (at_source == 0 ? ended_logins_ : new_logins_).push_back({{replacement_of(present, wanted)}});
    if (verdict == ClaimVerdict::kEqual && at_source == 0 && here != 0)
      note(name, "only this cluster has these users, so delete any that the source has deleted");
    if (verdict == ClaimVerdict::kLocal)
      note(name, "these users do not follow, because they were created, changed or deleted here");
  }

  /// The user has not changed since an earlier link copied it, with or without `--certificates`.
  bool is_earlier_copy(const std::string& name) const {
    const std::optional<Claim> claim = users_.find(name);
    const security::User* user = local_.user(name);
    return user != nullptr && claim && claim->is_inherited &&
           (claim->holds(digest_of_user(user, false)) || claim->holds(digest_of_user(user, true)));
  }

  // Whoever controls the source could otherwise log in with rights that only this cluster gives.
  const char* refusal_of(const security::User& user, const security::User* present) const {
    const SecurityConfig& security = move_.config.security;
    if (security.keys->admins.contains(user.name) || security.super_users.contains(user.name) ||
        (present == nullptr && has_local_grant(user.name)))
      return "these users are not copied, because their names have privileges of this cluster";
    const bool has_foreign_key = std::ranges::any_of(user.keys, [&](const auto& key) {
      const security::User* owner = local_.owner_of(key);
      const auto is_admins = [&](const auto& admin) { return admin.second.has_key(key); };
      return (owner != nullptr && owner != present) || security.keys->brokers.contains(key) ||
             std::ranges::any_of(security.keys->admins, is_admins);
    });
    return has_foreign_key ? "these users are not copied, because their keys belong to others here"
                           : nullptr;
  }

  bool has_local_grant(const std::string& user) const {
    for (auto acl = local_.acls().lower_bound(AclOrder::Key{user, {}, false, {}});
         acl != local_.acls().end() && acl->user == user; ++acl) {
      if (!acl->is_deny && !source_.acls().contains(*acl) &&
          !acls_.is_claimed(acl->text(), Claim::kPresent))
        return true;
    }
    return false;
  }

  /// True if the quota must change.
  bool follow_quota(const std::string& name, uint64_t at_source, uint64_t here) {
    const ClaimVerdict verdict = quotas_.decide(name, at_source, here);
    if (verdict == ClaimVerdict::kLocal)
      note(name, "these quotas do not follow, because they were set or deleted here");
    return verdict == ClaimVerdict::kChange;
  }

  const ClaimPlan& follow_quotas() {
    const auto quoted = [](const std::string& name) {
      return name.empty() ? "default" : '"' + name + '"';
    };
    for (const std::string& user : keys_of_both(source_.quotas(), local_.quotas())) {
      const security::Quota *wanted = source_.quota(user), *present = local_.quota(user);
      if (!move_.config.security.is_on()) {
        note(quoted(user),
             "not copied, because this cluster has no security: the quotas of these users");
      } else if (follow_quota("user " + quoted(user), digest_of_quota(wanted),
                              digest_of_quota(present))) {
        if (wanted != nullptr) wanted_.add(*wanted);
        if (present != nullptr) present_.add(*present);
      }
    }
    const DynamicConfigs &theirs = move_.image.configs, &ours = move_.catalog.configs();
    for (const wire::ConfigEntity& entity : keys_of_both(theirs.rows(), ours.rows())) {
      if (!is_client_quota(entity)) continue;
      std::string name = "client " + quoted(entity.name);
      if (entity.kind == wire::ConfigEntity::Kind::kUserClient)
        name += " of user " + quoted(entity.user);
      if (follow_quota(name, digest_of_row(theirs.of(entity)), digest_of_row(ours.of(entity))))
        client_quotas_.push_back({entity, theirs.of(entity), {}, true});
    }
    return quotas_;
  }

  const StateMove& move_;
  StateChanges& changes_;
  const AccessTables& source_ = move_.image.access;
  const AccessTables& local_ = move_.catalog.access();
  AccessTables wanted_, present_;  ///< only what the link changes
  ClaimPlan acls_{move_.catalog, move_.link.row->cluster, &SourceClaims::acls};
  ClaimPlan users_{move_.catalog, move_.link.row->cluster, &SourceClaims::users};
  ClaimPlan quotas_{move_.catalog, move_.link.row->cluster, &SourceClaims::quotas};
  const MovedAccess moved_{
      LinkOwners{move_.link.topics, {}, move_.link.groups, move_.link.own_groups}.completed(
          move_.catalog),
      local_, [this](const security::Acl& acl) { return acls_.find(acl.text()).has_value(); }};
  std::vector<wire::ChangeAccess> ended_logins_, new_logins_;
  std::vector<wire::ChangeConfigs> client_quotas_;
};

}  // namespace

void follow_access(const StateMove& move, StateChanges& changes) {
  AccessFollower(move, changes).run();
}

std::set<std::string> kept_grants(const Catalog& catalog, const LinkRow& link, LinkOwners owners) {
  const ClaimPlan claims(catalog, link.cluster, &SourceClaims::acls);
  const auto is_copy = [&](const security::Acl& acl) {
    return claims.find(acl.text()).has_value();
  };
  const MovedAccess moved(std::move(owners), catalog.access(), is_copy);
  std::set<std::string> kept;
  for (const security::Acl& acl : catalog.access().acls()) {
    if (!acl.is_deny && is_copy(acl) &&
        (moved.is_of_own_resource(acl) || moved.concerns_moved_client(acl)))
      kept.insert(acl.text());
  }
  return kept;
}

std::vector<wire::ChangeLink> plan_reversed_claims(const StateImage& image, const Catalog& catalog,
                                                   const LinkRow& link) {
  const SourceClaims& present = catalog.links().claims_of(link.cluster);
  SourceClaims wanted = present;
  wanted.cluster = link.cluster;
  const auto replace = [](Claims& claims, const std::string& name, const Claim& claim) {
    claims.erase(hashed_claim_key(name));
    claims[name] = claim;
  };
  for (const auto& [is_copied, kind] : {std::pair(link.copies_acls, &SourceClaims::acls),
                                        std::pair(link.copies_users, &SourceClaims::users),
                                        std::pair(link.copies_quotas, &SourceClaims::quotas)}) {
    for (const auto& [cluster, theirs] : image.links.claims) {
      for (const auto& [name, claim] : theirs.*kind) {
        if (is_copied && claim.applied != Claim::kLocal && claim.applied != 0)
          replace(wanted.*kind, name, {claim.applied});
      }
    }
  }
  for (const security::Acl& acl : image.access.acls()) {
    if (catalog.access().acls().contains(acl)) replace(wanted.acls, acl.text(), {});
  }
  return plan_claims(wanted, present);
}

}  // namespace strandlog::broker
