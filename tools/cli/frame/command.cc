// Command: the one static table of what `strandlog` can do, and how an invocation is parsed.
#include "tools/cli/frame/command.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "base/option_print.h"
#include "base/option_types.h"
#include "base/printable.h"
#include "tools/cli/frame/profile.h"
#include "tools/cli/frame/spellings.h"

namespace strandlog::tools {
namespace {

Error usage(std::string text) { return Error{Code::kInvalidArgument, std::move(text)}; }

OptionTable options_table(const Command* command) {
  OptionTable table = global_options();
  if (command != nullptr)
    table.insert(table.end(), command->options.begin(), command->options.end());
  return table;
}

/// A profile may name a registry, which most commands do not use.
OptionTable with_profile_options(OptionTable table) {
  for (const Option& option : registry_options()) {
    if (std::ranges::count(table, option.name, &Option::name) == 0) table.push_back(option);
  }
  return table;
}

Result<void> check_positionals(const Command& command, const std::vector<std::string>& given) {
  size_t least = 0;
  size_t most = 0;
  for (const auto& positional : command.positionals) {
    least += positional.required ? 1 : 0;
    most = positional.repeated ? given.size() + 1 : most + 1;
  }
  const std::string see = "\n  see: strandlog help " + command.path;
  if (given.size() < least)
    return usage(command.path + " needs " + command.positionals[given.size()].name + see);
  if (given.size() > most)
    return usage(command.path + ": unexpected argument \"" + given[most] + "\"" + see);
  return {};
}

OutputFormat format_of(const std::string& text) {
  if (text == "json") return OutputFormat::kJson;
  if (text == "jsonl") return OutputFormat::kJsonl;
  if (text == "names") return OutputFormat::kNames;
  return OutputFormat::kTable;
}

/// The command named by the first words, which are then taken out of `arguments`.
Result<const Command*> take_command(std::vector<std::string>& arguments) {
  const auto places = leading_words(global_options(), arguments, kMaxCommandWords);
  if (places.empty()) return static_cast<const Command*>(nullptr);
  std::vector<std::string> words;
  for (size_t place : places) words.push_back(arguments[place]);
  const auto [command, used] = find_command(words);
  if (command == nullptr) return unknown_command(words);
  for (size_t i = used; i-- > 0;)
    arguments.erase(arguments.begin() + static_cast<std::ptrdiff_t>(places[i]));
  return command;
}

/// What other programs answer to.
std::vector<std::string> in_our_words(std::vector<std::string> arguments) {
  if (arguments == std::vector<std::string>{"--version"}) return {"version"};
  if (arguments.size() < 2 || (arguments.back() != "--help" && arguments.back() != "-h"))
    return arguments;
  std::vector<std::string> words(arguments.begin(), arguments.end() - 1);
  if (words.front().starts_with('-') || find_command(words).command != nullptr) return arguments;
  words.insert(words.begin(), "help");
  return words;
}

/// Other tools need --dry-run for what these do without --yes.
void accept_dry_run(Command& command) {
  const auto has = [&](const char* name) {
    return std::ranges::count(command.options, name, &Option::name) > 0;
  };
  if (!has("yes") || has("dry-run")) return;
  command.options.push_back({.name = "dry-run",
                             .type = OptionType::kBool,
                             .help = "the same as leaving out --yes, but with exit code 0"});
  command.is_dry_run_by_default = true;
}

/// A variable that is set to nothing says nothing.
std::map<std::string, std::string> without_empty(std::map<std::string, std::string> environment) {
  std::erase_if(environment, [](const auto& variable) { return variable.second.empty(); });
  return environment;
}

/// Reads the global options' values into their fields.
Result<void> read_globals(Invocation& invocation) {
  const auto& values = invocation.values;
  invocation.help = values.flag("help");
  invocation.quiet = values.flag("quiet");
  invocation.verbose = values.flag("verbose");
  invocation.format_given = values.has("output");
  if (invocation.format_given) invocation.format = format_of(values.text("output"));
  if (values.flag("json")) {
    if (invocation.format != OutputFormat::kJson && invocation.format_given &&
        values.origin("output") >= values.origin("json"))
      return usage("--json cannot be used with -o: both set the output format");
    invocation.format = OutputFormat::kJson;
    invocation.format_given = true;
  }
  if (invocation.asks_for_dry_run() && values.flag("yes"))
    return usage("--dry-run cannot be used with --yes");
  invocation.servers = values.list("server");
  invocation.positionals = values.positionals();
  if (!invocation.servers.empty()) return {};
  return usage(values.find("server")->where + " lists no broker; expected HOST:PORT,…");
}

}  // namespace

const std::vector<Command>& commands() {
  static const std::vector<Command> kAll = [] {
    std::vector<Command> all;
    for (auto part : {produce_commands(),
                      consume_commands(),
                      get_commands(),
                      replay_commands(),
                      topic_commands(),
                      partition_commands(),
                      group_commands(),
                      offsets_commands(),
                      queue_commands(),
                      backup_commands(),
                      archive_commands(),
                      migrate_commands(),
                      link_commands(),
                      txn_commands(),
                      broker_commands(),
                      restore_commands(),
                      loss_commands(),
                      cluster_commands(),
                      cluster_config_commands(),
                      events_commands(),
                      connection_commands(),
                      debug_commands(),
                      security_commands(),
                      user_commands(),
                      acl_commands(),
                      quota_commands(),
                      profile_commands(),
                      dev_commands(),
                      log_commands(),
                      top_commands(),
                      bench_commands(),
                      explain_commands(),
                      completion_commands(),
                      help_commands()})
      all.insert(all.end(), part.begin(), part.end());
    std::ranges::for_each(all, accept_dry_run);
    return all;
  }();
  return kAll;
}

ExitMeanings asking(ExitMeanings meanings) {
  // The first meaning of a code wins.
  meanings.insert(
      meanings.end(),
      {{Exit::kUnreachable, "no broker is reachable, or a request timed out; a retry may succeed"},
       {Exit::kDenied, "permission denied"}});
  return meanings;
}

bool is_connection_option(std::string_view name) {
  return name == "server" || name == "key-file" || name == "allow-plaintext" || name == "profile" ||
         name == "cluster-id" || name == "timeout";
}

const OptionTable& global_options() {
  static const OptionTable kGlobal = {
      {.name = "server",
       .flag = 's',
       .type = OptionType::kList,
       .unit = "LIST",
       .fallback = "127.0.0.1:7400",
       .help = "comma-separated HOST:PORT of any brokers of the cluster; overrides the profile "
               "that `dev up` writes",
       .env = "STRANDLOG_SERVERS"},
      {.name = "key-file",
       .unit = "FILE",
       .help = "the user's key file, for a secure cluster; overrides the profile",
       .env = "STRANDLOG_KEY_FILE"},
      {.name = "allow-plaintext",
       .type = OptionType::kBool,
       .help = "with a key file: also use brokers that do not encrypt, while a cluster is being "
               "secured",
       .env = "STRANDLOG_ALLOW_PLAINTEXT"},
      {.name = "profile",
       .unit = "PROFILE",
       .help = "use this profile instead of the one that `profile use` has selected",
       .env = "STRANDLOG_PROFILE"},
      {.name = "cluster-id",
       .unit = "ID",
       .help = "fail if the brokers belong to a cluster with another ID"},
      {.name = "output",
       .flag = 'o',
       .type = OptionType::kChoice,
       .choices = {"table", "json", "jsonl", "names"},
       .help = "output format"},
      {.name = "json", .type = OptionType::kBool, .help = "the same as -o json"},
      {.name = "timeout",
       .type = OptionType::kDuration,
       .unit = "s",
       .fallback = "5s",
       .min = 1,
       .max = 86400000,
       .help = "timeout for connecting to a broker and for each request"},
      {.name = "quiet",
       .flag = 'q',
       .type = OptionType::kBool,
       .help = "print only errors on stderr"},
      {.name = "verbose",
       .flag = 'v',
       .type = OptionType::kBool,
       .help = "print the brokers used and the resolved offsets on stderr"},
      {.name = "help", .flag = 'h', .type = OptionType::kBool, .help = "show this help"},
  };
  return kGlobal;
}

namespace {

/// Puts the chosen profile into `sources`. `given` has the values of the flags and the environment.
Result<void> add_profile(Invocation& invocation, const OptionValues& given,
                         OptionSources& sources) {
  const Profiles profiles(invocation.line.profile_name);
  ASSIGN(invocation.profile, given.has("profile") ? given.text("profile") : profiles.selected());
  invocation.profile_origin = given.has("profile")                    ? given.find("profile")->where
                              : invocation.profile == kDefaultProfile ? "default"
                                                                      : profiles.selection_path();
  std::string path = invocation.line.profile_name, text = invocation.line.profile_text;
  if (invocation.profile != kDefaultProfile) {
    ASSIGN(path, profiles.path_of(invocation.profile));
    ASSIGN(text, profiles.read(invocation.profile));
  } else if (invocation.line.profile_error) {
    // Without its servers, the command would act on whatever listens at the default address. Under
    // another user's HOME, a profile that may not be read is not meant if a server is given.
    if (!given.has("server") || ::access(path.c_str(), R_OK) == 0)
      return *invocation.line.profile_error;
  }
  // The profile says which cluster, not what a command does.
  OptionTable table = with_profile_options(global_options());
  std::erase_if(table, [](const Option& option) { return option.name == "profile"; });
  const auto in_file = parse_options(table, {.file_name = path, .file_text = text});
  if (!in_file.ok()) return usage(in_file.error().text + "\n  fix or delete " + path);
  // A variable from long ago must not send `--profile staging` to another cluster.
  for (const Option& option : table) {
    if (given.origin("profile") == Origin::kFlag && in_file->origin(option.name) == Origin::kFile)
      sources.environment.erase(option.env);
  }
  // Credentials belong to the registry that was named with them.
  const bool names_registry = in_file->has("schema-registry");
  if (given.origin("profile") == Origin::kFlag && names_registry &&
      invocation.line.environment.contains(registry_options().front().env)) {
    for (const Option& option : registry_options()) sources.environment.erase(option.env);
  }
  sources.file_name = path;
  sources.file_text = text;
  return {};
}

/// These must work while the selected profile is missing or invalid.
bool needs_no_profile(const Command* command) {
  return command == nullptr || command->path == "help" ||
         (command->path.starts_with("profile ") && command->path != "profile show");
}

Result<Invocation> parse_arguments(const Command* command,
                                   const std::vector<std::string>& arguments,
                                   const CommandLine& line) {
  Invocation invocation;
  invocation.command = command;
  invocation.line = line;
  OptionSources sources{.arguments = arguments, .environment = without_empty(line.environment)};
  auto values = parse_options(options_table(command), sources);
  if (values.ok()) {
    const auto added = add_profile(invocation, *values, sources);
    if (!added.ok() && !needs_no_profile(command)) return added.error();
    values = parse_options(with_profile_options(options_table(command)), sources);
  }
  if (!values.ok()) {
    const std::string of = command == nullptr ? "" : " " + command->path;
    return usage(values.error().text + "\n  see: strandlog help" + of);
  }
  invocation.values = std::move(*values);
  TRY(read_globals(invocation));
  if (invocation.command != nullptr && !invocation.help)
    TRY(check_positionals(*invocation.command, invocation.positionals));
  return invocation;
}

}  // namespace

Result<Invocation> parse_invocation(const CommandLine& line) {
  auto arguments = in_our_words(line.arguments);
  ASSIGN(const Command* command, take_command(arguments));
  auto invocation = parse_arguments(command, arguments, line);
  // In `tail -f orders`, -f cannot mean a format. It means what tail does anyway.
  if (invocation.ok() || command == nullptr || command->path != "tail") return invocation;
  const auto flag = std::ranges::find(arguments, "-f");
  if (flag == arguments.end()) return invocation;
  const auto next = arguments.erase(flag);
  if (next != arguments.end() && next->find('%') != std::string::npos) return invocation;
  auto following = parse_arguments(command, arguments, line);
  return following.ok() ? following : invocation;
}

void Invocation::note(std::string_view text) const {
  if (quiet) return;
  std::fprintf(stderr, "%s\n", stderr_text(text).c_str());
}

void Invocation::print(const Report& report) const {
  if (captured == nullptr) return print_report(*out, format, report);
  *captured = report.document;
}

std::string Invocation::servers_text() const {
  std::string text;
  for (const auto& server : servers) text += (text.empty() ? "" : ",") + server;
  const OptionValue* value = values.find("server");
  return text + (value == nullptr ? "" : " (from " + value->where + ")");
}

Result<std::vector<std::string>> Invocation::broker_addresses() const {
  std::vector<std::string> addresses = servers;
  const size_t urls =
      std::erase_if(addresses, [](const auto& one) { return one.find("://") != one.npos; });
  if (urls == 0) return addresses;
  const std::string text =
      servers_text() +
      " has a URL; expected the HOST:PORT of a broker's native port, such as 127.0.0.1:7400";
  if (addresses.empty()) return usage(text);
  print_warning(text);
  return addresses;
}

bool Invocation::bypasses_profile() const {
  return values.origin("server") == Origin::kFlag && values.origin("profile") != Origin::kFlag;
}

// The client stays with the cluster that has responded first.
Result<void> Invocation::check_cluster_id(client::Client& client) const {
  const OptionValue* wanted = values.find("cluster-id");
  if (wanted == nullptr || (wanted->origin == Origin::kFile && bypasses_profile())) return {};
  const auto cluster = lift(client.admin().describe_cluster());
  if (!cluster.ok() && cluster.error().code == Code::kBlank) return {};
  if (!cluster.ok())
    return Error{cluster.error().code,
                 cluster.error().text + "\n  servers tried: " + servers_text()};
  if (cluster->cluster == lowercase(wanted->texts.front())) return {};
  return Error{Code::kWrongIdentity, servers_text() + " belongs to cluster " + cluster->cluster +
                                         ", but " + wanted->where + " expects " +
                                         wanted->texts.front() + "; nothing was done"};
}

Result<client::Client> Invocation::connect() const {
  client::ClientConfig config;
  ASSIGN(config.servers, broker_addresses());
  config.request_timeout = config.connect_timeout = timeout();
  if (values.has("key-file")) {
    config.key_file = values.text("key-file");
    // The profile's key is for the profile's cluster. Other servers may not encrypt.
    config.allow_plaintext =
        values.flag("allow-plaintext") ||
        (values.origin("key-file") == Origin::kFile && values.origin("server") > Origin::kFile);
  }
  auto client = lift(client::Client::connect(std::move(config)));
  const bool is_about_key = !client.ok() && values.has("key-file") &&
                            client.error().text.find("key file") != std::string::npos;
  const std::string& origin = values.find(is_about_key ? "key-file" : "server")->where;
  if (!client.ok())
    return Error{client.error().code, client.error().text + " (from " + origin + ")"};
  if (verbose) note("using servers " + servers_text());
  // These only read, and are needed most when the cluster cannot say which one it is.
  const bool diagnoses =
      command != nullptr &&
      (command->path == "health" || command->path == "status" || command->path == "events");
  const auto checked = check_cluster_id(*client);
  if (!checked.ok() && (!diagnoses || checked.error().code == Code::kWrongIdentity))
    return checked.error();
  return client;
}

std::string profile_path() {
  const char* base = std::getenv("XDG_CONFIG_HOME");
  if (base != nullptr && *base != '\0') return std::string(base) + "/strandlog/profile";
  const char* home = std::getenv("HOME");
  if (home == nullptr || *home == '\0') return "";
  return std::string(home) + "/.config/strandlog/profile";
}

namespace {

/// Commas followed by a blank, so that the text can be wrapped there. A long choice gets one too.
std::string with_blanks(const std::string& text) {
  constexpr size_t kLongestWord = 90;
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    out += text[i];
    if (text[i] == ',' && i + 1 < text.size() && text[i + 1] != ' ') out += ' ';
    if (text[i] == '|' && out.size() - (out.rfind(' ') + 1) > kLongestWord) out += ' ';
  }
  return out;
}

/// Help for the options, with the unit of a bare duration and any older name.
std::string options_text(OptionTable table, size_t width) {
  for (auto& option : table) {
    if (option.type == OptionType::kDuration) {
      const std::string unit = option.unit.empty() ? "ms" : option.unit;
      option.help += "; a bare number is in ";
      option.help += unit == "ms" ? "milliseconds" : unit == "s" ? "seconds" : unit.c_str();
    }
  }
  return option_help(table, width);
}

std::string exits_text(const Command& command, size_t width) {
  ExitMeanings all = command.exits;
  all.insert(all.end(), {{Exit::kDone, "done"},
                         {Exit::kFailed, "any other failure"},
                         {Exit::kUsage, "invalid usage; nothing was sent"},
                         {Exit::kInterrupted, "interrupted"}});
  std::map<int, std::string> meanings;
  for (const auto& [exit, meaning] : all) meanings.emplace(static_cast<int>(exit), meaning);
  std::string out;
  for (const auto& [number, meaning] : meanings) {
    const std::string shown = std::to_string(number);
    out +=
        "  " + shown + std::string(5 - shown.size(), ' ') + wrapped(meaning, width - 7, 7) + "\n";
  }
  return out;
}

}  // namespace

