#include "base/security/key_file.h"

#include <iterator>
#include <sstream>

#include "base/decimal.h"
#include "base/text_file.h"

namespace strandlog::security {
namespace {

using Words = std::vector<std::string>;

constexpr size_t kMaxClusterKeys = 8;  // a connection tries each of them

Error bad_line(const std::string& why) { return {Code::kInvalidArgument, why}; }

Result<void> add_broker_key(const Words& words, KeyFile& file) {
  const auto id = parse_decimal<uint64_t>(words[1]);
  if (!id || *id == 0) return bad_line("expected a broker ID");
  ASSIGN(const PublicKey key, PublicKey::parse(words[2]));
  if (file.brokers.try_emplace(key, BrokerId{*id}).first->second != BrokerId{*id})
    return bad_line("another broker has the same key");
  return {};
}

Result<ScramCredential> parse_verifier(const Words& words) {
  const auto hash = hash_of_mechanism(words[2]);
  const auto iterations = parse_decimal<uint32_t>(words[3]);
  const auto salt = from_hex(words[4]), stored = from_hex(words[5]), server = from_hex(words[6]);
  if (!hash || !iterations || !salt || !stored || !server)
    return bad_line("the SCRAM credential is malformed");
  ScramCredential credential{*hash, *iterations, *salt, *stored, *server};
  TRY(credential.check());
  return credential;
}

Result<void> add_admin_credential(const Words& words, KeyFile& file) {
  TRY(check_user_name(words[1]));
  User& admin = file.admins.try_emplace(words[1], User{words[1]}).first->second;
  if (words.size() == 3) {
    ASSIGN(admin.keys.emplace_back(), PublicKey::parse(words[2]));
    return {};
  }
  ASSIGN(ScramCredential credential, parse_verifier(words));
  if (admin.password(credential.hash))
    return bad_line("this administrator has that mechanism already");
  admin.passwords.push_back(std::move(credential));
  return {};
}

Result<void> add_key_line(const Words& words, KeyFile& file) {
  const auto is = [&](std::string_view kind, size_t count) {
    return words[0] == kind && words.size() == count;
  };
  if (is("own", 2)) {
    ASSIGN(file.own.emplace_back(), SecretKey::parse(words[1]));
  } else if (is("cluster", 2)) {
    ASSIGN(file.cluster_keys.emplace_back(), PublicKey::parse(words[1]));
  } else if (is("listener", 2)) {
    ASSIGN(file.cluster_secrets.emplace_back(), SecretKey::parse(words[1]));
  } else if (is("broker", 3)) {
    return add_broker_key(words, file);
  } else if (is("admin", 3) || is("admin", 7)) {
    return add_admin_credential(words, file);
  } else {
    return bad_line(
        "expected \"own\", \"cluster\", \"listener\", \"broker\" or \"admin\", and its values");
  }
  return {};
}

}  // namespace

Result<KeyFile> KeyFile::parse(std::string_view text) {
  KeyFile file;
  std::istringstream lines{std::string(text)};
  size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    std::istringstream content(line.substr(0, line.find('#')));
    const Words words(std::istream_iterator<std::string>(content), {});
    if (words.empty()) continue;
    if (const auto added = add_key_line(words, file); !added.ok())
      return bad_line("line " + std::to_string(number) + ": " + added.error().text);
  }
  if (file.own.empty()) return bad_line("it has no line \"own\" with a secret key");
  if (file.cluster_keys.empty() || file.cluster_keys.size() > kMaxClusterKeys)
    return bad_line("it needs 1 to 8 lines \"cluster\" with a public key");
  return file;
}

Result<KeyFile> KeyFile::read(const std::string& path) {
  if (path.find("secret-") != std::string::npos &&
      SecretKey::parse(path.substr(path.find("secret-"), 71)).ok())
    return bad_line("expected the path of a key file, not a key");
  const auto text = read_text_file(path, "the key file");
  if (!text.ok()) return bad_line(text.error().text);
  auto file = parse(*text);
  if (!file.ok()) return bad_line("cannot use the key file " + path + ": " + file.error().text);
  return file;
}

std::string KeyFile::reveal() const {
  std::ostringstream out;
  out << "# Strandlog keys. Keep this file secret.\n";
  for (const SecretKey& key : own) out << "own " << key.reveal() << "\n";
  for (const SecretKey& key : cluster_secrets) out << "listener " << key.reveal() << "\n";
  for (const PublicKey& key : cluster_keys) out << "cluster " << key.text() << "\n";
  for (const auto& [key, id] : brokers) out << "broker " << id.value << " " << key.text() << "\n";
  for (const auto& [name, admin] : admins) {
    for (const PublicKey& key : admin.keys) out << "admin " << name << " " << key.text() << "\n";
    for (const ScramCredential& password : admin.passwords) {
      out << "admin " << name << " " << mechanism_name(password.hash) << " " << password.iterations
          << " " << to_hex(password.salt) << " " << to_hex(password.stored_key) << " "
          << to_hex(password.server_key) << "\n";
    }
  }
  return out.str();
}

}  // namespace strandlog::security
