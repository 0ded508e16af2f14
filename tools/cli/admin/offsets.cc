// offsets: how far a group of consumers has come, read, moved, kept and put back.
#include <algorithm>
#include <sstream>

#include "base/option_types.h"
#include "base/printable.h"
#include "base/text_file.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

using client::TopicPartition;

Json offset_json(const TopicPartition& where, int64_t offset) {
  return {{"topic", where.topic}, {"partition", where.partition}, {"offset", offset}};
}

Report offsets_report(const Offsets& offsets) {
  Report report{.document = Json::array()};
  Table table({"PARTITION", "OFFSET"});
  for (const auto& [where, offset] : offsets) {
    report.document.push_back(offset_json(where, offset));
    report.names.push_back(name_of(where));
    table.add({name_of(where), std::to_string(offset)});
  }
  report.table = table.text();
  return report;
}

Result<Exit> get(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const auto group = lift(client.admin().describe_group(invocation.positionals[0]));
  if (!group.ok()) return explained(invocation, group.error(), "group list");
  invocation.print(offsets_report(group->offsets));
  return Exit::kDone;
}

Result<Exit> save(Invocation& invocation) {
  if (!invocation.format_given) invocation.format = OutputFormat::kJsonl;
  return get(invocation);
}

/// Shows what is different, and does it if that was asked for.
Result<Exit> change(Invocation& invocation, client::Admin& admin, const Offsets& offsets) {
  const std::string& name = invocation.positionals[0];
  const bool dry_run = !invocation.values.flag("yes");
  const auto known = lift(admin.describe_group(name));
  if (!known.ok() && known.error().code != Code::kNotFound)
    return explained(invocation, known.error());
  if (dry_run && known.ok() && !known->members.empty()) {
    return explained(
        invocation,
        Error{Code::kConflict, "group " + printable(name) + " has " +
                                   counted(known->members.size(), "active member") +
                                   ": stop its consumers before you change its offsets"},
        "group describe " + name);
  }
  if (!dry_run) {
    const auto done = lift(admin.set_offsets(name, offsets));
    if (!done.ok()) return explained(invocation, done.error(), "group describe " + name);
  }
  Report report{.document = Json::array()};
  Table table({"PARTITION", "OFFSET", "NEW OFFSET"});
  for (const auto& [where, offset] : offsets) {
    const bool has_old = known.ok() && known->offsets.contains(where);
    const std::string old = has_old ? std::to_string(known->offsets.at(where)) : "-";
    report.document.push_back(offset_json(where, offset));
    report.names.push_back(name_of(where));
    table.add({name_of(where), old, std::to_string(offset)});
  }
  report.table = table.text();
  invocation.print(report);
  if (!dry_run) return Exit::kDone;
  if (!known.ok())
    invocation.note("group " + printable(name) + " does not exist; --yes creates it");
  invocation.note("dry run: nothing changed; add --yes to set the offsets");
  return Exit::kUsage;
}

/// The committed offsets in the chosen partitions, or in all with --all-topics.
Result<Offsets> committed_offsets(const Invocation& invocation, client::Admin& admin) {
  auto group = lift(admin.describe_group(invocation.positionals[0]));
  if (!group.ok()) return explained(invocation, group.error(), "group list");
  Offsets offsets = group->offsets;
  if (!invocation.values.flag("all-topics")) {
    ASSIGN(const auto topic, find_topic(invocation, admin, invocation.positionals[1]));
    ASSIGN(const auto chosen, chosen_partitions(invocation, topic));
    offsets.clear();
    for (const TopicPartition& where : chosen) offsets.insert(group->offsets.extract(where));
    if (!offsets.empty() && offsets.size() < chosen.size())
      invocation.note("left out: " + counted(chosen.size() - offsets.size(), "partition") +
                      " without a committed offset");
  }
  if (!offsets.empty()) return offsets;
  return Error{Code::kNotFound,
               "the group has no committed offset there\n  see: strandlog offsets get " +
                   printable(invocation.positionals[0])};
}

Result<void> check_topic_choice(const Invocation& invocation) {
  const bool has_topic = invocation.positionals.size() > 1;
  if (!invocation.values.flag("all-topics")) {
    if (has_topic) return {};
    return Error{Code::kInvalidArgument,
                 invocation.command->path + " needs TOPIC or --all-topics\n  see: strandlog help " +
                     invocation.command->path};
  }
  if (!has_topic && !invocation.values.has("partition")) return {};
  return Error{Code::kInvalidArgument, "--all-topics cannot be used with a TOPIC or -p"};
}

Result<Exit> shift_offsets(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(const Offsets committed, committed_offsets(invocation, admin));
  ASSIGN(auto consumer, lift(client.consumer({})));
  const int64_t by = invocation.values.integer("shift-by");
  const auto offsets = lift(consumer.shift(committed, by));
  if (!offsets.ok()) return explained(invocation, offsets.error());
  const auto limited = std::ranges::count_if(*offsets, [&](const auto& one) {
    const int64_t moved = one.second - committed.at(one.first);
    return by > 0 ? moved < by : moved > by;
  });
  if (limited > 0)
    invocation.note("the shift stops at the start or end of " +
                    counted(static_cast<size_t>(limited), "partition"));
  return change(invocation, admin, *offsets);
}

