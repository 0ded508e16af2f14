// profile: names for the clusters that a user works with.
#include <filesystem>

#include "base/option_types.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/profile.h"

namespace strandlog::tools {
namespace {

/// The options that say which cluster and which registry.
OptionTable stored_options() {
  OptionTable table;
  for (const Option& option : global_options()) {
    if (is_connection_option(option.name) && option.name != "profile") table.push_back(option);
  }
  table.insert(table.end(), registry_options().begin(), registry_options().end());
  return table;
}

std::string comma_separated(const OptionValue& value) {
  std::string text;
  for (const std::string& part : value.texts) text += (text.empty() ? "" : ",") + part;
  return text;
}

/// A path must stay right in other directories.
Result<std::string> profile_line(const Option& option, const OptionValue& value) {
  std::string text = comma_separated(value);
  if (printable(text) != text)
    return Error{Code::kInvalidArgument, "--" + option.name + " has a control character"};
  std::error_code failure;
  if (option.unit == "FILE" && !text.empty()) text = std::filesystem::absolute(text, failure);
  if (failure) return Error{Code::kIo, "--" + option.name + ": " + failure.message()};
  return option.name + " = " + Json(text).dump() + "\n";
}

Result<Exit> print_profile_change(const Invocation& invocation, const std::string& verb) {
  const std::string& name = invocation.positionals[0];
  invocation.print({{{verb, name}}, verb + " profile " + name + "\n", {name}});
  return Exit::kDone;
}

/// From the flags alone: the selected profile is that of another cluster.
Result<std::string> current_cluster_id(const Invocation& invocation, const std::string& text) {
  ASSIGN(const Invocation trial,
         parse_invocation(
             {.arguments = {"broker", "list"}, .profile_name = "new", .profile_text = text}));
  ASSIGN(auto client, trial.connect());
  ASSIGN(const auto cluster, lift(client.admin().describe_cluster()));
  invocation.note("the profile expects cluster " + cluster.cluster);
  return cluster.cluster;
}

Result<Exit> create_profile(Invocation& invocation) {
  const std::string& name = invocation.positionals[0];
  const OptionValues& values = invocation.values;
  const Profiles profiles(invocation.line.profile_name);
  ASSIGN(const std::string path, profiles.path_of(name));
  if (values.origin("server") != Origin::kFlag)
    return Error{Code::kInvalidArgument, "name the cluster's brokers with -s HOST:PORT,…"};
  TRY(invocation.broker_addresses());
  if (std::error_code failure; std::filesystem::exists(path, failure) && !values.flag("replace"))
    return Error{Code::kConflict,
                 "profile " + name + " exists: edit " + path + ", or add --replace"};
  std::string text;
  for (const Option& option : stored_options()) {
    if (values.origin(option.name) != Origin::kFlag) continue;
    ASSIGN(const std::string line, profile_line(option, *values.find(option.name)));
    text += line;
  }
  if (values.flag("pin") && values.origin("cluster-id") != Origin::kFlag) {
    ASSIGN(const std::string id, current_cluster_id(invocation, text));
    text += "cluster-id = " + Json(id).dump() + "\n";
  }
  TRY(profiles.write(name, text));
  if (name != invocation.profile) invocation.note("select it with: strandlog profile use " + name);
  return print_profile_change(invocation, "created");
}

Result<Exit> use_profile(Invocation& invocation) {
  TRY(Profiles(invocation.line.profile_name).select(invocation.positionals[0]));
  for (const std::string variable :
       {"STRANDLOG_PROFILE", "STRANDLOG_SERVERS", "STRANDLOG_KEY_FILE"}) {
    const auto set = invocation.line.environment.find(variable);
    if (set != invocation.line.environment.end() && !set->second.empty())
      print_warning(variable + " is set, and overrides the selected profile");
  }
  return print_profile_change(invocation, "selected");
}

Result<Exit> delete_profile(Invocation& invocation) {
  const std::string& name = invocation.positionals[0];
  const Profiles profiles(invocation.line.profile_name);
  ASSIGN(const std::string path, profiles.path_of(name));
  if (const auto selected = profiles.selected(); selected.ok() && *selected == name)
    return Error{Code::kConflict, "profile " + name + " is selected: select another one first"};
  std::error_code failure;
  if (std::filesystem::remove(path, failure)) return print_profile_change(invocation, "deleted");
  if (failure) return Error{Code::kIo, "cannot delete " + path + ": " + failure.message()};
  return Error{Code::kNotFound, "there is no profile \"" + name + "\""};
}

Result<Exit> list_profiles(Invocation& invocation) {
  const Profiles profiles(invocation.line.profile_name);
  Report report{.document = Json::array()};
  Table table({"PROFILE", "CURRENT", "SERVERS"});
  for (const std::string& name : profiles.names()) {
    CommandLine line = invocation.line;
    line.arguments = {"profile", "show", "--profile", name};
    line.environment.clear();
    const auto shown = parse_invocation(line);
    const bool is_current = name == invocation.profile;
    report.document.push_back({{"profile", name},
                               {"current", is_current},
                               {"servers", shown.ok() ? Json(shown->servers) : Json()}});
    report.names.push_back(name);
    table.add({name, is_current ? "yes" : "-",
               shown.ok() ? comma_separated(*shown->values.find("server")) : "(invalid)"});
  }
  report.table = table.text();
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> show_profile(Invocation& invocation) {
  if (!invocation.positionals.empty()) {
    CommandLine line = invocation.line;
    line.arguments = {"profile", "show", "--profile=" + invocation.positionals[0]};
    ASSIGN(Invocation named, parse_invocation(line));
    named.format = invocation.format;
    named.out = invocation.out;
    return show_profile(named);
  }
  Json settings = Json::array();
  Table table({"SETTING", "VALUE", "FROM"});
  table.add({"profile", invocation.profile, invocation.profile_origin});
  for (const Option& option : stored_options()) {
    const OptionValue* value = invocation.values.find(option.name);
    if (value == nullptr) continue;
    if (option.name == "cluster-id" && value->origin == Origin::kFile &&
        invocation.bypasses_profile()) {
      invocation.note("with -s, the profile's cluster-id is checked only if you add --profile");
      continue;
    }
    const std::string shown = without_url_credentials(comma_separated(*value));
    settings.push_back({{"name", option.name}, {"value", shown}, {"origin", value->where}});
    table.add({option.name, shown, value->where});
  }
  invocation.print({{{"profile", invocation.profile}, {"settings", std::move(settings)}},
                    table.text(),
                    {invocation.profile}});
  return Exit::kDone;
}

}  // namespace

std::vector<Command> profile_commands() {
  const Positional profile{.name = "PROFILE", .help = "a name from `profile list`"};
  OptionTable options = {
      {.name = "pin",
       .type = OptionType::kBool,
       .help = "store the ID that the cluster has now as cluster-id, so that commands refuse "
               "another cluster"},
      {.name = "replace", .type = OptionType::kBool, .help = "overwrite a profile of this name"}};
  options.insert(options.end(), registry_options().begin(), registry_options().end());
  return {
      {.path = "profile create",
       .summary =
           "store -s, --key-file, --cluster-id, --timeout and a schema registry under a name",
       .options = options,
       .positionals = {{.name = "NAME", .help = "letters, digits, '.', '_' and '-'"}},
       .examples = {"strandlog profile create staging -s 10.0.0.1:7400 --pin"},
       .json = R"({"created"})",
       .exits = {{Exit::kConflict, "the profile exists already"}},
       .handler = create_profile},
      {.path = "profile use",
       .summary =
           "select the profile for later commands; `default` is the one that `dev up` writes",
       .positionals = {profile},
       .examples = {"strandlog profile use staging"},
       .json = R"({"selected"})",
       .exits = {{Exit::kNotFound, "no such profile"}},
       .handler = use_profile},
      {.path = "profile list",
       .summary = "list the profiles",
       .examples = {"strandlog profile list"},
       .json = R"([{"profile","current","servers"},…])",
       .handler = list_profiles},
      {.path = "profile show",
       .summary = "show which cluster commands use, and where each value comes from",
       .positionals = {{.name = "PROFILE", .help = "default: the current one", .required = false}},
       .examples = {"strandlog profile show"},
       .json = R"({"profile","settings":[{"name","value","origin"}]})",
       .exits = {{Exit::kNotFound, "no such profile"}},
       .handler = show_profile},
      {.path = "profile delete",
       .summary = "delete a profile",
       .positionals = {profile},
       .examples = {"strandlog profile delete staging"},
       .json = R"({"deleted"})",
       .exits = {{Exit::kNotFound, "no such profile"}, {Exit::kConflict, "it is selected"}},
       .handler = delete_profile}};
}

}  // namespace strandlog::tools
