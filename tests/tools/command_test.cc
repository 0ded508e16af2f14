// The command table is complete, and its parser says what is wrong.
#include "tools/cli/frame/command.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iterator>
#include <set>
#include <sstream>

#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

Result<Invocation> parse(std::vector<std::string> arguments) {
  return parse_invocation({.arguments = std::move(arguments)});
}

std::string failure(std::vector<std::string> arguments) {
  const auto invocation = parse(std::move(arguments));
  if (invocation.ok()) return "parsed";
  EXPECT_EQ(exit_of(invocation.error().code), Exit::kUsage);
  return invocation.error().text;
}

TEST(CommandTable, EveryCommandIsExplainedAndCanAnswerJson) {
  for (const auto& command : commands()) {
    EXPECT_FALSE(command.summary.empty()) << command.path;
    EXPECT_FALSE(command.examples.empty()) << command.path;
    EXPECT_FALSE(command.json.empty()) << command.path;
    EXPECT_NE(command.handler, nullptr) << command.path;
    for (const auto& option : command.options) EXPECT_FALSE(option.help.empty()) << option.name;
    for (const auto& positional : command.positionals)
      EXPECT_FALSE(positional.help.empty()) << command.path;
  }
}

TEST(CommandTable, NoOptionCollidesWithAGlobalOneOrAnother) {
  for (const auto& command : commands()) {
    std::set<std::string> names;
    std::set<char> flags;
    for (const auto* table : {&global_options(), &command.options}) {
      for (const auto& option : *table) {
        EXPECT_TRUE(names.insert(option.name).second) << command.path << " --" << option.name;
        const bool unique = option.flag == 0 || flags.insert(option.flag).second;
        EXPECT_TRUE(unique) << command.path << " -" << option.flag;
      }
    }
  }
}

TEST(CommandTable, EveryCommandParsesItsOwnDefaults) {
  for (const auto& command : commands()) {
    std::istringstream path(command.path);
    std::vector<std::string> arguments(std::istream_iterator<std::string>(path), {});
    for (const auto& positional : command.positionals)
      if (positional.required) arguments.push_back("x");

    const auto invocation = parse(arguments);

    ASSERT_TRUE(invocation.ok()) << invocation.error().text;
    EXPECT_EQ(invocation->command->path, command.path);
  }
}

TEST(CommandTable, HelpNamesEveryOptionAndFitsTheWidth) {
  for (const auto& command : commands()) {
    const std::string help = command_help(command, 80);
    for (const auto& option : command.options) EXPECT_THAT(help, HasSubstr("--" + option.name));
    for (const auto& example : command.examples) EXPECT_THAT(help, HasSubstr(example));
    for (const auto* part : {"\nexit codes\n", "  0    ", "  2    ", "  130  "})
      EXPECT_THAT(help, HasSubstr(part));
    for (const auto& [exit, meaning] : command.exits)
      EXPECT_THAT(help, HasSubstr("\n  " + std::to_string(static_cast<int>(exit)) + " "));
    EXPECT_THAT(overview("", 80), HasSubstr(command.path));
  }
}

TEST(CommandTable, TheHelpBeginsWithEveryNounOnOneScreen) {
  for (const size_t width : {size_t{60}, size_t{80}}) {
    const std::string screen = noun_overview(width);
    EXPECT_TRUE(overview("", width).starts_with(screen));
    EXPECT_LT(std::ranges::count(screen, '\n'), 24);
    for (const auto& command : commands())
      EXPECT_THAT(screen, ::testing::ContainsRegex(
                              " " + command.path.substr(0, command.path.find(' ')) + "[, ]"));
  }
  EXPECT_THAT(overview("group", 80), HasSubstr("offsets set"));
}

TEST(CommandParser, TakesGlobalOptionsAnywhere) {
  const auto invocation =
      parse({"-s", "a:1,b:2", "topic", "-q", "create", "t", "-p", "6", "-o", "json", "-r3"});

  ASSERT_TRUE(invocation.ok()) << invocation.error().text;
  EXPECT_EQ(invocation->command->path, "topic create");
  EXPECT_THAT(invocation->servers, ElementsAre("a:1", "b:2"));
  EXPECT_THAT(invocation->positionals, ElementsAre("t"));
  EXPECT_TRUE(invocation->quiet);
  EXPECT_EQ(invocation->format, OutputFormat::kJson);
  EXPECT_EQ(invocation->values.integer("partitions"), 6);
  EXPECT_EQ(invocation->values.integer("replicas"), 3);
}

TEST(CommandParser, TakesServersFromFlagThenEnvironmentThenProfileThenDefault) {
  CommandLine line{.arguments = {"topic", "list"}};
  EXPECT_THAT(parse_invocation(line)->servers, ElementsAre("127.0.0.1:7400"));
  line.profile_name = "profile";
  line.profile_text = "server = p:1\n";
  EXPECT_THAT(parse_invocation(line)->servers, ElementsAre("p:1"));
  EXPECT_EQ(parse_invocation(line)->servers_text(), "p:1 (from profile:1)");
  line.environment["STRANDLOG_SERVERS"] = "e:1,e:2";
  EXPECT_THAT(parse_invocation(line)->servers, ElementsAre("e:1", "e:2"));
  line.arguments = {"topic", "list", "--server=f:1"};
  EXPECT_THAT(parse_invocation(line)->servers, ElementsAre("f:1"));
}

