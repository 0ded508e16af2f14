// user: creates, changes and lists users and their credentials.
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "base/security/key_file.h"
#include "base/security/private_file.h"
#include "base/text_file.h"
#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

Result<std::string> read_password(const std::string& path) {
  if (path == "-" && ::isatty(STDIN_FILENO) != 0) {
    const char* typed = ::getpass("password: ");
    return std::string(typed ? typed : "");
  }
  return read_password_file(path == "-" ? "/dev/stdin" : path, "--password-file");
}

Result<client::UserChange> requested_change(const Invocation& invocation) {
  const OptionValues& values = invocation.values;
  client::UserChange change{security::without_principal_type(invocation.positionals[0])};
  TRY(security::check_user_name(change.name));
  if (values.has("password-file")) {
    ASSIGN(change.password, read_password(values.text("password-file")));
  }
  change.add_keys = values.list("public-key");
  if (values.flag("certificate")) change.accept_certificate = true;
  return change;
}

/// A key file for the user. It may replace only one that has a key of the same user.
Result<security::KeyFile> plan_key_file(const std::string& path, const client::UserList& known) {
  if (std::error_code ignored; std::filesystem::exists(path, ignored)) {
    const auto old = security::KeyFile::read(path);
    if (!old.ok() || known.users.empty() ||
        std::ranges::count(known.users.front().keys, old->own.front().public_key().text()) == 0)
      return Error{Code::kConflict, path + " exists, and has no key of this user"};
  }
  const std::string trial = path + ".trial";
  TRY(security::write_private_file(trial, ""));
  ::unlink(trial.c_str());
  security::KeyFile file{{security::SecretKey::generate()}};
  for (const std::string& key : known.cluster_keys) {
    ASSIGN(file.cluster_keys.emplace_back(), security::PublicKey::parse(key));
  }
  return file;
}

std::string joined_or_dash(const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items) text += (text.empty() ? "" : ",") + item;
  return text.empty() ? "-" : text;
}

Report users_report(const std::vector<client::UserDescription>& users) {
  Report report{.document = Json::array()};
  Table table({"USER", "ADMIN", "PASSWORD", "CERTIFICATE", "KEYS"});
  for (const auto& user : users) {
    report.document.push_back({{"user", user.name},
                               {"admin", user.is_admin},
                               {"mechanisms", user.mechanisms},
                               {"certificate", user.accepts_certificate},
                               {"keys", user.keys}});
    report.names.push_back(user.name);
    table.add({user.name, user.is_admin ? "yes" : "no", joined_or_dash(user.mechanisms),
               user.accepts_certificate ? "yes" : "no", joined_or_dash(user.keys)});
  }
  report.table = table.text();
  return report;
}

// The key file is written last, because a running client switches to it at once.
Result<Exit> apply_user_change(const Invocation& invocation, client::UserChange change,
                               bool creates) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto before = lift(admin.list_users(change.name));
  if (!before.ok()) return explained(invocation, before.error());
  for (const std::string& key : change.revoke_keys) {
    ASSIGN(const auto parsed, security::PublicKey::parse(key));
    if (!before->users.empty() &&
        std::ranges::count(before->users.front().keys, parsed.text()) == 0)
      return Error{Code::kNotFound, "user " + change.name + " has no key " + parsed.text()};
  }
  std::optional<security::KeyFile> key_file;
  if (invocation.values.has("new-key")) {
    ASSIGN(key_file, plan_key_file(invocation.values.text("new-key"), *before));
    change.add_keys.push_back(key_file->own.front().public_key().text());
  }
  const auto changed = lift(creates ? admin.create_user(change) : admin.alter_user(change));
  if (!changed.ok()) return explained(invocation, changed.error(), "user list");
  if (key_file)
    TRY(security::write_private_file(invocation.values.text("new-key"), key_file->reveal()));
  if (const auto after = admin.list_users(change.name); after.ok()) {
    Report report = users_report(after->users);
    if (!report.document.empty()) report.document = Json(report.document.front());
    invocation.print(report);
  }
  return Exit::kDone;
}

bool adds_credential(const Invocation& invocation, const client::UserChange& change) {
  return change.password || !change.add_keys.empty() || change.accept_certificate == true ||
         invocation.values.has("new-key");
}

