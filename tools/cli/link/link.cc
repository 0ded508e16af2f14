// link: creates, shows, verifies and ends links.

#include "base/printable.h"
#include "base/quantity_text.h"
#include "tools/cli/link/link_steps.h"

namespace strandlog::tools {
namespace {

Result<Exit> begin_link(Invocation& invocation, bool dry_run, bool reverses) {
  ASSIGN(auto client, invocation.connect());
  ASSIGN(const auto link, LinkSteps(invocation, client.admin()).create(dry_run, reverses));
  if (link.state != "planned" && link.state != "copying")
    return Error{Code::kConflict,
                 "link " + link.name + " has ended: delete it, or choose another name"};
  invocation.print(link_report(link));
  if (link.state == "planned" && !link.problems.empty())
    return Error{Code::kConflict, "nothing was changed: " + link.problems.front()};
  if (dry_run && reverses) invocation.note("nothing was changed: add --yes");
  return Exit::kDone;
}

Result<Exit> create_link(Invocation& invocation) {
  return begin_link(invocation, invocation.values.flag("dry-run"), false);
}

Result<Exit> reverse_link(Invocation& invocation) {
  return begin_link(invocation, !invocation.values.flag("yes"), true);
}

Result<Exit> show_links(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  if (invocation.positionals.empty()) {
    ASSIGN(const auto links, lift(client.admin().list_links()));
    invocation.print(links_report(links));
  } else {
    ASSIGN(const auto link, lift(client.admin().describe_link(invocation.positionals.front())));
    invocation.print(link_report(link));
  }
  return Exit::kDone;
}

Result<Exit> verify_link(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  ASSIGN(const auto link, LinkSteps(invocation, client.admin()).verify());
  const auto& result = link.verification;
  std::string text;
  for (const std::string& difference : result.differences) text += printable(difference) + "\n";
  text += "found " + counted(result.records, "equal record") + " in " +
          counted(result.partitions, "partition") + "; still to copy: " + lag_text(link.total) +
          "\n";
  invocation.print({{{"partitions", result.partitions},
                     {"records", result.records},
                     {"differences", result.differences},
                     {"problems", link.problems}},
                    text});
  for (const std::string& problem : link.problems) print_warning(problem);
  for (const std::string& note : link.notes) invocation.note(printable(note));
  TRY(LinkSteps::check_equal(link));
  return link.problems.empty() ? Exit::kDone : Exit::kPartial;
}

Result<Exit> report_end(Invocation& invocation, const client::LinkDescription& link) {
  invocation.print(link_report(link));
  if (link.state == "copying")
    invocation.note(
        invocation.values.flag("yes")
            ? "promoted: start their clients with this cluster's address; the link copies the rest"
            : "nothing was changed: add --yes");
  return Exit::kDone;
}

// An empty variable in a script must not select the whole link.
Result<std::vector<std::string>> named_patterns(const OptionValues& values, const char* option) {
  if (!values.has(option)) return std::vector<std::string>();
  if (values.list(option).empty())
    return Error{Code::kInvalidArgument, std::string("--") + option + " is empty"};
  return values.list(option);
}

Result<Exit> promote_link(Invocation& invocation) {
  const OptionValues& values = invocation.values;
  client::PromotionSpec spec;
  ASSIGN(spec.topics, named_patterns(values, "topics"));
  ASSIGN(spec.groups, named_patterns(values, "groups"));
  ASSIGN(auto client, invocation.connect());
  ASSIGN(const auto link, LinkSteps(invocation, client.admin()).promote(!values.flag("yes"), spec));
  return report_end(invocation, link);
}

Result<Exit> fail_over_link(Invocation& invocation) {
  ASSIGN(const auto topics, named_patterns(invocation.values, "topics"));
  ASSIGN(auto client, invocation.connect());
  ASSIGN(const auto link,
         LinkSteps(invocation, client.admin()).fail_over(!invocation.values.flag("yes"), topics));
  return report_end(invocation, link);
}

Result<Exit> delete_link(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const std::string& name = invocation.positionals.front();
  TRY(lift(client.admin().delete_link(name)));
  invocation.print({{{"link", name}}, "deleted link " + name + "\n", {name}});
  return Exit::kDone;
}

}  // namespace

std::vector<Command> link_commands() {
  const Positional name{.name = "NAME", .help = "the link"};
  const Option yes{.name = "yes",
                   .type = OptionType::kBool,
                   .help = "do it; without this, only show what would happen"};
  const ExitMeanings::value_type missing{Exit::kNotFound, "there is no such link"};
  const ExitMeanings::value_type unfit{Exit::kConflict, "the plan has problems"};
  return {
      {.path = "link create",
       .summary = "keep a read-only copy of another cluster's topics, with the same offsets",
       .options = with_link_options({{.name = "dry-run",
                                      .type = OptionType::kBool,
                                      .help = "only check the source, and show the plan"}}),
       .positionals = {name},
       .examples = {"strandlog link create primary",
                    "strandlog link create orders --source kafka --topics 'orders-*'"},
       .json = kLinkJson,
       .exits = asking({unfit}),
       .handler = create_link},
      {.path = "link status",
       .summary = "show the lag and the problems of one link, or list all",
       .positionals = {{.name = "NAME",
                        .help = "the link; without it, the JSON is an array",
                        .required = false}},
       .examples = {"strandlog link status", "strandlog link status primary"},
       .json = kLinkJson,
       .exits = asking({missing}),
       .handler = show_links},
      {.path = "link verify",
       .summary = "read both sides again, and compare every copied record",
       .options = with_link_patience({}),
       .positionals = {name},
       .examples = {"strandlog link verify primary"},
       .json = R"({"partitions","records","differences","problems"})",
       .exits = asking({missing,
                        {Exit::kConflict, "the link has ended"},
                        {Exit::kPartial, "the link has problems, so topics may be missing"},
                        {Exit::kCorruption, "the copy differs from the source"}}),
       .handler = verify_link},
      {.path = "link promote",
       .summary = "wait until the source is quiet and copied, and make the topics writable",
       .options = with_promotion_options(
           {yes,
            {.name = "topics",
             .type = OptionType::kList,
             .unit = "GLOB,…",
             .help = "promote only these topics, and go on copying the rest"},
            {.name = "groups",
             .type = OptionType::kList,
             .unit = "GLOB,…",
             .help = "promote only these groups and queues, and go on copying the rest"}}),
       .positionals = {name},
       .examples = {"strandlog link promote primary --yes",
                    "strandlog link promote kafka --topics invoices --groups billing --yes"},
       .json = kLinkJson,
       .exits = asking({{Exit::kNotFound, "there is no such link, or a pattern matches nothing"},
                        {Exit::kConflict, "the link has failed over"}}),
       .handler = promote_link},
      {.path = "link failover",
       .summary = "make the topics writable without the source, and say what may be missing",
       .options = with_link_patience(
           {yes,
            {.name = "topics",
             .type = OptionType::kList,
             .unit = "GLOB,…",
             .help = "fail over only these topics, and go on copying the rest"}}),
       .positionals = {name},
       .examples = {"strandlog link failover primary --yes",
                    "strandlog link failover primary --topics orders --yes"},
       .json = kLinkJson,
       .exits = asking({{Exit::kNotFound, "there is no such link, or a pattern matches nothing"},
                        {Exit::kConflict, "the link was promoted"}}),
       .handler = fail_over_link},
      {.path = "link reverse",
       .summary = "on the old source: make its topics copies of the cluster that has taken over",
       .options = with_link_patience(with_link_options({yes})),
       .positionals = {name},
       .examples = {"strandlog link reverse standby --yes"},
       .json = kLinkJson,
       .exits = asking({unfit}),
       .handler = reverse_link},
      {.path = "link delete",
       .summary = "forget a link that has ended; its topics, offsets and ACLs stay",
       .positionals = {name},
       .examples = {"strandlog link delete primary"},
       .json = R"({"link"})",
       .exits = asking({missing, {Exit::kConflict, "it still has read-only topics"}}),
       .handler = delete_link},
  };
}

}  // namespace strandlog::tools