std::string command_help(const Command& command, size_t width) {
  std::string use = "strandlog " + command.path;
  std::string about;
  for (const auto& positional : command.positionals) {
    const std::string name = positional.name + (positional.repeated ? "…" : "");
    use += positional.required ? " " + name : " [" + name + "]";
    about += "  " + positional.name;
    about += std::string(positional.name.size() < 24 ? 26 - positional.name.size() : 2, ' ');
    about += wrapped(positional.help, width - 28, 28) + "\n";
  }
  std::string out = use + " [options]\n";
  out += "  " + wrapped(command.summary, width - 2, 2) + "\n";
  if (!about.empty()) out += "\n" + about;
  if (!command.options.empty()) out += "\noptions\n" + options_text(command.options, width);
  out += "\nglobal options\n" + options_text(global_options(), width);
  out += "\nexamples\n";
  for (const auto& example : command.examples) out += "  " + example + "\n";
  out += "\n-o json\n  " + wrapped(with_blanks(command.json), width - 2, 2) + "\n";
  return out + "\nexit codes\n" + exits_text(command, width);
}

std::string overview(const std::string& noun, size_t width) {
  std::string out;
  if (noun.empty()) out = noun_overview(width) + "\nall commands\n";
  for (const auto& command : commands()) {
    if (!noun.empty() && !command.path.starts_with(noun + " ")) continue;
    std::string use = "  " + command.path;
    for (const auto& positional : command.positionals)
      use += positional.required ? " " + positional.name : " [" + positional.name + "]";
    if (use.size() + 2 > 30) {
      use += "\n" + std::string(30, ' ');
    } else {
      use += std::string(30 - use.size(), ' ');
    }
    out += use + wrapped(command.summary, width - 30, 30) + "\n";
  }
  if (!noun.empty()) return out + related_commands(noun);
  out += "\nglobal options\n" + options_text(global_options(), width);
  return out;
}

}  // namespace strandlog::tools
