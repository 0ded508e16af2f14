// Command: the one static table of what `strandlog` can do, and how an invocation is parsed.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/options.h"
#include "strandlog/client.h"
#include "tools/cli/frame/exit.h"
#include "tools/cli/frame/output.h"

namespace strandlog::tools {

struct Invocation;

/// Answers how the command ended. An Error is printed by main and its code becomes the exit code.
using Handler = Result<Exit> (*)(Invocation& invocation);

struct Positional {
  std::string name;
  std::string help;
  bool required = true;
  bool repeated = false;  ///< takes all that follow; the last one only
};

/// Codes and their meanings for one command.
using ExitMeanings = std::vector<std::pair<Exit, std::string>>;
/// With what every command that asks a cluster may end with.
ExitMeanings asking(ExitMeanings meanings);

struct Command {
  std::string path;     ///< "topic create": one to three words
  std::string summary;  ///< one line, lower case, no full stop
  OptionTable options = {};
  std::vector<Positional> positionals = {};
  std::vector<std::string> examples = {};
  std::string json = {};  ///< the shape of `-o json`
  /// What its exit codes mean; those that every command has are added by the help.
  ExitMeanings exits = {};
  Handler handler = nullptr;
  bool is_dry_run_by_default = false;  ///< commands() sets it for those with --yes
};

/// Every command, in the order help shows them.
const std::vector<Command>& commands();
/// Options that every command takes.
const OptionTable& global_options();
/// Whether it is one of those that say which cluster, and how to reach it.
bool is_connection_option(std::string_view name);

struct CommandLine {
  std::vector<std::string> arguments = {};
  std::map<std::string, std::string> environment = {};
  std::string profile_name = {};  ///< the path of the default profile
  std::string profile_text = {};
  std::optional<Error> profile_error = {};  ///< why its text cannot be used
};

/// One parsed command line. Made by parse_invocation(); lives as long as the command runs.
struct Invocation {
  const Command* command = nullptr;
  OptionValues values;
  std::vector<std::string> positionals;
  bool help = false;
  bool quiet = false;
  bool verbose = false;
  bool format_given = false;
  OutputFormat format = OutputFormat::kTable;
  std::vector<std::string> servers;
  Out* out = nullptr;
  CommandLine line;
  std::string profile;         ///< its name
  std::string profile_origin;  ///< what has chosen it
  Json* captured = nullptr;    ///< if it is set, print() puts the document there instead

  /// The user has asked for the dry run that the command makes anyway without --yes.
  bool asks_for_dry_run() const {
    return command != nullptr && command->is_dry_run_by_default && values.flag("dry-run");
  }
  /// A line to stderr, unless quiet.
  void note(std::string_view text) const;
  /// "127.0.0.1:7400 (default)": who was asked and why.
  std::string servers_text() const;
  std::chrono::milliseconds timeout() const { return values.duration("timeout"); }
  /// The servers, without those that are URLs. kInvalidArgument if none is left.
  Result<std::vector<std::string>> broker_addresses() const;
  /// A client of the chosen servers; reaching them and each request are bounded by --timeout.
  Result<client::Client> connect() const;
  /// kWrongIdentity unless the cluster has the ID of --cluster-id. connect() calls it.
  Result<void> check_cluster_id(client::Client& client) const;
  /// -s without --profile: the brokers may belong to another cluster than the profile's.
  bool bypasses_profile() const;
  void print(const Report& report) const;
};

/// `command` is null when no word names one: the overview is wanted. kInvalidArgument with the
/// nearest name for an unknown command, option or a wrong number of positionals.
Result<Invocation> parse_invocation(const CommandLine& line);

/// $XDG_CONFIG_HOME/strandlog/profile, or ~/.config/strandlog/profile. Empty without a home.
std::string profile_path();

/// Help of one command, of all commands whose path begins with the word, or the overview.
std::string command_help(const Command& command, size_t width);
Json command_json(const Command& command);
std::string overview(const std::string& noun, size_t width);
/// The start of the overview. It fits one screen, and is all that a terminal gets by default.
std::string noun_overview(size_t width);
/// A line about commands that users look for under this noun, or nothing.
std::string related_commands(const std::string& noun);

// One file per noun makes its part of the table.
std::vector<Command> topic_commands();
std::vector<Command> produce_commands();
std::vector<Command> consume_commands();
std::vector<Command> get_commands();
std::vector<Command> cluster_commands();
std::vector<Command> events_commands();
std::vector<Command> broker_commands();
std::vector<Command> partition_commands();
std::vector<Command> group_commands();
std::vector<Command> offsets_commands();
std::vector<Command> replay_commands();
std::vector<Command> explain_commands();
std::vector<Command> restore_commands();
std::vector<Command> loss_commands();
std::vector<Command> dev_commands();
std::vector<Command> security_commands();
std::vector<Command> user_commands();
std::vector<Command> acl_commands();
std::vector<Command> quota_commands();
std::vector<Command> bench_commands();
Command bench_latency_command();
Command balance_command();
Command topic_list_command();
Command cluster_info_command();
Command accept_time_command();
Command topic_export_command();
Command topic_apply_command();
Command set_replicas_command();
Command compact_command();
std::vector<Command> txn_commands();
std::vector<Command> backup_commands();
std::vector<Command> archive_commands();
std::vector<Command> link_commands();
std::vector<Command> migrate_commands();
Command backup_check_command();
std::vector<Command> queue_commands();
Command queue_work_command();
Command queue_redrive_command();
Command queue_jobs_command();
Command queue_purge_command();
Command queue_cancel_command();
Command queue_make_due_command();
std::vector<Command> profile_commands();
std::vector<Command> cluster_config_commands();
std::vector<Command> connection_commands();
std::vector<Command> debug_commands();
std::vector<Command> log_commands();
std::vector<Command> top_commands();
std::vector<Command> completion_commands();
std::vector<Command> help_commands();

}  // namespace strandlog::tools
