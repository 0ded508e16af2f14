// acl: creates, deletes and lists access control entries.
#include "base/security/acl.h"

#include <algorithm>

#include "base/option_types.h"
#include "base/security/user.h"
#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

using client::AclResource;

/// Takes Kafka's spellings too: DescribeConfigs and DESCRIBE_CONFIGS.
Result<client::AclOperation> operation_named(const std::string& text) {
  const auto letters = [](std::string_view name) {
    std::string plain = lowercase(name);
    std::erase_if(plain, [](char c) { return c == '-' || c == '_'; });
    return plain;
  };
  std::vector<std::string> names;
  for (const auto& [operation, name] : security::kOperationNames) {
    if (letters(name) == letters(text)) return static_cast<client::AclOperation>(operation);
    names.emplace_back(name);
  }
  return Error{Code::kInvalidArgument, "unknown operation \"" + text + "\"" +
                                           did_you_mean(text, names) +
                                           "\n  see: strandlog help acl create"};
}

/// One for each combination of an operation and a resource.
Result<std::vector<client::Acl>> requested_acls(const Invocation& invocation) {
  const OptionValues& values = invocation.values;
  std::vector<std::pair<AclResource, std::string>> resources;
  for (const auto kind :
       {AclResource::kTopic, AclResource::kGroup, AclResource::kTransactionalId}) {
    for (const std::string& name :
         values.list(security::name_of(static_cast<security::Resource>(kind))))
      resources.emplace_back(kind, name);
  }
  if (values.flag("cluster")) resources.emplace_back(AclResource::kCluster, "");
  const auto operations = split_list(invocation.positionals[1]);
  if (resources.empty() || operations.empty())
    return Error{Code::kInvalidArgument,
                 "give an operation, and --topic, --group, --transactional-id or --cluster"};
  const std::string& user = invocation.positionals[0];
  if (user.find_first_of(", ;") != std::string::npos && !user.starts_with("User:"))
    return Error{
        Code::kInvalidArgument,
        "an ACL names one user; write User:NAME if the name has a comma, a semicolon or a space"};
  std::vector<client::Acl> acls;
  for (const std::string& text : operations) {
    ASSIGN(const auto operation, operation_named(text));
    for (const auto& [kind, name] : resources) {
      acls.push_back({security::without_principal_type(user), kind, name, operation,
                      values.flag("prefix") && kind != AclResource::kCluster, values.flag("deny"),
                      values.text("host")});
    }
  }
  return acls;
}

Report acls_report(const std::vector<client::Acl>& acls) {
  Report report{.document = Json::array()};
  Table table({"USER", "PERMISSION", "OPERATION", "RESOURCE", "PATTERN", "NAME", "HOST"});
  for (const client::Acl& acl : acls) {
    const std::string operation(security::name_of(static_cast<security::Operation>(acl.operation)));
    const std::string resource(security::name_of(static_cast<security::Resource>(acl.resource)));
    const char* permission = acl.is_deny ? "deny" : "allow";
    const char* pattern = acl.is_prefix ? "prefix" : "literal";
    report.document.push_back({{"user", acl.user},
                               {"permission", permission},
                               {"operation", operation},
                               {"resource", resource},
                               {"pattern", pattern},
                               {"name", acl.name},
                               {"host", acl.host}});
    if (report.names.empty() || report.names.back() != acl.user) report.names.push_back(acl.user);
    table.add({acl.user, permission, operation, resource, pattern,
               acl.name.empty() ? "-" : acl.name, acl.host});
  }
  report.table = table.text();
  return report;
}

Result<Exit> acl_create(Invocation& invocation) {
  ASSIGN(const auto acls, requested_acls(invocation));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  if (const auto created = lift(admin.create_acls(acls)); !created.ok())
    return explained(invocation, created.error());
  const std::string& user = acls.front().user;
  if (const auto known = admin.list_users(user);
      user != security::kWildcard && known.ok() && known->users.empty())
    print_warning("user " + user + " does not exist yet");
  invocation.print(acls_report(acls));
  return Exit::kDone;
}

