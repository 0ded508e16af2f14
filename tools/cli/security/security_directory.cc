#include "tools/cli/security/security_directory.h"

#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "base/decimal.h"
#include "base/security/private_file.h"
#include "base/text_file.h"

namespace strandlog::tools {
namespace {

using security::SecretKey;

constexpr int kAuthorityDays = 3650;
constexpr size_t kAdminPasswordBytes = 18;
constexpr const char* kNextAuthorityKey = "ca.next.key";

Result<void> make_private_directory(const std::string& path) {
  if (::mkdir(path.c_str(), 0700) == 0 || errno == EEXIST) return {};
  return Error{Code::kIo, "cannot create " + path + ": " + std::strerror(errno)};
}

Result<std::string> full_path(const std::string& path) {
  std::error_code failure;
  const auto absolute = std::filesystem::absolute(path, failure) / "";
  if (failure || path.empty())
    return Error{Code::kInvalidArgument, "expected the path of a directory"};
  return absolute.lexically_normal().parent_path().string();
}

Error out_of_order(const std::string& next) {
  return {Code::kConflict, "the next step of the rotation is \"" + next + "\""};
}

}  // namespace

Result<SecurityDirectory> SecurityDirectory::create(const std::string& path,
                                                    const std::vector<Hosts>& brokers, int days) {
  ASSIGN(const std::string absolute, full_path(path));
  std::error_code failure;
  if (std::filesystem::exists(absolute, failure) && !std::filesystem::is_empty(absolute, failure))
    return Error{
        Code::kConflict,
        absolute + " is not empty; to replace its keys, see `strandlog help security rotate`"};
  const security::Certificate authority = security::make_authority(kAuthorityDays);
  for (const Hosts& hosts : brokers)
    TRY(security::issue_server_certificate(authority, "trial", hosts, days));
  std::filesystem::create_directories(std::filesystem::path(absolute).parent_path(), failure);
  TRY(make_private_directory(absolute));
  SecurityDirectory directory(absolute);
  TRY(directory.write("ca.key", authority.key));
  TRY(directory.write("ca.pem", authority.certificate));
  directory.shared_.cluster_secrets = {SecretKey::generate()};
  directory.admin_keys_ = {SecretKey::generate()};
  for (size_t i = 0; i < brokers.size(); ++i) {
    directory.broker_keys_[BrokerId{i + 1}] = {SecretKey::generate()};
    TRY(directory.issue_certificate(BrokerId{i + 1}, brokers[i], days));
  }
  directory.trust_own_keys();
  TRY(directory.publish_authorities(authority.certificate));
  TRY(directory.reset_password());
  return directory;
}

Result<SecurityDirectory> SecurityDirectory::open(const std::string& path) {
  constexpr std::string_view kPrefix = "broker-";
  ASSIGN(const std::string absolute, full_path(path));
  SecurityDirectory directory(absolute);
  std::error_code failure;
  for (const auto& entry : std::filesystem::directory_iterator(absolute, failure)) {
    const std::string name = entry.path().filename();
    const auto id = name.starts_with(kPrefix) ? parse_decimal<uint64_t>(name.substr(kPrefix.size()))
                                              : std::nullopt;
    if (!id || !std::filesystem::exists(entry.path() / "broker.key", failure)) continue;
    ASSIGN(security::KeyFile keys, security::KeyFile::read(entry.path() / "broker.key"));
    directory.broker_keys_[BrokerId{*id}] = keys.own;
    if (directory.broker_keys_.begin()->first == BrokerId{*id}) directory.shared_ = std::move(keys);
  }
  if (directory.shared_.cluster_secrets.empty())
    return Error{Code::kNotFound,
                 absolute + " is not a readable directory from `strandlog security init`"};
  // Without its folder, a broker would silently lose its place in the next rotation.
  for (const auto& [key, id] : directory.shared_.brokers) directory.broker_keys_.try_emplace(id);
  ASSIGN(const security::KeyFile admin, security::KeyFile::read(absolute + "/admin.key"));
  directory.admin_keys_ = admin.own;
  return directory;
}

std::vector<BrokerId> SecurityDirectory::brokers() const {
  std::vector<BrokerId> ids;
  ids.reserve(broker_keys_.size());
  for (const auto& [id, keys] : broker_keys_) ids.push_back(id);
  return ids;
}

Result<std::string> SecurityDirectory::read(const std::string& name) const {
  return read_text_file(path_ + "/" + name, "the file");
}

Result<void> SecurityDirectory::write(const std::string& name, const std::string& text) const {
  return security::write_private_file(path_ + "/" + name, text);
}

Result<security::Certificate> SecurityDirectory::authority() const {
  security::Certificate authority;
  ASSIGN(authority.certificate, read("ca.pem"));
  ASSIGN(authority.key, read("ca.key"));
  return authority;
}

Result<KafkaCredentials> SecurityDirectory::admin_credentials() const {
  ASSIGN(const std::string password, read("admin.password"));
  return KafkaCredentials{kAdmin, password.substr(0, password.find('\n')), path_ + "/ca.pem"};
}

Result<void> SecurityDirectory::issue_certificate(BrokerId id, const Hosts& hosts, int days) const {
  ASSIGN(const security::Certificate issuer, authority());
  ASSIGN(const auto issued,
         security::issue_server_certificate(issuer, "Strandlog broker " + std::to_string(id.value),
                                            hosts, days));
  TRY(make_private_directory(broker_path(id)));
  TRY(security::write_private_file(broker_path(id) + "/tls.key", issued.key));
  return security::write_private_file(broker_path(id) + "/tls.pem", issued.certificate);
}

Result<void> SecurityDirectory::publish_authorities(const std::string& pem) const {
  for (const BrokerId id : brokers())
    TRY(security::write_private_file(broker_path(id) + "/ca.pem", pem));
  TRY(write("ca.pem", pem));
  ::chmod((path_ + "/ca.pem").c_str(), 0644);  // it is public
  return {};
}

void SecurityDirectory::trust_own_keys() {
  shared_.cluster_keys.clear();
  for (const SecretKey& key : shared_.cluster_secrets)
    shared_.cluster_keys.push_back(key.public_key());
  shared_.brokers.clear();
  for (const auto& [id, keys] : broker_keys_) {
    for (const SecretKey& key : keys) shared_.brokers[key.public_key()] = id;
  }
  security::User& admin = shared_.admins.try_emplace(kAdmin, security::User{kAdmin}).first->second;
  admin.keys.clear();
  for (const SecretKey& key : admin_keys_) admin.keys.push_back(key.public_key());
}

// open() takes the state from the first broker's file, so that one is written last.
Result<void> SecurityDirectory::save_keys() const {
  for (const auto& [id, keys] : broker_keys_) {
    if (keys.empty())
      return Error{
          Code::kNotFound,
          broker_path(id) + " is missing: restore it, or run `strandlog security remove-broker`"};
  }
  TRY(write("admin.key", security::KeyFile{admin_keys_, shared_.cluster_keys}.reveal()));
  security::KeyFile file = shared_;
  for (auto broker = broker_keys_.rbegin(); broker != broker_keys_.rend(); ++broker) {
    file.own = broker->second;
    TRY(security::write_private_file(broker_path(broker->first) + "/broker.key", file.reveal()));
  }
  return {};
}

Result<void> SecurityDirectory::add_broker(BrokerId id, const Hosts& hosts, int days) {
  TRY(issue_certificate(id, hosts, days));
  ASSIGN(const std::string authorities, read("ca.pem"));
  TRY(security::write_private_file(broker_path(id) + "/ca.pem", authorities));
  std::vector<SecretKey>& keys = broker_keys_[id];
  while (keys.size() < shared_.cluster_secrets.size()) keys.push_back(SecretKey::generate());
  for (const SecretKey& key : keys) shared_.brokers[key.public_key()] = id;
  return save_keys();
}

Result<void> SecurityDirectory::remove_broker(BrokerId id) {
  if (broker_keys_.erase(id) == 0)
    return Error{Code::kNotFound, path_ + " has no broker " + std::to_string(id.value)};
  if (broker_keys_.empty()) return Error{Code::kConflict, "the last broker cannot be removed"};
  std::erase_if(shared_.brokers, [id](const auto& entry) { return entry.second == id; });
  TRY(save_keys());
  std::error_code failure;
  std::filesystem::remove_all(broker_path(id), failure);
  if (failure)
    return Error{Code::kIo, "cannot delete " + broker_path(id) + ": " + failure.message()};
  return {};
}

Result<void> SecurityDirectory::renew_certificates(int days) {
  for (const BrokerId id : brokers()) {
    ASSIGN(const std::string pem, read_text_file(broker_path(id) + "/tls.pem", "the certificate"));
    ASSIGN(const Hosts hosts, security::hosts_in_certificate(pem));
    TRY(issue_certificate(id, hosts, days));
  }
  return {};
}

Result<void> SecurityDirectory::reset_password() {
  const KafkaCredentials credentials{
      kAdmin, security::to_hex(security::secure_random(kAdminPasswordBytes)), path_ + "/ca.pem"};
  security::User& admin = shared_.admins.try_emplace(kAdmin, security::User{kAdmin}).first->second;
  admin.passwords = {
      security::ScramCredential::of_password(security::Hash::kSha256, credentials.password),
      security::ScramCredential::of_password(security::Hash::kSha512, credentials.password)};
  TRY(save_keys());
  TRY(write("admin.password", credentials.password + "\n"));
  TRY(write("admin.kcat.conf", librdkafka_config(credentials)));
  return write("admin.properties", java_config(credentials));
}

Result<security::Certificate> SecurityDirectory::issue_client_certificate(const std::string& user,
                                                                          int days) const {
  TRY(security::check_user_name(user));
  ASSIGN(const security::Certificate issuer, authority());
  return security::issue_client_certificate(issuer, user, days);
}

Result<void> SecurityDirectory::prepare_rotation(bool replaces_authority) {
  if (shared_.cluster_keys.size() > 1)
    return out_of_order(shared_.cluster_secrets.size() > 1 ? "switch" : "finish");
  if (replaces_authority) {
    const security::Certificate next = security::make_authority(kAuthorityDays);
    ASSIGN(const std::string current, read("ca.pem"));
    TRY(publish_authorities(current + next.certificate));
    TRY(write(kNextAuthorityKey, next.key));
  }
  const auto add_next = [](std::vector<SecretKey>& keys) {
    if (keys.size() == 1) keys.push_back(SecretKey::generate());
  };
  add_next(shared_.cluster_secrets);
  add_next(admin_keys_);
  for (auto& [id, keys] : broker_keys_) add_next(keys);
  trust_own_keys();
  return save_keys();
}

Result<void> SecurityDirectory::switch_keys(int days) {
  if (shared_.cluster_secrets.size() == 1)
    return out_of_order(shared_.cluster_keys.size() > 1 ? "finish" : "prepare");
  std::error_code absent;
  std::filesystem::rename(path_ + "/" + kNextAuthorityKey, path_ + "/ca.key", absent);
  // A cluster with certificates of another authority need not keep ca.key.
  if (read("ca.key").ok()) TRY(renew_certificates(days));
  const auto use_next = [](std::vector<SecretKey>& keys) {
    if (keys.size() > 1) keys = {keys.back()};
  };
  use_next(shared_.cluster_secrets);
  use_next(admin_keys_);
  for (auto& [id, keys] : broker_keys_) use_next(keys);
  return save_keys();
}

Result<void> SecurityDirectory::finish_rotation() {
  if (shared_.cluster_secrets.size() > 1) return out_of_order("switch");
  if (shared_.cluster_keys.size() == 1) return out_of_order("prepare");
  if (const auto current = authority(); current.ok())
    TRY(publish_authorities(security::without_replaced_authorities(*current)));
  trust_own_keys();
  return save_keys();
}

}  // namespace strandlog::tools
