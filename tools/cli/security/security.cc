// security: makes and rotates a cluster's keys and certificates. These commands only write files.
#include <filesystem>

#include "base/decimal.h"
#include "base/option_types.h"
#include "base/security/private_file.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/security/security_directory.h"

namespace strandlog::tools {
namespace {

constexpr const char* kDistribute =
    "copy each broker-N folder to its broker; running brokers reload it within a second";

int days_of(const Invocation& invocation) {
  return static_cast<int>(invocation.values.integer("days"));
}

/// Every certificate also names loopback, for tools on the broker's machine and port forwarding.
SecurityDirectory::Hosts hosts_of(const Invocation& invocation, const std::string& list) {
  SecurityDirectory::Hosts hosts = split_list(list);
  for (const std::string& name : invocation.values.list("name")) hosts.push_back(name);
  for (const char* local : {"localhost", "127.0.0.1", "::1"}) {
    if (std::ranges::count(hosts, local) == 0) hosts.emplace_back(local);
  }
  return hosts;
}

Result<BrokerId> broker_id_in(const std::string& text) {
  const auto id = parse_decimal<uint32_t>(text);
  if (!id || *id == 0) return Error{Code::kInvalidArgument, "\"" + text + "\" is not a broker ID"};
  return BrokerId{*id};
}

Exit report_directory(const Invocation& invocation, const SecurityDirectory& directory,
                      const std::string& text) {
  Report report{{{"directory", directory.path()},
                 {"brokers", Json::array()},
                 {"cluster_keys", Json::array()}},
                printable(text, "\n") + "\n"};
  for (const BrokerId id : directory.brokers()) {
    report.document["brokers"].push_back(id.value);
    report.names.push_back(directory.broker_path(id));
  }
  for (const auto& key : directory.cluster_keys())
    report.document["cluster_keys"].push_back(key.text());
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> security_init(Invocation& invocation) {
  std::vector<std::string> lists(invocation.positionals.begin() + 1, invocation.positionals.end());
  if (invocation.values.has("brokers") && !lists.empty())
    return Error{Code::kInvalidArgument, "give either the brokers' hosts or --brokers"};
  if (lists.empty())
    lists.resize(invocation.values.has("brokers")
                     ? static_cast<size_t>(invocation.values.integer("brokers"))
                     : 3);
  std::vector<SecurityDirectory::Hosts> brokers;
  brokers.reserve(lists.size());
  for (const std::string& list : lists) brokers.push_back(hosts_of(invocation, list));
  ASSIGN(const auto directory,
         SecurityDirectory::create(invocation.positionals[0], brokers, days_of(invocation)));
  const std::string& path = directory.path();
  return report_directory(
      invocation, directory,
      "made keys and certificates for " + counted(brokers.size(), "broker") + " in " + path +
          "\n  brokers:  copy broker-N to broker N, and set security.dir to the copy"
          "\n  commands: export STRANDLOG_KEY_FILE=" +
          path +
          "/admin.key"
          "\n  Kafka:    admin.kcat.conf or admin.properties; other clients need ca.pem"
          "\n  console:  user admin, with the password in admin.password"
          "\nkeep this directory secret and backed up: it is needed to add brokers and to rotate "
          "keys");
}

Result<Exit> security_add_broker(Invocation& invocation) {
  ASSIGN(const BrokerId id, broker_id_in(invocation.positionals[1]));
  ASSIGN(auto directory, SecurityDirectory::open(invocation.positionals[0]));
  TRY(directory.add_broker(
      id, hosts_of(invocation, invocation.positionals.size() > 2 ? invocation.positionals[2] : ""),
      days_of(invocation)));
  return report_directory(invocation, directory,
                          "made " + directory.broker_path(id) + "\n" + kDistribute);
}

Result<Exit> security_remove_broker(Invocation& invocation) {
  ASSIGN(const BrokerId id, broker_id_in(invocation.positionals[1]));
  ASSIGN(auto directory, SecurityDirectory::open(invocation.positionals[0]));
  TRY(directory.remove_broker(id));
  return report_directory(
      invocation, directory,
      std::string("revoked the broker's key\n") + kDistribute +
          "\nif its files were stolen, also run `strandlog security rotate` with --ca");
}

Result<Exit> security_renew(Invocation& invocation) {
  ASSIGN(auto directory, SecurityDirectory::open(invocation.positionals[0]));
  TRY(directory.renew_certificates(days_of(invocation)));
  return report_directory(invocation, directory,
                          std::string("issued new certificates\n") + kDistribute);
}

Result<Exit> security_reset_password(Invocation& invocation) {
  ASSIGN(auto directory, SecurityDirectory::open(invocation.positionals[0]));
  TRY(directory.reset_password());
  return report_directory(invocation, directory,
                          std::string("wrote a new password to admin.password\n") + kDistribute);
}

Result<Exit> security_rotate(Invocation& invocation) {
  const std::string& step = invocation.positionals[1];
  const bool replaces_authority = invocation.values.flag("ca");
  if (step != "prepare" && step != "switch" && step != "finish")
    return Error{Code::kInvalidArgument, "the steps are prepare, switch and finish"};
  if (replaces_authority && step != "prepare")
    return Error{Code::kInvalidArgument, "--ca belongs to the step prepare"};
  ASSIGN(auto directory, SecurityDirectory::open(invocation.positionals[0]));
  std::string text = std::string(kDistribute) + "\nreplace any copies of admin.key";
  if (step == "prepare") {
    TRY(directory.prepare_rotation(replaces_authority));
    text += "\nadd this line to every client's key file; running clients reload it:\n  cluster " +
            directory.cluster_keys().back().text();
    if (replaces_authority) text += "\ngive Kafka and HTTP clients the new ca.pem";
    text += "\nthen run the step switch";
  } else if (step == "switch") {
    TRY(directory.switch_keys(days_of(invocation)));
    text +=
        "\nwhen all brokers have reloaded, and client certificates of a replaced CA are reissued, "
        "run the step finish";
  } else {
    TRY(directory.finish_rotation());
    text += "\nin the clients' key files, only this line \"cluster\" must stay:\n  cluster " +
            directory.cluster_keys().back().text();
  }
  return report_directory(invocation, directory, text);
}

Result<Exit> security_certificate(Invocation& invocation) {
  const std::string& user = invocation.positionals[1];
  ASSIGN(const auto directory, SecurityDirectory::open(invocation.positionals[0]));
  ASSIGN(const auto issued, directory.issue_client_certificate(user, days_of(invocation)));
  const std::string& path = invocation.positionals[2];
  if (std::error_code ignored; std::filesystem::exists(path, ignored))
    return Error{Code::kConflict, path + " already exists"};
  TRY(security::write_private_file(path, issued.key + issued.certificate));
  invocation.print({{{"user", user}, {"file", path}},
                    "wrote the key and the certificate to " + printable(path) +
                        "\nlet it log in: strandlog user alter " + user + " --certificate\n",
                    {path}});
  return Exit::kDone;
}

}  // namespace

std::vector<Command> security_commands() {
  const Positional directory{.name = "DIR",
                             .help = "the directory with the cluster's keys and certificates"};
  const Positional id{.name = "ID", .help = "the broker's ID"};
  const Option days{.name = "days",
                    .type = OptionType::kInteger,
                    .unit = "N",
                    .fallback = "730",
                    .min = 1,
                    .max = 3650,
                    .help = "how long new certificates are valid"};
  const Option name{
      .name = "name",
      .type = OptionType::kList,
      .unit = "HOST,…",
      .help =
          "more names for every certificate, such as that of a load balancer; *.DOMAIN is allowed"};
  const std::string json = R"({"directory","brokers":[1,…],"cluster_keys":["pub-…",…]})";
  const ExitMeanings exits = {
      {Exit::kNotFound, "DIR is not from `security init`, or lacks a file"}};
  return {
      {.path = "security init",
       .summary =
           "make a CA, the brokers' certificates and keys, and the administrator's credentials",
       .options = {{.name = "brokers",
                    .flag = 'n',
                    .type = OptionType::kInteger,
                    .unit = "N",
                    .min = 1,
                    .max = 1000,
                    .help = "the number of brokers, if no hosts are given (default 3)"},
                   name,
                   days},
       .positionals = {{.name = "DIR", .help = "a new directory"},
                       {.name = "HOSTS",
                        .help = "for broker 1, 2 and so on: its comma-separated names and IP "
                                "addresses, as clients use them",
                        .required = false,
                        .repeated = true}},
       .examples =
           {"strandlog security init secrets log1.example.com log2.example.com log3.example.com"},
       .json = json,
       .exits = {{Exit::kConflict, "DIR is not empty"}},
       .handler = security_init},
      {.path = "security add-broker",
       .summary = "make the files of another broker, or change the hosts in a broker's certificate",
       .options = {name, days},
       .positionals = {directory,
                       id,
                       {.name = "HOSTS",
                        .help = "its comma-separated names and IP addresses",
                        .required = false}},
       .examples = {"strandlog security add-broker secrets 4 log4.example.com"},
       .json = json,
       .exits = exits,
       .handler = security_add_broker},
      {.path = "security remove-broker",
       .summary = "revoke a broker's key, and delete its folder",
       .positionals = {directory, id},
       .examples = {"strandlog security remove-broker secrets 4"},
       .json = json,
       .exits = exits,
       .handler = security_remove_broker},
      {.path = "security renew",
       .summary = "issue new certificates for all brokers, from the same CA",
       .options = {days},
       .positionals = {directory},
       .examples = {"strandlog security renew secrets"},
       .json = json,
       .exits = exits,
       .handler = security_renew},
      {.path = "security rotate",
       .summary =
           "replace the keys of the cluster, the brokers and the administrator, in three steps",
       .options = {{.name = "ca",
                    .type = OptionType::kBool,
                    .help = "with prepare: replace the CA too"},
                   days},
       .positionals = {directory,
                       {.name = "STEP",
                        .help = "prepare, switch or finish; distribute the files after each"}},
       .examples = {"strandlog security rotate secrets prepare"},
       .json = json,
       .exits = {exits.front(), {Exit::kConflict, "another step is next"}},
       .handler = security_rotate},
      {.path = "security reset-password",
       .summary = "give the administrator a new random password",
       .positionals = {directory},
       .examples = {"strandlog security reset-password secrets"},
       .json = json,
       .exits = exits,
       .handler = security_reset_password},
      {.path = "security certificate",
       .summary = "issue a client certificate for the Kafka and HTTP ports",
       .options = {days},
       .positionals = {directory,
                       {.name = "USER", .help = "the user's name"},
                       {.name = "FILE",
                        .help = "a new file for the key and the certificate, in PEM"}},
       .examples = {"strandlog security certificate secrets alice alice.pem"},
       .json = R"({"user","file"})",
       .exits = {exits.front(), {Exit::kConflict, "FILE exists"}},
       .handler = security_certificate},
  };
}

}  // namespace strandlog::tools
