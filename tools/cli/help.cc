// help, version: what the command says about itself.
#include <unistd.h>

#include "base/option_print.h"
#include "base/option_types.h"
#include "base/version.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/spellings.h"

namespace strandlog::tools {

Json command_json(const Command& command) {
  Json options = Json::array();
  for (const auto& option : command.options) {
    if (option.hidden) continue;
    options.push_back({{"name", option.name},
                       {"flag", option.flag == 0 ? Json() : Json(std::string(1, option.flag))},
                       {"default", option.fallback ? Json(*option.fallback) : Json()},
                       {"help", option.help}});
  }
  Json positionals = Json::array();
  for (const auto& positional : command.positionals)
    positionals.push_back({{"name", positional.name}, {"required", positional.required}});
  Json exits = Json::object();
  for (const auto& [exit, meaning] : command.exits)
    exits[std::to_string(static_cast<int>(exit))] = meaning;
  return {{"command", command.path},
          {"summary", command.summary},
          {"positionals", std::move(positionals)},
          {"options", std::move(options)},
          {"examples", command.examples},
          {"json", command.json},
          {"exits", std::move(exits)}};
}

namespace {

Result<Exit> help(Invocation& invocation) {
  std::vector<std::string> words = invocation.positionals;
  if (!words.empty()) words.front() = usual_noun(words.front());
  std::string path;
  for (const auto& word : words) path += (path.empty() ? "" : " ") + word;
  if (const NamedCommand named = find_command(words);
      named.command != nullptr && named.words == words.size())
    path = named.command->path;
  const size_t width = terminal_width(STDOUT_FILENO);
  Report report{.document = Json::array()};
  for (const auto& command : commands()) {
    if (!path.empty() && path != command.path && !command.path.starts_with(path + " ")) continue;
    report.document.push_back(command_json(command));
    report.names.push_back(command.path);
    if (path == command.path) report.table = command_help(command, width);
  }
  if (report.names.empty()) return unknown_command(invocation.positionals);
  if (path.empty() && ::isatty(STDOUT_FILENO) != 0 && !invocation.values.flag("all"))
    report.table = noun_overview(width);
  if (report.table.empty()) report.table = overview(path, width);
  invocation.print(report);
  return Exit::kDone;
}

/// Every example there is, so that none can be out of date.
Result<Exit> cheat(Invocation& invocation) {
  Report report{.document = Json::array()};
  Table table({"COMMAND", "WHAT IT DOES"});
  for (const auto& command : commands()) {
    for (const std::string& example : command.examples) {
      report.document.push_back({{"example", example}, {"summary", command.summary}});
      report.names.push_back(example);
      table.add({example, &example == &command.examples.front() ? command.summary : "…"});
    }
  }
  report.table = table.text();
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> version(Invocation& invocation) {
  invocation.print({.document = {{"version", kVersion}},
                    .table = std::string("strandlog ") + kVersion + "\n",
                    .names = {kVersion}});
  return Exit::kDone;
}

}  // namespace

std::vector<Command> help_commands() {
  return {
      {.path = "help",
       .summary = "show help for a command, or list all commands",
       .options = {{.name = "all",
                    .type = OptionType::kBool,
                    .help = "list every command, also on a terminal"}},
       .positionals = {{.name = "COMMAND",
                        .help = "the name of a command, or its first word",
                        .required = false,
                        .repeated = true}},
       .examples = {"strandlog help topic create", "strandlog help dev"},
       .json = R"([{"command","summary","positionals","options","examples","json","exits"},…])",
       .handler = help},
      {.path = "cheat",
       .summary = "show an example of every command",
       .examples = {"strandlog cheat | grep topic"},
       .json = R"([{"example","summary"},…])",
       .handler = cheat},
      {.path = "version",
       .summary = "print the version",
       .examples = {"strandlog version"},
       .json = R"({"version"})",
       .handler = version},
  };
}

}  // namespace strandlog::tools
