#include "broker/security/authenticator.h"

#include <algorithm>
#include <iterator>

#include "base/endian.h"

namespace strandlog::broker {

const security::User* Authenticator::user(const std::string& name) const {
  const auto& admins = config_.security.keys->admins;
  if (const auto admin = admins.find(name); admin != admins.end()) return &admin->second;
  return knows_all_users() ? catalog_.access().user(name) : nullptr;
}

const security::User* Authenticator::owner_of(const security::PublicKey& key) const {
  for (const auto& [name, admin] : config_.security.keys->admins) {
    if (admin.has_key(key)) return &admin;
  }
  const security::User* owner = catalog_.access().owner_of(key);
  return owner && user(owner->name) == owner ? owner : nullptr;
}

wire::Admission Authenticator::admit(ListenerKind listener, const security::PublicKey& key,
                                     const std::string& host) {
  const bool is_peer = listener == ListenerKind::kPeer;
  if (is_peer ? config_.security.keys->brokers.contains(key) : owner_of(key) != nullptr)
    return wire::Admission::kAdmitted;
  if (!is_peer && !knows_all_users()) return wire::Admission::kUnknownYet;
  audit_.login_failed(
      is_peer ? "peer" : "native", host, "",
      std::string(is_peer ? "no broker" : "no user") + " has the key " + key.text());
  return wire::Admission::kRejected;
}

Result<Principal> Authenticator::principal_of(const NetEvent& request) {
  if (config_.security.admits_anonymous()) return Principal{};
  const security::PublicKey key{request.key};
  if (const security::User* owner = owner_of(key))
    return Principal{Principal::Kind::kUser, owner->name, request.host};
  if (!knows_all_users()) return Error{Code::kStale, "this broker is starting: try another broker"};
  audit_.login_failed("native", request.host, "", "the key " + key.text() + " was revoked");
  return Error{Code::kDenied, "this client's key was revoked"};
}

bool Authenticator::is_from_broker(const NetEvent& message, BrokerId claimed) {
  if (config_.security.admits_anonymous()) return true;
  const auto& brokers = config_.security.keys->brokers;
  const auto owner = brokers.find({message.key});
  if (owner != brokers.end() && owner->second == claimed) return true;
  audit_.login_failed("peer", message.host, "",
                      "the key " + security::PublicKey{message.key}.text() +
                          " does not belong to " + name_of(claimed));
  return false;
}

security::ScramCredential Authenticator::password_of(const std::string& name,
                                                     std::optional<security::Hash> hash) const {
  using security::Hash;
  const auto& secrets = config_.security.keys->cluster_secrets;
  const Hash wanted = hash.value_or(Hash::kSha256);
  const std::string seed =
      security::hmac(Hash::kSha512, secrets.empty() ? "" : secrets.front().bytes,
                     std::string(security::mechanism_name(wanted)) + name);
  // Kafka's tools choose salts and counts of their own, so the decoy imitates some user's.
  const auto& users = catalog_.access().users();
  const size_t chosen =
      load_be<uint32_t>(reinterpret_cast<const uint8_t*>(seed.data())) % (users.size() + 1);
  const security::ScramCredential standard{
      wanted, security::kMinIterations, std::string(security::kSaltBytes, '\0'), {}, {}};
  const security::ScramCredential* model =
      chosen < users.size()
          ? std::next(users.begin(), static_cast<ptrdiff_t>(chosen))->second.password(wanted)
          : nullptr;
  security::ScramCredential decoy = (model ? *model : standard).decoy(seed);
  if (const security::User* known = user(name)) {
    if (const auto* password = known->password(wanted)) return *password;
    if (!hash && !known->passwords.empty()) return known->passwords.front();
  }
  return decoy;
}

bool Authenticator::is_valid(const Login& login) const {
  if (login.is_external)
    return knows_all_users() && !config_.security.keys->admins.contains(login.user);
  const security::User* known = user(login.user);
  if (!known) return false;
  if (!login.stored_key) return known->accepts_certificate;
  return std::ranges::count(known->passwords, *login.stored_key,
                            &security::ScramCredential::stored_key) > 0;
}

}  // namespace strandlog::broker
