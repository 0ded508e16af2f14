#include "broker/link/access_sync.h"

#include "base/link_waits.h"
#include "base/quantity_text.h"
#include "broker/common/kafka_acls.h"
#include "broker/link/image_apply.h"
#include "broker/link/local_groups.h"
#include "broker/link/source_state.h"
#include "broker/state/access_state.h"
#include "broker/state/followed_access.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kSurveyAccessMs = 60'000;

Result<void> check_has_security(const SyncRound& round) {
  if (round.context.config.security.is_on()) return {};
  return Error{Code::kConflict, "this cluster has no security"};
}

Async<> read_acls(SyncRound& round, SourceAccess& access) {
  CO_TRY(check_has_security(round));
  AWAIT_ASSIGN(const auto listed, describe_source_acls(round.client));
  co_return add_source_acls(round, listed, access);
}

Async<> read_users(SyncRound& round, SourceAccess& access) {
  CO_TRY(check_has_security(round));
  if (!round.serves_state) co_return Error{Code::kBusy, "the source has not told its version"};
  if (!*round.serves_state)
    co_return Error{
        Code::kUnsupported,
        "only a Strandlog source of version 0.5.0 or later, with a topic, can give them"};
  const kafka::LinkStateRequest request{.wants_users = true};
  AWAIT_ASSIGN(const SourceState state, read_source_state(round.client, request));
  if (state.users_refusal) co_return Error{Code::kDenied, *state.users_refusal};
  for (const auto& [name, user] : state.image.access.users()) access.image.access.add(user);
  access.scope.has_users = true;
  co_return {};
}

// Kafka's request does not show the limit on a user's connections.
Async<> read_quotas(SyncRound& round, SourceAccess& access) {
  SourceClient& client = round.client;
  if (!round.serves_state) co_return Error{Code::kBusy, "the source has not told its version"};
  if (!*round.serves_state) {
    AWAIT_ASSIGN(const auto listed,
                 client.call(client.any_broker(), kafka::DescribeClientQuotasRequest{}));
    co_return add_source_quotas(round, listed, access);
  }
  const kafka::LinkStateRequest request{.wants_quotas = true};
  AWAIT_ASSIGN(SourceState state, read_source_state(client, request));
  if (state.quotas_refusal) co_return Error{Code::kDenied, *state.quotas_refusal};
  for (const auto& [user, quota] : state.image.access.quotas()) access.image.access.add(quota);
  access.image.configs = std::move(state.image.configs);
  access.scope.has_quotas = true;
  co_return {};
}

bool has_local_user(const LinkContext& context, const std::string& name) {
  return context.catalog.access().user(name) != nullptr ||
         context.config.security.keys->admins.contains(name);
}

void note_acls_without_login(SyncRound& round, const SourceAccess& access) {
  std::set<std::string> users;
  for (const security::Acl& acl : access.image.access.acls()) {
    if (acl.user != security::kWildcard && acl.user != security::kPlaintextUser &&
        !has_local_user(round.context, acl.user) && !access.image.access.user(acl.user))
      users.insert(acl.user);
  }
  add_link_names(
      round.findings.notes,
      "no user here matches the ACLs of these principals: create them, unless a token names them",
      users, "; ");
}

void note_uncopied_users(const SyncRound& round,
                         const kafka::DescribeUserScramCredentialsResponse& listed,
                         std::vector<std::string>& notes) {
  std::set<std::string> missing, only_here;
  for (const auto& [name, user] : round.context.catalog.access().users()) {
    if (!user.passwords.empty()) only_here.insert(name);
  }
  for (const auto& user : listed.users) {
    if (!has_local_user(round.context, user.name)) missing.insert(user.name);
    only_here.erase(user.name);
  }
  add_link_names(notes, "not copied: passwords; create these users here", missing);
  if (is_strandlog_cluster(round.link.cluster))
    add_link_names(notes, "these users have a password here, but none at the source", only_here);
}

// With allow.everyone.if.no.acl.found, Amazon MSK's default, the source lets everybody use them.
void note_uncovered(const kafka::DescribeAclsResponse& acls, security::Resource resource,
                    std::set<std::string> names, std::vector<std::string>& notes) {
  for (const auto& one : acls.resources) {
    if (one.type != static_cast<int8_t>(resource) || one.acls.empty()) continue;
    if (one.pattern_type == kPrefixedPattern) {
      for (auto next = names.lower_bound(one.name);
           next != names.end() && next->starts_with(one.name);)
        next = names.erase(next);
    } else if (one.name == security::kWildcard) {
      return;
    } else {
      names.erase(one.name);
    }
  }
  add_link_names(
      notes,
      "no ACL covers these " + std::string(security::name_of(resource)) +
          "s, so only super users can use them here, whatever the source allows by default",
      names);
}