TEST(CommandParser, TakesAnEmptyVariableForNone) {
  CommandLine line{.arguments = {"topic", "list"}, .environment = {{"STRANDLOG_SERVERS", ""}}};
  EXPECT_THAT(parse_invocation(line)->servers, ElementsAre("127.0.0.1:7400"));
}

TEST(CommandParser, TakesOnlyGlobalOptionsFromTheProfile) {
  CommandLine line{.arguments = {"topic", "create", "t"}, .profile_name = "/p"};
  line.profile_text = "partitions = 3\n";
  const auto invocation = parse_invocation(line);
  ASSERT_FALSE(invocation.ok());
  EXPECT_THAT(invocation.error().text, HasSubstr("/p:1: no option \"partitions\""));
  EXPECT_THAT(invocation.error().text, HasSubstr("fix or delete /p"));
}

TEST(CommandParser, RefusesAnEmptyWord) {
  EXPECT_THAT(failure({""}), HasSubstr("unknown command"));
}

TEST(CommandParser, CommandsThatWaitTakeAWaitTimeout) {
  const std::vector<std::vector<std::string>> lines = {{"produce", "t"},
                                                       {"consume", "t"},
                                                       {"cat", "t"},
                                                       {"replay", "t"},
                                                       {"broker", "drain", "1"},
                                                       {"broker", "remove", "1"},
                                                       {"partition", "move", "t/0"},
                                                       {"restore", "force"}};
  for (const auto& line : lines) {
    auto arguments = line;
    arguments.push_back("--wait-timeout");
    arguments.push_back("7");
    const auto invocation = parse(arguments);
    ASSERT_TRUE(invocation.ok()) << invocation.error().text;
    EXPECT_EQ(invocation->values.duration("wait-timeout").count(), 7000);
    EXPECT_EQ(invocation->values.origin("wait-timeout"), Origin::kFlag);
  }
}

TEST(CommandTable, HelpGivesTheUnitOfABareDuration) {
  const auto help = [](const char* name) {
    return command_help(*parse({name, "-h"})->command, 400);
  };
  EXPECT_THAT(help("produce"), HasSubstr("a bare number is in seconds"));
  EXPECT_THAT(help("top"), HasSubstr("refreshes; a bare number is in milliseconds"));
}

TEST(CommandErrors, SuggestStartingABrokerOnlyWhenNoneResponded) {
  const auto invocation = parse({"topic", "list"});
  const auto hint = [&](Code code) { return explained(*invocation, Error{code, "x"}).text; };
  EXPECT_THAT(hint(Code::kUnreachable), HasSubstr("strandlog dev up"));
  EXPECT_THAT(hint(Code::kBlank), HasSubstr("strandlog explain blank"));
  EXPECT_THAT(hint(Code::kNoLeader), HasSubstr("strandlog health"));
  EXPECT_THAT(hint(Code::kBusy), ::testing::Not(HasSubstr("strandlog dev")));
}

TEST(CommandParser, SaysWhereHelpIs) {
  EXPECT_THAT(failure({"topic", "create", "t", "-Z"}),
              HasSubstr("see: strandlog help topic create"));
}

TEST(CommandParser, NamesTheNearestCommand) {
  EXPECT_THAT(failure({"tpoic", "list"}), HasSubstr("did you mean \"topic\"?"));
  EXPECT_THAT(failure({"topic", "lst"}), HasSubstr("did you mean \"list\"?"));
  EXPECT_THAT(failure({"topic"}), HasSubstr("topic needs a subcommand"));
  EXPECT_EQ(parse({"topic", "--help"})->command->path, "help");
  EXPECT_EQ(parse({"--version"})->command->path, "version");
  EXPECT_THAT(failure({"topic", "list", "--servr", "x"}), HasSubstr("did you mean \"server\"?"));
}

TEST(CommandParser, TakesTheSpellingsOfOtherTools) {
  const auto path = [](std::vector<std::string> words) {
    return parse(std::move(words)).value().command->path;
  };
  EXPECT_EQ(path({"topics", "ls"}), "topic list");
  EXPECT_EQ(path({"topic", "consume", "t", "--from-beginning"}), "consume");
  EXPECT_EQ(path({"cluster", "health"}), "health");
  EXPECT_EQ(path({"topic", "create", "t", "-c", "a=b"}), "topic create");
  EXPECT_EQ(parse({"--json", "group", "ls"})->format, OutputFormat::kJson);
  EXPECT_THAT(failure({"group", "ls", "--json", "-o", "names"}), HasSubstr("--json cannot"));
  EXPECT_EQ(parse_position("earliest", 0)->kind, client::Bound::Kind::kStart);
  EXPECT_EQ(parse_position("latest", 0)->kind, client::Bound::Kind::kEnd);
}

