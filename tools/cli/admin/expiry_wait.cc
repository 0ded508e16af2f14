// cluster accept-time: ends the wait after a jump of the clock.
#include "tools/cli/admin/expiry_wait.h"

#include <cstdlib>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

Result<void> end_wait(client::Admin& admin, const client::BrokerDescription& broker,
                      bool is_dry_run, Report& report) {
  ASSIGN(const auto status, lift(admin.broker_status(broker.address)));
  const auto wait = ExpiryWait::of(status);
  if (!wait) return {};
  if (!is_dry_run) TRY(lift(admin.accept_time(broker.address)));
  report.document["waits"].push_back(wait->json());
  report.names.push_back(std::to_string(broker.broker));
  report.table +=
      (is_dry_run ? wait->text() : "broker " + report.names.back() + " has accepted the time") +
      "\n";
  return {};
}

Result<Exit> accept_time(Invocation& invocation) {
  const bool is_dry_run = !invocation.values.flag("yes");
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const auto cluster = lift(admin.describe_cluster());
  if (!cluster.ok()) return explained(invocation, cluster.error());
  Report report{.document = {{"dry_run", is_dry_run}, {"waits", Json::array()}}};
  Exit exit = Exit::kDone;
  for (const client::BrokerDescription& broker : cluster->brokers) {
    if (const auto ended = end_wait(admin, broker, is_dry_run, report); !ended.ok()) {
      print_error(ended.error(), "broker " + std::to_string(broker.broker) + ": ");
      exit = Exit::kPartial;
    }
  }
  if (report.names.empty() && exit == Exit::kDone) report.table = "no broker waits\n";
  invocation.print(report);
  if (!is_dry_run || report.names.empty()) return exit;
  invocation.note(
      "dry run: check the brokers' clocks, and add --yes to delete what is due by them");
  return Exit::kUsage;
}

}  // namespace

std::optional<ExpiryWait> ExpiryWait::of(const client::BrokerStatus& status) {
  const auto ms = [&](const std::string& name) {
    const auto found = status.counters.find("expiry_clock_" + name + "_seconds");
    return found == status.counters.end() ? 0 : 1000 * static_cast<int64_t>(found->second);
  };
  if (ms("wait") == 0) return std::nullopt;
  return ExpiryWait{status.broker, ms("behind") > 0 ? ms("behind") : -ms("ahead"), ms("wait")};
}

Json ExpiryWait::json() const {
  return {{"broker", broker}, {"jump_ms", jump_ms}, {"remaining_ms", remaining_ms}};
}

std::string ExpiryWait::text() const {
  return "expiry on broker " + std::to_string(broker) + " is " + age_text(std::abs(jump_ms)) +
         (jump_ms > 0 ? " behind" : " ahead of") + " the clock for another " +
         age_text(remaining_ms);
}

Command accept_time_command() {
  return {
      .path = "cluster accept-time",
      .summary =
          "let expiry believe a jump of the clock, or a downtime, without waiting for "
          "clock.jump.wait; a dry run unless --yes is given",
      .options = {{.name = "yes",
                   .type = OptionType::kBool,
                   .help = "end the wait, and delete what is due by the brokers' clocks"}},
      .examples = {"strandlog cluster accept-time --yes"},
      .json = R"({"dry_run","waits":[{"broker","jump_ms","remaining_ms"}]})",
      .exits = asking({{Exit::kUsage, "invalid usage, or a dry run (no --yes): nothing changed"},
                       {Exit::kPartial, "a broker did not respond, or refused"}}),
      .handler = accept_time};
}

}  // namespace strandlog::tools