Async<std::vector<std::string>> survey_access(SyncRound& round) {
  SourceClient& client = round.client;
  std::vector<std::string> notes;
  AWAIT_ASSIGN(const auto acls, describe_source_acls(client));
  if (acls.error == kafka::ErrorCode::kClusterAuthorizationFailed) {
    notes.push_back(
        std::string("the source's user may not describe the cluster, so groups, users, ACLs and "
                    "quotas may be hidden from this plan") +
        kSourceRightsAdvice);
    co_return notes;
  }
  auto asking_users =
      client.call(client.any_broker(), kafka::DescribeUserScramCredentialsRequest{});
  auto asking_quotas = client.call(client.any_broker(), kafka::DescribeClientQuotasRequest{});
  const auto users = co_await asking_users;
  const auto quotas = co_await asking_quotas;
  if (!acls.resources.empty() && !round.link.copies_acls)
    notes.push_back(
        "not copied: the ACLs of " + counted(acls.resources.size(), "resource") +
        (round.context.config.security.is_on()
             ? "; add --acls"
             : "; this cluster has no security, so anyone who reaches it can read the copy"));
  if (acls.error == kafka::ErrorCode::kNone && round.link.copies_acls &&
      !is_strandlog_cluster(round.link.cluster)) {
    note_uncovered(acls, security::Resource::kTopic, round.topics, notes);
    note_uncovered(acls, security::Resource::kGroup, round.followed_groups(), notes);
  }
  if (!round.link.copies_users && users.ok() && users->error == kafka::ErrorCode::kNone)
    note_uncopied_users(round, *users, notes);
  if (!round.link.copies_quotas && quotas.ok() && quotas->entries && !quotas->entries->empty())
    notes.push_back("not copied: " + counted(quotas->entries->size(), "quota") + "; add --quotas");
  co_return notes;
}

}  // namespace

// Links from one cluster share their claims, so they take turns.
Async<> AccessSync::follow(SyncRound& round, std::set<std::string> groups) {
  const LinkRow& link = round.link;
  if (!link.copies_acls && !link.copies_users && !link.copies_quotas) co_return {};
  LinkLock lock(round.context.access_locks[round.is_plan ? "" : link.cluster]);
  if (!round.is_plan) AWAIT_TRY(lock.acquire(round.context));
  SourceAccess access{{}, {.topics = round.topics, .groups = std::move(groups)}};
  if (link.copies_acls) AWAIT_TRY(round.attempt("ACLs", read_acls(round, access)));
  // A revocation must not wait for a coordinator that is down.
  auto finding = find_own_groups(round, access.scope.groups);
  Result<GroupTopics> own = co_await finding;
  if (!own.ok() && !own_groups_) co_return own.error();
  if (own.ok()) own_groups_ = std::move(*own);
  access.scope.own_groups = *own_groups_;
  if (link.copies_users) AWAIT_TRY(round.attempt("users", read_users(round, access)));
  if (link.copies_quotas) AWAIT_TRY(round.attempt("quotas", read_quotas(round, access)));
  // A new login must not lack its denials.
  if (link.copies_acls && !(access.scope.has_acls && access.scope.may_add_acls))
    access.scope.may_add_logins = false;
  note_acls_without_login(round, access);
  AWAIT_TRY(apply_image(round, access.image, std::move(access.scope), StateKind::Id::kAccess));
  co_return {};
}

Async<> AccessSync::survey(SyncRound& round) {
  const Time now = round.context.turn.now;
  if (round.is_thorough || now >= next_survey_) {
    next_survey_ = now.plus_ms(kSurveyAccessMs);
    auto surveying = survey_access(round);
    if (auto found = co_await surveying; found.ok()) notes_ = std::move(*found);
  }
  for (const std::string& line : notes_) round.note(line);
  co_return {};
}

Async<> store_reversed_claims(SyncRound& round) {
  SourceAccess access;
  if (round.serves_state == true) {
    const kafka::LinkStateRequest request{
        .wants_users = round.link.copies_users,
        .wants_quotas = round.link.copies_quotas,
        .claims_of_cluster = round.context.broker_state.cluster.text()};
    AWAIT_ASSIGN(SourceState state, read_source_state(round.client, request));
    access.image.links = std::move(state.image.links);
  }
  if (round.link.copies_acls) AWAIT_TRY(read_acls(round, access));
  const auto changes = plan_reversed_claims(access.image, round.context.catalog, round.link);
  for (const wire::ChangeLink& change : changes) AWAIT_TRY(round.context.change(change));
  co_return {};
}

// Listing all groups needs the same right as listing ACLs, but its lack causes no error.
Async<> note_hidden_groups(SyncRound& round) {
  auto asking = describe_source_acls(round.client);
  const auto acls = co_await asking;
  if (acls.ok() && acls->error == kafka::ErrorCode::kClusterAuthorizationFailed)
    round.doubts.push_back({{},
                            std::string(kHiddenGroupsWait) +
                                ": its user needs Describe on the cluster" + kSourceRightsAdvice});
  co_return {};
}

}  // namespace strandlog::broker