TEST(CommandParser, TakesTailsFlagForFollowOnlyWhereItCannotBeAFormat) {
  for (const auto& words : std::vector<std::vector<std::string>>{
           {"tail", "-f", "t"}, {"tail", "t", "-f"}, {"tail", "-f", "-n", "5", "t"}}) {
    const auto invocation = parse(words);
    ASSERT_TRUE(invocation.ok()) << invocation.error().text;
    EXPECT_THAT(invocation->positionals, ElementsAre("t"));
    EXPECT_FALSE(invocation->values.has("format"));
  }
  EXPECT_EQ(parse({"tail", "-f", "%v", "t"})->values.text("format"), "%v");
  EXPECT_THAT(failure({"tail", "-f", "%v"}), HasSubstr("needs TOPIC"));
}

TEST(CommandParser, TakesDryRunOnlyWhereNothingHappensWithoutYes) {
  EXPECT_TRUE(parse({"topic", "trim", "t", "--dry-run"})->asks_for_dry_run());
  EXPECT_THAT(failure({"topic", "trim", "t", "--dry-run", "--yes"}), HasSubstr("cannot be used"));
  EXPECT_THAT(failure({"topic", "delete", "t", "--dry-run"}), HasSubstr("no option"));
}

TEST(CommandParser, SuggestsFromAllCommands) {
  EXPECT_THAT(failure({"group", "reset", "g"}), HasSubstr("did you mean \"offsets set\"?"));
  EXPECT_THAT(failure({"drain", "3"}), HasSubstr("did you mean \"broker drain\"?"));
  EXPECT_THAT(failure({"list", "topics"}), HasSubstr("did you mean \"topic list\"?"));
  EXPECT_THAT(failure({"topic", "tail", "t"}), HasSubstr("did you mean \"tail\"?"));
}

TEST(CommandParser, CountsPositionals) {
  EXPECT_THAT(failure({"topic", "describe"}), HasSubstr("needs TOPIC"));
  EXPECT_THAT(failure({"topic", "describe", "a", "b"}), HasSubstr("unexpected argument \"b\""));
  EXPECT_THAT(failure({"dev", "kill"}), HasSubstr("needs N"));
  EXPECT_TRUE(parse({"dev", "kill", "1", "2", "3"}).ok());
}

TEST(CommandParser, WithoutAWordAsksForTheOverview) {
  EXPECT_EQ(parse({})->command, nullptr);
  EXPECT_EQ(parse({"--help"})->command, nullptr);
  EXPECT_TRUE(parse({"topic", "create", "--help"})->help);
}

TEST(CommandParser, KeepsNegativePositions) {
  const auto invocation = parse({"consume", "t", "--from", "-5", "--to", "end"});
  ASSERT_TRUE(invocation.ok()) << invocation.error().text;
  EXPECT_EQ(invocation->values.text("from"), "-5");
}

TEST(Explain, KnowsEveryError) {
  for (auto code = Code::kInternal; code <= Code::kConditionFailed;
       code = static_cast<Code>(static_cast<uint16_t>(code) + 1)) {
    const std::string name(code_name(code));
    auto invocation = parse({"explain", name});
    ASSERT_TRUE(invocation.ok());
    Out out(-1);
    invocation->out = &out;
    EXPECT_TRUE(invocation->command->handler(*invocation).ok()) << name;
  }
}

TEST(ExitCodes, AreAsDocumented) {
  EXPECT_EQ(exit_of(client::Code::kInvalidArgument), Exit::kUsage);
  EXPECT_EQ(exit_of(client::Code::kNotFound), Exit::kNotFound);
  EXPECT_EQ(exit_of(client::Code::kOutOfRange), Exit::kNotFound);
  EXPECT_EQ(exit_of(client::Code::kUnreachable), Exit::kUnreachable);
  EXPECT_EQ(exit_of(client::Code::kTimeout), Exit::kUnreachable);
  EXPECT_EQ(exit_of(client::Code::kDenied), Exit::kDenied);
  EXPECT_EQ(exit_of(client::Code::kConflict), Exit::kConflict);
  EXPECT_EQ(exit_of(client::Code::kLocked), Exit::kConflict);
  EXPECT_EQ(exit_of(client::Code::kWrongIdentity), Exit::kConflict);
  EXPECT_EQ(exit_of(client::Code::kCorruption), Exit::kCorruption);
  EXPECT_EQ(exit_of(client::Code::kInterrupted), Exit::kInterrupted);
  EXPECT_EQ(exit_of(client::Code::kInternal), Exit::kFailed);
  EXPECT_EQ(static_cast<int>(Exit::kInterrupted), 130);
  EXPECT_EQ(static_cast<int>(Exit::kDegraded), 11);
}

}  // namespace
}  // namespace strandlog::tools
