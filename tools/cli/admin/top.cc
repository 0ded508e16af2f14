// top: what each broker does just now, again and again.
#include <unistd.h>

#include <chrono>

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"

namespace strandlog::tools {
namespace {

using Clock = std::chrono::steady_clock;

struct Look {
  Clock::time_point at;
  std::map<int32_t, client::BrokerStatus> brokers;  ///< those that answer
  std::vector<int32_t> silent;
};

Result<Look> look(client::Admin& admin) {
  ASSIGN(const auto cluster, lift(admin.describe_cluster()));
  Look now{Clock::now(), {}, {}};
  for (const auto& broker : cluster.brokers) {
    auto status = broker.alive ? admin.broker_status(broker.address)
                               : client::Result<client::BrokerStatus>(client::Error{});
    if (status.ok()) {
      now.brokers[broker.broker] = std::move(*status);
    } else {
      now.silent.push_back(broker.broker);
    }
  }
  return now;
}

/// How fast counters rose between two looks at one start of a broker.
class Rates {
 public:
  Rates(const client::BrokerStatus* before, const client::BrokerStatus& now, double seconds)
      : before_(before && before->boot_epoch == now.boot_epoch ? before : nullptr),
        now_(now),
        seconds_(seconds) {}
  double of(const std::string& counter) const {
    if (!before_) return 0;
    return (count(now_, counter) - count(*before_, counter)) / seconds_;
  }

 private:
  static double count(const client::BrokerStatus& status, const std::string& counter) {
    auto found = status.counters.find(counter);
    return found == status.counters.end() ? 0 : static_cast<double>(found->second);
  }
  const client::BrokerStatus* before_;
  const client::BrokerStatus& now_;
  double seconds_;
};

Report compare(const Look& before, const Look& now) {
  constexpr double kMega = 1e6;
  const double seconds = std::chrono::duration<double>(now.at - before.at).count();
  Report report{.document = Json::array()};
  Table table({"BROKER", "LEADS", "REPLICAS", "RECORDS/S", "MB/S IN", "MB/S OUT", "REQUESTS/S"});
  for (const auto& [number, status] : now.brokers) {
    const auto earlier = before.brokers.find(number);
    const Rates rates(earlier == before.brokers.end() ? nullptr : &earlier->second, status,
                      seconds);
    auto count = [&](const char* name) {
      auto found = status.counters.find(name);
      return found == status.counters.end() ? uint64_t{0} : found->second;
    };
    const double records = rates.of("produce_records_total");
    const double in = rates.of("produce_bytes_total") / kMega;
    const double out = rates.of("fetch_bytes_total") / kMega;
    const double requests = rates.of("requests_total");
    report.document.push_back({{"broker", number},
                               {"leading", count("replicas_leading")},
                               {"replicas", count("replicas")},
                               {"records_per_s", records},
                               {"mb_in_per_s", in},
                               {"mb_out_per_s", out},
                               {"requests_per_s", requests}});
    table.add({std::to_string(number), std::to_string(count("replicas_leading")),
               std::to_string(count("replicas")), fixed(records, 0), fixed(in, 1), fixed(out, 1),
               fixed(requests, 0)});
    report.names.push_back(std::to_string(number));
  }
  for (const int32_t number : now.silent) {
    table.add({std::to_string(number), "unreachable", "-", "-", "-", "-", "-"});
    report.document.push_back({{"broker", number}, {"silent", true}});
    report.names.push_back(std::to_string(number));
  }
  report.table = table.text();
  return report;
}

Result<Exit> top(Invocation& invocation) {
  const bool is_shown = isatty(STDOUT_FILENO) != 0 && invocation.format == OutputFormat::kTable;
  std::optional<int64_t> left;
  if (!is_shown) left = 1;
  if (invocation.values.has("count")) left = invocation.values.integer("count");
  ASSIGN(auto client, invocation.connect());
  OnInterrupt hurry([&client] { client.interrupt(); });
  auto admin = client.admin();
  auto before = look(admin);
  while (before.ok() && left != 0) {
    sleep_or_interrupt(invocation.values.duration("interval"));
    auto now = look(admin);
    if (!now.ok() || interrupted()) {
      before = std::move(now);
      break;
    }
    if (is_shown) invocation.out->write("\x1b[H\x1b[J");  // the last one makes room
    invocation.print(compare(*before, *now));
    invocation.out->flush();
    if (invocation.out->stopped()) break;
    before = std::move(now);
    if (left) --*left;
  }
  if (interrupted()) return Exit::kInterrupted;
  if (!before.ok()) return explained(invocation, before.error());
  return Exit::kDone;
}

}  // namespace

std::vector<Command> top_commands() {
  return {
      {.path = "top",
       .summary = "show each broker's throughput, refreshed until Ctrl-C",
       .options = {{.name = "interval",
                    .type = OptionType::kDuration,
                    .fallback = "2s",
                    .min = 10,
                    .max = 3'600'000,
                    .help = "time between refreshes"},
                   {.name = "count",
                    .flag = 'n',
                    .type = OptionType::kInteger,
                    .min = 1,
                    .max = 1'000'000'000,
                    .help = "number of refreshes (default: unlimited on a terminal, otherwise 1)"}},
       .examples = {"strandlog top", "strandlog top -n 10 --interval 1s -o jsonl"},
       .json = R"([{"broker","leading","replicas","records_per_s","mb_in_per_s",)"
               R"("mb_out_per_s","requests_per_s"},…], or {"broker","silent":true})",
       .exits = asking({}),
       .handler = top}};
}

}  // namespace strandlog::tools