Result<Exit> user_create(Invocation& invocation) {
  ASSIGN(client::UserChange change, requested_change(invocation));
  if (!adds_credential(invocation, change))
    return Error{Code::kInvalidArgument,
                 "a user needs a credential: give --password-file, --new-key, --public-key or "
                 "--certificate"};
  return apply_user_change(invocation, std::move(change), true);
}

Result<Exit> user_alter(Invocation& invocation) {
  ASSIGN(client::UserChange change, requested_change(invocation));
  const bool revokes_certificate = invocation.values.flag("revoke-certificate");
  change.revoke_password = invocation.values.flag("revoke-password");
  change.revoke_keys = invocation.values.list("revoke-key");
  if ((change.revoke_password && change.password) ||
      (revokes_certificate && change.accept_certificate))
    return Error{Code::kInvalidArgument, "a credential cannot be both set and revoked"};
  if (!adds_credential(invocation, change) && !change.revoke_password &&
      change.revoke_keys.empty() && !revokes_certificate)
    return Error{Code::kInvalidArgument, "nothing to change\n  see: strandlog help user alter"};
  if (revokes_certificate) change.accept_certificate = false;
  return apply_user_change(invocation, std::move(change), false);
}

Result<Exit> user_delete(Invocation& invocation) {
  const std::string name = security::without_principal_type(invocation.positionals[0]);
  ASSIGN(auto client, invocation.connect());
  if (const auto deleted = lift(client.admin().delete_user(name)); !deleted.ok())
    return explained(invocation, deleted.error(), "user list");
  invocation.print(
      {{{"user", name}}, "deleted user " + name + ", with its ACLs and its quota\n", {name}});
  return Exit::kDone;
}

Result<Exit> user_list(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const auto list = lift(client.admin().list_users());
  if (!list.ok()) return explained(invocation, list.error());
  invocation.print(users_report(list->users));
  return Exit::kDone;
}

}  // namespace

std::vector<Command> user_commands() {
  const Positional user{.name = "USER", .help = "the user's name"};
  const OptionTable credentials = {
      {.name = "password-file",
       .unit = "FILE",
       .help = "set the password for Kafka clients and the console from this file; - is stdin, or "
               "a prompt"},
      {.name = "new-key",
       .unit = "FILE",
       .help = "add a key for native clients, and write its key file here"},
      {.name = "public-key",
       .type = OptionType::kList,
       .unit = "KEY,…",
       .help = "add the public keys of existing key files"},
      {.name = "certificate",
       .type = OptionType::kBool,
       .help = "let a client certificate with this common name log in"}};
  OptionTable changes = credentials;
  changes.insert(
      changes.end(),
      {{.name = "revoke-password", .type = OptionType::kBool, .help = "remove the password"},
       {.name = "revoke-key",
        .type = OptionType::kList,
        .unit = "KEY,…",
        .help = "remove these public keys, as `user list` shows them"},
       {.name = "revoke-certificate",
        .type = OptionType::kBool,
        .help = "stop accepting client certificates for this user"}});
  const std::string json =
      R"({"user","admin","mechanisms":["SCRAM-SHA-256",…],"certificate","keys":["pub-…",…]})";
  const ExitMeanings exits =
      asking({{Exit::kNotFound, "no such user or key"},
              {Exit::kConflict, "the user is defined in the brokers' key files"}});
  return {
      {.path = "user create",
       .summary = "create a user, who has no permissions until an ACL allows them",
       .options = credentials,
       .positionals = {user},
       .examples = {"strandlog user create alice --password-file - --new-key alice.key"},
       .json = json,
       .exits = asking({{Exit::kConflict, "the user or the key file exists"}}),
       .handler = user_create},
      {.path = "user alter",
       .summary =
           "add or revoke credentials; connections with a revoked or replaced one stop working",
       .options = changes,
       .positionals = {user},
       .examples = {"strandlog user alter alice --new-key alice.key"},
       .json = json,
       .exits = exits,
       .handler = user_alter},
      {.path = "user delete",
       .summary = "delete a user, with its ACLs and its quota",
       .positionals = {user},
       .examples = {"strandlog user delete alice"},
       .json = R"({"user"})",
       .exits = exits,
       .handler = user_delete},
      {.path = "user list",
       .summary = "list the users and their kinds of credentials",
       .examples = {"strandlog user list"},
       .json = "[" + json + ",…]",
       .exits = asking({}),
       .handler = user_list},
  };
}

}  // namespace strandlog::tools