// A typing error must not look like a revocation.
Result<Exit> acl_delete(Invocation& invocation) {
  ASSIGN(auto acls, requested_acls(invocation));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto existing = lift(admin.list_acls(acls.front().user));
  if (!existing.ok()) return explained(invocation, existing.error());
  const size_t missing = std::erase_if(
      acls, [&](const client::Acl& acl) { return std::ranges::count(*existing, acl) == 0; });
  if (acls.empty())
    return explained(invocation, {Code::kNotFound, "no such ACL exists"}, "acl list");
  if (const auto deleted = lift(admin.delete_acls(acls)); !deleted.ok())
    return explained(invocation, deleted.error());
  if (missing > 0) print_warning(std::to_string(missing) + " of the ACLs did not exist");
  invocation.print(acls_report(acls));
  return missing > 0 ? Exit::kPartial : Exit::kDone;
}

Result<Exit> acl_list(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const std::string user = invocation.positionals.empty()
                               ? ""
                               : security::without_principal_type(invocation.positionals[0]);
  auto acls = lift(client.admin().list_acls(user));
  if (!acls.ok()) return explained(invocation, acls.error());
  const OptionValues& values = invocation.values;
  const auto applies_to = [&](const client::Acl& acl, AclResource resource, const char* option) {
    if (acl.resource != resource || !values.has(option)) return false;
    const std::string& name = values.text(option);
    return acl.is_prefix ? name.starts_with(acl.name)
                         : acl.name == name || acl.name == security::kWildcard;
  };
  if (values.has("topic") || values.has("group")) {
    std::erase_if(*acls, [&](const client::Acl& acl) {
      return !applies_to(acl, AclResource::kTopic, "topic") &&
             !applies_to(acl, AclResource::kGroup, "group");
    });
  }
  invocation.print(acls_report(*acls));
  return Exit::kDone;
}

}  // namespace

std::vector<Command> acl_commands() {
  const std::vector<Positional> positionals = {
      {.name = "USER", .help = "a user's name, or * for every user"},
      {.name = "OPERATIONS",
       .help = "comma-separated: read, write, create, delete, alter, describe, describe-configs, "
               "alter-configs, idempotent-write or all"}};
  const OptionTable options = {
      {.name = "topic",
       .type = OptionType::kList,
       .unit = "NAME,…",
       .help = "on these topics; * is every topic"},
      {.name = "group",
       .type = OptionType::kRepeated,
       .unit = "NAME",
       .help = "on this consumer group, or *; may be repeated"},
      {.name = "transactional-id",
       .type = OptionType::kRepeated,
       .unit = "NAME",
       .help = "on this transactional ID, or *; may be repeated"},
      {.name = "cluster", .type = OptionType::kBool, .help = "on the cluster"},
      {.name = "prefix", .type = OptionType::kBool, .help = "the names are prefixes"},
      {.name = "deny",
       .type = OptionType::kBool,
       .help = "the ACLs deny; a deny wins over every allow"},
      {.name = "host",
       .unit = "IP",
       .fallback = "*",
       .help = "only for clients with this address"}};
  const std::string json =
      R"([{"user","permission":"allow|deny","operation","resource":"topic|group|transactional-id|cluster",)"
      R"("pattern":"literal|prefix","name","host"},…])";
  return {
      {.path = "acl create",
       .summary = "allow or deny each of the operations on each of the resources",
       .options = options,
       .positionals = positionals,
       .examples = {"strandlog acl create alice read --topic orders --group billing",
                    "strandlog acl create alice write,create --topic team-a. --prefix"},
       .json = json,
       .exits = asking({}),
       .handler = acl_create},
      {.path = "acl delete",
       .summary = "delete the ACLs that `acl create` makes with the same arguments",
       .options = options,
       .positionals = positionals,
       .examples = {"strandlog acl delete alice read --topic orders"},
       .json = json,
       .exits = asking({{Exit::kNotFound, "none of the ACLs exists"},
                        {Exit::kPartial, "some of them did not exist; the others are deleted"}}),
       .handler = acl_delete},
      {.path = "acl list",
       .summary = "list the ACLs",
       .options = {{.name = "topic",
                    .unit = "TOPIC",
                    .help = "only those that apply to this topic, also by a prefix or *"},
                   {.name = "group", .unit = "GROUP", .help = "the same for a consumer group"}},
       .positionals = {{.name = "USER",
                        .help = "only those that name this user",
                        .required = false}},
       .examples = {"strandlog acl list alice", "strandlog acl list --topic orders"},
       .json = json,
       .exits = asking({}),
       .handler = acl_list},
  };
}

}  // namespace strandlog::tools