Result<Exit> set_offsets(Invocation& invocation) {
  const OptionValues& values = invocation.values;
  TRY(check_topic_choice(invocation));
  if (values.has("shift-by") && values.has("to"))
    return Error{Code::kInvalidArgument, "--shift-by cannot be used with --to"};
  if (values.has("shift-by")) return shift_offsets(invocation);
  if (!values.has("to"))
    return Error{Code::kInvalidArgument,
                 "--to POS is missing: the position from which the group should resume"};
  ASSIGN(const auto position, bound_of(invocation, "to", wall_now_ms()));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  std::vector<TopicPartition> partitions;
  if (values.flag("all-topics")) {
    ASSIGN(const Offsets committed, committed_offsets(invocation, admin));
    partitions = partitions_in(committed);
  } else {
    ASSIGN(const auto topic, find_topic(invocation, admin, invocation.positionals[1]));
    ASSIGN(partitions, chosen_partitions(invocation, topic));
  }
  // A group that is set to the end also passes the records of open transactions.
  client::ConsumerConfig config;
  if (position.kind == client::Bound::Kind::kEnd)
    config.isolation_level = client::IsolationLevel::kReadUncommitted;
  ASSIGN(auto consumer, lift(client.consumer(config)));
  ASSIGN(const Offsets offsets, start_offsets(invocation, consumer, partitions, "to", position,
                                              values.flag("skip-deleted")));
  if (position.kind == client::Bound::Kind::kAfterStart && !values.flag("yes"))
    invocation.note(
        "+N counts from the start of each partition; to skip N records, use --shift-by N");
  return change(invocation, admin, offsets);
}

/// As Admin::delete_offsets() does.
Result<void> check_unread(client::Admin& admin, const std::string& name, const Offsets& offsets) {
  ASSIGN(const auto group, lift(admin.describe_group(name)));
  for (const auto& member : group.members) {
    for (const std::string& topic : member.topics) {
      const auto first = offsets.lower_bound({topic, 0});
      if (first == offsets.end() || first->first.topic != topic) continue;
      return Error{Code::kConflict, "a member of the group reads " + topic +
                                        ": stop it before you delete these offsets"};
    }
  }
  return {};
}

Result<Exit> delete_offsets(Invocation& invocation) {
  TRY(check_topic_choice(invocation));
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  ASSIGN(const Offsets offsets, committed_offsets(invocation, admin));
  const bool dry_run = !invocation.values.flag("yes");
  if (dry_run) {
    TRY(check_unread(admin, invocation.positionals[0], offsets));
  } else {
    const auto done = lift(admin.delete_offsets(invocation.positionals[0], partitions_in(offsets)));
    if (!done.ok()) return explained(invocation, done.error(), "group list");
  }
  invocation.print(offsets_report(offsets));
  if (!dry_run) return Exit::kDone;
  invocation.note("dry run: nothing changed; add --yes to delete these offsets");
  return Exit::kUsage;
}

struct OffsetsFile {
  Offsets offsets;
  std::map<TopicPartition, size_t> lines;  ///< the first line that names each partition

  std::string line_of(const TopicPartition& where) const {
    return "line " + std::to_string(lines.at(where)) + ": ";
  }
};

Result<OffsetsFile> read_offsets(std::istream& input) {
  OffsetsFile file;
  std::string line;
  for (size_t number = 1; std::getline(input, line); ++number) {
    if (trimmed(line).empty() || trimmed(line).starts_with('#')) continue;
    const Json object = Json::parse(line, nullptr, false);
    const auto is_number = [&](const char* name) {
      return object.contains(name) && object[name].is_number_unsigned() &&
             object[name].get<uint64_t>() <= INT64_MAX;
    };
    const bool is_good = object.is_object() && object.size() == 3 && object.contains("topic") &&
                         object["topic"].is_string() && is_number("partition") &&
                         is_number("offset") && object["partition"] <= INT32_MAX;
    if (!is_good) {
      return Error{Code::kInvalidArgument,
                   "line " + std::to_string(number) + " is \"" + printable(line.substr(0, 60)) +
                       R"(", expected {"topic","partition","offset"} as in offsets export)"};
    }
    const TopicPartition where{object["topic"].get<std::string>(),
                               object["partition"].get<int32_t>()};
    const int64_t offset = object["offset"].get<int64_t>();
    file.lines.try_emplace(where, number);
    if (file.offsets.try_emplace(where, offset).first->second != offset) {
      return Error{Code::kInvalidArgument, "line " + std::to_string(number) + " gives " +
                                               printable(name_of(where)) + " a second offset"};
    }
  }
  if (file.offsets.empty()) return Error{Code::kInvalidArgument, "the input contains no offsets"};
  return file;
}

