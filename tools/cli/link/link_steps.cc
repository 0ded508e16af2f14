#include "tools/cli/link/link_steps.h"

#include <fnmatch.h>

#include "base/link_waits.h"
#include "base/quantity_text.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/waiting.h"

namespace strandlog::tools {
namespace {

constexpr uint64_t kCaughtUpMs = 5000;
constexpr std::chrono::milliseconds kLinkPollStep{100}, kMaxLinkPoll{800};

std::string first_of_lines(const std::vector<std::string>& lines) {
  return lines.front() +
         (lines.size() > 1 ? " (and " + std::to_string(lines.size() - 1) + " more)" : "");
}

std::string with_problem(const std::string& text, const client::LinkDescription& link) {
  return link.problems.empty() ? text : text + "; " + first_of_lines(link.problems);
}

}  // namespace

OptionTable with_link_options(OptionTable options) {
  options.insert(
      options.end(),
      {{.name = "source",
        .unit = "NAME",
        .help =
            "the file NAME.properties in the brokers' link.sources.dir (default: the link's name)"},
       {.name = "topics",
        .type = OptionType::kList,
        .unit = "GLOB,…",
        .help = "copy only these topics, such as 'orders-*' (default: all)"},
       {.name = "exclude",
        .type = OptionType::kList,
        .unit = "GLOB,…",
        .help = "leave these topics out"},
       {.name = "acls", .type = OptionType::kBool, .help = "also copy all of the source's ACLs"},
       {.name = "replicas",
        .type = OptionType::kInteger,
        .unit = "N",
        .min = 1,
        .max = 1000,
        .help = "replicas of each partition (default: 3, or one on each broker)"},
       {.name = "quotas",
        .type = OptionType::kBool,
        .help = "also copy the quotas of users and clients"},
       {.name = "users",
        .type = OptionType::kBool,
        .help = "also copy the users of a Strandlog source that sets link.export.users.to"},
       {.name = "certificates",
        .type = OptionType::kBool,
        .help = "with --users: let them log in with this cluster's client certificates too"},
       {.name = "adopt",
        .type = OptionType::kList,
        .unit = "GLOB,…",
        .help = "copy into these topics, which exist here and were never written"},
       {.name = "accept-empty-tails",
        .type = OptionType::kBool,
        .help = "in compacted topics, pass last offsets for which the source keeps returning "
                "nothing"}});
  return options;
}

OptionTable with_link_patience(OptionTable options) {
  options.push_back(waiting_options("").back());
  return options;
}

OptionTable with_promotion_options(OptionTable options) {
  options.insert(
      options.end(),
      {{.name = "quiet-for",
        .type = OptionType::kDuration,
        .unit = "s",
        .fallback = "10s",
        .min = 0,
        .max = 86'400'000,
        .help = "the source must have had no new record or offset for this long"},
       {.name = "ignore-groups",
        .type = OptionType::kBool,
        .help = "promote although groups have members at the source, or have other offsets here"}});
  options = with_link_patience(std::move(options));
  options.back().fallback = "1h";  // people stop the clients meanwhile
  return options;
}

Result<LinkSteps::Link> LinkSteps::repeat(const std::function<client::Result<Link>()>& ask,
                                          const std::function<std::string(const Link&)>& pending) {
  Link link;
  std::chrono::milliseconds pause{0};
  TRY(wait_until_done(
      invocation_,
      [&]() -> Result<Step> {
        sleep_or_interrupt(std::exchange(pause, std::min(pause + kLinkPollStep, kMaxLinkPoll)));
        ASSIGN(link, lift(ask()));
        const std::string words = pending(link);
        return Step{words.empty(), words};
      },
      "repeat the command to continue"));
  return link;
}

Result<LinkSteps::Link> LinkSteps::create(bool dry_run, bool reverses) {
  const OptionValues& values = invocation_.values;
  client::LinkSpec spec{.name = name_, .copies_acls = values.flag("acls"), .reverses = reverses};
  if (values.has("source")) spec.source = values.text("source");
  if (values.has("topics")) spec.topics = values.list("topics");
  if (values.has("topics") && spec.topics.empty())
    return Error{Code::kInvalidArgument, "--topics is empty"};
  if (values.has("exclude")) spec.excluded = values.list("exclude");
  if (values.has("replicas")) spec.replication = static_cast<uint32_t>(values.integer("replicas"));
  spec.copies_quotas = values.flag("quotas");
  spec.copies_users = values.flag("users");
  spec.copies_certificates = values.flag("certificates");
  if (values.has("adopt")) spec.adopted = values.list("adopt");
  spec.accepts_empty_tails = values.flag("accept-empty-tails");
  auto first = lift(admin_.create_link(spec, dry_run));
  const auto unfinished = [](const Link& link) {
    return link.state == "planned" && !link.waits.empty() ? link.waits.front() : "";
  };
  if (!reverses || !first.ok() || unfinished(*first).empty()) return first;
  return repeat([&] { return admin_.create_link(spec, dry_run); }, unfinished);
}

Result<void> LinkSteps::await_copy() {
  const auto began = std::chrono::steady_clock::now();
  TRY(repeat([this] { return admin_.describe_link(name_); },
             [&](const Link& link) {
               // A new copy counts its lag from its start.
               const bool is_close = link.total.lag && link.total.lag_ms < kCaughtUpMs &&
                                     std::chrono::steady_clock::now() >
                                         began + std::chrono::milliseconds(2 * kCaughtUpMs);
               if (link.state != "copying" || link.total.lag == 0U || is_close)
                 return std::string();
               return with_problem(
                   "copied " + human_bytes(link.total.bytes) +
                       (link.total.lag ? ", " + lag_text(link.total) + " to go" : ""),
                   link);
             }));
  return {};
}

Result<LinkSteps::Link> LinkSteps::verify(bool resumes) {
  constexpr uint64_t kOldestVerification = 1;
  ASSIGN(const Link begun, lift(admin_.verify_link(name_, resumes ? kOldestVerification : 0)));
  verification_ = begun.verification.id;
  return repeat([this] { return admin_.verify_link(name_, verification_); },
                [](const Link& link) {
                  const Link::Verification& state = link.verification;
                  if (state.is_complete) return std::string();
                  return with_problem("compared " + counted(state.records, "record") + "; " +
                                          std::to_string(state.partitions) + " of " +
                                          counted(link.total.partitions, "partition") + " done",
                                      link);
                });
}

Result<void> LinkSteps::check_equal(const Link& link) {
  if (link.verification.differences.empty()) return {};
  return Error{Code::kCorruption, first_of_lines(link.verification.differences) +
                                      "\ndelete that topic here, and the link copies it again"};
}

// It waits with dry runs, so that the audit log has only real attempts.
Result<LinkSteps::Link> LinkSteps::promote(bool dry_run, client::PromotionSpec spec) {
  spec.quiet = invocation_.values.duration("quiet-for");
  spec.ignores_groups = invocation_.values.flag("ignore-groups");
  spec.verification = verification_;
  ASSIGN(const Link present, lift(admin_.describe_link(name_)));
  if (dry_run || present.state == "promoted") return lift(admin_.promote_link(name_, spec, true));
  const auto attempt = [&] {
    auto ready = admin_.promote_link(name_, spec, true);
    return ready.ok() && ready->waits.empty() ? admin_.promote_link(name_, spec) : ready;
  };
  ASSIGN(const Link last, repeat(attempt, [](const Link& link) {
           return link.waits.empty() || !check_equal(link).ok()
                      ? ""
                      : "waiting: " + first_of_lines(link.waits);
         }));
  TRY(check_equal(last));
  ASSIGN(Link promoted, await_release(spec));
  promoted.notes = last.notes;
  promoted.verification = last.verification;
  return promoted;
}

Result<void> LinkSteps::await_rights() {
  if (invocation_.values.flag("ignore-groups")) return {};
  TRY(repeat([this] { return admin_.promote_link(name_, {}, true); },
             [](const Link& link) {
               for (const std::string& line : link.waits) {
                 if (line.starts_with(kHiddenGroupsWait)) return "waiting: " + line;
               }
               return std::string();
             }));
  return {};
}

Result<LinkSteps::Link> LinkSteps::fail_over(bool dry_run, const std::vector<std::string>& topics) {
  auto begun = lift(topics.empty() ? admin_.fail_over_link(name_, dry_run)
                                   : admin_.fail_over_topics(name_, topics, dry_run));
  if (dry_run || !begun.ok()) return begun;
  ASSIGN(Link link, await_release({.topics = topics}));
  if (!topics.empty()) link.notes = begun->notes;  // only that response says what they lack
  return link;
}

Result<LinkSteps::Link> LinkSteps::await_release(const client::PromotionSpec& spec) {
  const auto is_awaited = [&](const Link::Topic& topic) {
    return (spec.topics.empty() && spec.groups.empty()) ||
           std::ranges::any_of(spec.topics, [&](const std::string& pattern) {
             return fnmatch(pattern.c_str(), topic.name.c_str(), 0) == 0;
           });
  };
  return repeat(
      [this] { return admin_.describe_link(name_); },
      [&](const Link& link) {
        const auto left = static_cast<size_t>(std::ranges::count_if(link.topics, is_awaited));
        return left == 0 ? ""
                         : with_problem("making " + counted(left, "topic") + " writable", link);
      });
}

}  // namespace strandlog::tools
