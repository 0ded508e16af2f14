// migrate: creates a link, waits for its copy, verifies it and promotes it.

#include "base/quantity_text.h"
#include "tools/cli/link/link_steps.h"

namespace strandlog::tools {
namespace {

Result<Exit> migrate(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  LinkSteps steps(invocation, client.admin());
  const bool dry_run = !invocation.values.flag("yes");
  // An empty plan comes from a wrong pattern or from missing rights, and must not be promoted.
  const auto existing = client.admin().describe_link(invocation.positionals.front());
  if (!existing.ok() && existing.error().code != client::Code::kNotFound)
    return lifted(existing.error());
  ASSIGN(auto link, steps.create(dry_run || !existing.ok()));
  if (link.state == "planned" && link.problems.empty() && link.topics.empty())
    link.problems.emplace_back("the source shows no topic to copy");
  if (!dry_run && link.state == "planned" && link.problems.empty()) {
    ASSIGN(link, steps.create(false));
  }
  if (dry_run || link.state == "planned") {
    invocation.print(link_report(link));
    if (!link.problems.empty())
      return Error{Code::kConflict, "nothing was changed: " + link.problems.front()};
    if (link.state == "planned")
      invocation.note("nothing was changed: add --yes to copy, verify and promote");
    return Exit::kDone;
  }
  if (link.state == "copying") {
    for (const std::string& note : link.notes) print_warning(note);
    TRY(steps.await_copy());
    ASSIGN(link, steps.verify(true));
    TRY(LinkSteps::check_equal(link));
    TRY(steps.await_rights());
    invocation.note("the copy is verified so far: stop the source's producers and consumers now");
  }
  const bool was_promoted = link.state == "promoted";
  ASSIGN(link, steps.promote(false));
  if (!was_promoted) {  // a client may have come back to the source during the release
    ASSIGN(const auto compared, steps.promote(true));
    link.problems = compared.problems;
  }
  if (link.verification.partitions > 0)
    invocation.note("verified " + counted(link.verification.records, "record"));
  invocation.print(link_report(link));
  if (!link.problems.empty()) {
    print_warning(
        "this cluster differs from the source: see the problems before you start clients");
    return Exit::kPartial;
  }
  invocation.note(
      was_promoted && !link.verification.is_complete
          ? "the link was promoted earlier, and the source cannot be compared with this cluster now"
          : "the topics are writable: start the clients with this cluster's address");
  return Exit::kDone;
}

}  // namespace

std::vector<Command> migrate_commands() {
  return {
      {.path = "migrate",
       .summary = "move topics and groups here from Kafka, with the same offsets",
       .options = with_promotion_options(
           with_link_options({{.name = "yes",
                               .type = OptionType::kBool,
                               .help = "copy, verify, wait until the source is quiet, and promote; "
                                       "without this, only show the plan"}})),
       .positionals = {{.name = "NAME", .help = "the link, and by default its source"}},
       .examples = {"strandlog migrate kafka", "strandlog migrate kafka --exclude 'tmp-*' --yes"},
       .json = kLinkJson,
       .exits = asking(
           {{Exit::kConflict, "the plan has problems"},
            {Exit::kPartial,
             "the source has records or offsets that this cluster lacks since the promotion"},
            {Exit::kCorruption, "the copy differs from the source"}}),
       .handler = migrate}};
}

}  // namespace strandlog::tools