/// Adds the line of a partition that does not exist to an error about the whole file.
Error with_line(Error error, client::Client& client, const OffsetsFile& file) {
  if (error.code != Code::kNotFound) return error;
  for (const auto& [where, line] : file.lines) {
    auto alone = log_ends(client, {where});
    if (alone.ok()) continue;
    return Error{alone.error().code, file.line_of(where) + alone.error().text};
  }
  return error;
}

Result<Exit> restore(Invocation& invocation) {
  const bool has_file = invocation.positionals.size() > 1 && invocation.positionals[1] != "-";
  const std::string path = has_file ? invocation.positionals[1] : "/dev/stdin";
  ASSIGN(const std::string text, read_text_file(path, "the offsets file"));
  std::istringstream input(text);
  ASSIGN(const auto file, read_offsets(input));
  const Offsets& offsets = file.offsets;
  ASSIGN(auto client, invocation.connect());
  const auto ends = log_ends(client, partitions_in(offsets));
  if (!ends.ok()) return explained(invocation, with_line(ends.error(), client, file));
  for (const auto& [where, offset] : offsets) {
    if (offset <= ends->at(where).end) continue;
    return Error{Code::kOutOfRange, file.line_of(where) + name_of(where) + " ends at " +
                                        std::to_string(ends->at(where).end) + ", before " +
                                        std::to_string(offset) + "; nothing changed"};
  }
  auto admin = client.admin();
  return change(invocation, admin, offsets);
}

const char* const kChanged = R"([{"topic","partition","offset"},…])";

ExitMeanings changing_exits() {
  return asking({{Exit::kUsage, "invalid usage, or a dry run (no --yes): nothing changed"},
                 {Exit::kNotFound, "no such topic or partition, or a position out of range"},
                 {Exit::kConflict, "the group has active members"}});
}

}  // namespace

std::vector<Command> offsets_commands() {
  const Positional group{.name = "GROUP", .help = "the consumer group's group.id"};
  const Positional topic{.name = "TOPIC",
                         .help = "the topic of the offsets, unless --all-topics is given",
                         .required = false};
  const Option all_topics{.name = "all-topics",
                          .type = OptionType::kBool,
                          .help = "every partition in which the group has a committed offset"};
  const Option partition{.name = "partition",
                         .flag = 'p',
                         .type = OptionType::kList,
                         .help = "only these partitions, comma-separated"};
  const Option yes{.name = "yes",
                   .type = OptionType::kBool,
                   .help = "overwrite the committed offsets; without this, only show the change"};
  return {
      {.path = "offsets get",
       .summary = "show a consumer group's committed offsets",
       .positionals = {group},
       .examples = {"strandlog offsets get billing"},
       .json = kChanged,
       .exits = asking({{Exit::kNotFound, "no such group"}}),
       .handler = get},
      {.path = "offsets set",
       .summary = "reset the committed offsets of a consumer group that has no active members; a "
                  "dry run unless --yes is given",
       .options =
           {{.name = "to",
             .unit = "POS",
             .help = "the new position: start, end, N (an offset), +N (after the start, not after "
                     "the committed offset), -N (before the end), @TIME, record-time:TIME or "
                     "group:NAME, as for consume --from"},
            partition,
            yes,
            {.name = "shift-by",
             .type = OptionType::kInteger,
             .unit = "N",
             .help = "instead of --to: skip this many records in each partition; a negative number "
                     "goes back"},
            skip_deleted_option(),
            all_topics},
       .positionals = {group, topic},
       .examples = {"strandlog offsets set billing orders --to @-1h",
                    "strandlog offsets set billing orders -p 3 --shift-by 1 --yes",
                    "strandlog offsets set billing --all-topics --to start --yes"},
       .json = kChanged,
       .exits = changing_exits(),
       .handler = set_offsets},
      {.path = "offsets delete",
       .summary = "delete a consumer group's committed offsets in a topic that no member reads; a "
                  "dry run unless --yes is given",
       .options = {partition,
                   all_topics,
                   {.name = "yes",
                    .type = OptionType::kBool,
                    .help = "delete the offsets; without this, only show them"}},
       .positionals = {group, topic},
       .examples = {"strandlog offsets delete billing old-orders --yes"},
       .json = kChanged,
       .exits = changing_exits(),
       .handler = delete_offsets},
      {.path = "offsets export",
       .summary =
           "print a consumer group's committed offsets in the format that offsets import reads",
       .positionals = {group},
       .examples = {"strandlog offsets export billing > billing.offsets"},
       .json = kChanged,
       .exits = asking({{Exit::kNotFound, "no such group"}}),
       .handler = save},
      {.path = "offsets import",
       .summary = "set the committed offsets of a consumer group that has no active members from "
                  "the output of offsets export; a dry run unless --yes is given",
       .options = {yes},
       .positionals = {group,
                       {.name = "FILE",
                        .help = "output of offsets export (default: stdin)",
                        .required = false}},
       .examples = {"strandlog offsets import billing billing.offsets --yes"},
       .json = kChanged,
       .exits = changing_exits(),
       .handler = restore},
  };
}

}  // namespace strandlog::tools
