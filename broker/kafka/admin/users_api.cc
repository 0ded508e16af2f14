// SaslHandshake, SaslAuthenticate, and the requests about SCRAM credentials.
#include "broker/kafka/admin/access_errors.h"
#include "broker/kafka/apis.h"

namespace strandlog::broker {

using kafka::ErrorCode;

/// A user's part of one request. GCC does not allow a type without linkage in a coroutine's frame.
struct PlannedUser {
  wire::UserChange change;
  std::set<int8_t> mechanisms;
  KafkaError error;

  /// Nothing after an error.
  std::optional<security::Hash> take_mechanism(const std::string& name, int8_t mechanism) {
    change.action = wire::UserChange::Action::kUpsert;
    change.added.name = name;
    const auto hash = static_cast<security::Hash>(mechanism);
    if (hash != security::Hash::kSha256 && hash != security::Hash::kSha512) {
      error = {ErrorCode::kUnsupportedSaslMechanism,
               "the mechanisms are SCRAM-SHA-256 and SCRAM-SHA-512"};
    } else if (!mechanisms.insert(mechanism).second) {
      error = {ErrorCode::kDuplicateResource, "a request can change a credential only once"};
    }
    return error.is_error() ? std::nullopt : std::optional(hash);
  }
};

namespace {

std::map<std::string, PlannedUser> plan_users(
    const Authenticator& authenticator, const kafka::AlterUserScramCredentialsRequest& request) {
  std::map<std::string, PlannedUser> users;
  for (const auto& [name, mechanism] : request.deletions) {
    PlannedUser& planned = users[name];
    const auto hash = planned.take_mechanism(name, mechanism);
    if (!hash) continue;
    const security::User* user = authenticator.user(name);
    if (!user || !user->password(*hash))
      planned.error = {ErrorCode::kResourceNotFound, "the user has no such credential"};
    planned.change.removed_passwords.push_back(*hash);
  }
  for (const auto& asked : request.upsertions) {
    PlannedUser& planned = users[asked.name];
    const auto hash = planned.take_mechanism(asked.name, asked.mechanism);
    if (!hash) continue;
    if (asked.salted_password.size() != security::digest_bytes(*hash)) {
      planned.error = {ErrorCode::kUnacceptableCredential,
                       "the salted password has the wrong size"};
      continue;
    }
    planned.change.added.passwords.push_back(security::ScramCredential::of_salted_password(
        *hash, static_cast<uint32_t>(asked.iterations), asked.salt, asked.salted_password));
  }
  return users;
}

}  // namespace

Task<kafka::SaslHandshakeResponse> serve(const KafkaCall& call,
                                         kafka::SaslHandshakeRequest request) {
  co_return call.login.handshake(request.mechanism, call.client.version);
}

Task<std::optional<kafka::SaslAuthenticateResponse>> serve(const KafkaCall& call,
                                                           kafka::SaslAuthenticateRequest request) {
  return call.login.authenticate(std::move(request.token));
}

Task<kafka::DescribeUserScramCredentialsResponse> serve(
    const KafkaCall& call, kafka::DescribeUserScramCredentialsRequest request) {
  using Described = kafka::DescribeUserScramCredentialsResponse::User;
  auto task = read_access(call.backend, wire::DescribeAccessRequest::Part::kUsers);
  const auto outcome = co_await task;
  kafka::DescribeUserScramCredentialsResponse response;
  access_error(outcome.error).copy_to(response);
  if (outcome.error) co_return response;
  std::map<std::string, Described> known;
  for (const auto* users : {&outcome.answer.users, &outcome.answer.admins}) {
    for (const security::User& user : *users) {
      if (!user.passwords.empty()) known[user.name] = {user.name};
      for (const auto& password : user.passwords)
        known[user.name].credentials.push_back(
            {static_cast<int8_t>(password.hash), static_cast<int32_t>(password.iterations)});
    }
  }
  if (!request.users || request.users->empty()) {
    for (auto& [name, user] : known) response.users.push_back(std::move(user));
    co_return response;
  }
  for (const auto& [name] : *request.users) {
    const auto found = known.find(name);
    response.users.push_back(found != known.end() ? found->second
                                                  : Described{name, ErrorCode::kResourceNotFound,
                                                              "the user has no password"});
  }
  co_return response;
}

Task<kafka::AlterUserScramCredentialsResponse> serve(
    const KafkaCall& call, kafka::AlterUserScramCredentialsRequest request) {
  kafka::AlterUserScramCredentialsResponse response;
  auto users = plan_users(call.backend.security().authenticator, request);
  for (auto& entry : users) {
    PlannedUser& planned = entry.second;
    if (!planned.error.is_error()) {
      wire::ChangeAccess change;
      change.users.push_back(std::move(planned.change));
      auto task = call.backend.alter_access(std::move(change));
      planned.error = access_error(co_await task, ErrorCode::kUnacceptableCredential);
    }
    response.users.push_back({entry.first, planned.error.code, planned.error.message});
  }
  co_return response;
}

}  // namespace strandlog::broker
