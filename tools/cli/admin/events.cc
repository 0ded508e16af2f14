// events: what happened to the brokers' directories, disks and replicas, in one list.
#include <algorithm>

#include "base/printable.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

constexpr client::milliseconds kFollowEvery{250};
constexpr uint64_t kLooksPerSearch = 20;  // for brokers that came or moved

struct EventAt {
  int32_t broker = 0;
  client::BrokerEvent event;
};

/// Asks each broker for what it has not told yet.
class EventReader {
 public:
  EventReader(const Invocation& invocation, client::Admin& admin)
      : invocation_(invocation), admin_(admin) {}

  /// In the order of their brokers' clocks. An error when no broker has ever answered.
  Result<std::vector<EventAt>> next() {
    if (looks_++ % kLooksPerSearch == 0) find_brokers();
    std::vector<EventAt> all;
    std::map<std::string, Error> failed;
    for (const auto& [address, is_heard] : brokers_) {
      const auto asked = ask(address, is_heard, all);
      if (asked.ok()) continue;
      if (asked.error().code == Code::kInvalidArgument) return asked.error();
      failed[address] = asked.error();
    }
    if (interrupted()) return all;
    const bool never_answered = cursors_.empty() && !failed.empty();
    if (never_answered) return failed.begin()->second;
    for (const auto& [address, why] : failed) {
      if (!failed_.contains(address)) print_error(why);
    }
    failed_ = std::move(failed);
    std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
      return a.event.time_ms < b.event.time_ms;
    });
    return all;
  }
  bool all_answered() const { return failed_.empty(); }

 private:
  // The servers, too: blank brokers and older copies are in no cluster, and have the most to tell.
  void find_brokers() {
    for (const auto& address : invocation_.positionals) brokers_[address] = true;
    if (!invocation_.positionals.empty()) return;
    const auto cluster = admin_.describe_cluster();
    if (cluster.ok()) {
      brokers_.clear();
      for (const auto& broker : cluster->brokers) brokers_[broker.address] = broker.alive;
    }
    for (const auto& address : invocation_.servers) brokers_.try_emplace(address, false);
  }

  Result<void> ask(const std::string& address, bool is_heard, std::vector<EventAt>& into) {
    const auto known = cursors_.find(address);
    const auto after = known == cursors_.end() ? client::EventCursor{} : known->second;
    const bool is_expected = is_heard && !failed_.contains(address);
    const auto patience = is_expected ? std::nullopt : std::optional(kSilentPatience);
    ASSIGN(auto told, lift(admin_.broker_events(address, after, patience)));
    // One process may have answered under another name before.
    uint64_t shown = 0;
    for (const auto& [name, cursor] : cursors_) {
      if (cursor.series == told.next.series) shown = std::max(shown, cursor.count);
    }
    cursors_[address] = told.next;
    if (told.missed > 0) {
      invocation_.note("broker " + std::to_string(told.broker) + " no longer keeps " +
                       std::to_string(told.missed) + " earlier events: see its log");
    }
    uint64_t number = told.next.count - told.events.size();
    for (auto& event : told.events) {
      if (++number > shown) into.push_back({told.broker, std::move(event)});
    }
    return {};
  }

  const Invocation& invocation_;
  client::Admin& admin_;
  std::map<std::string, bool> brokers_;  ///< by address: whether the others hear it
  std::map<std::string, client::EventCursor> cursors_;
  std::map<std::string, Error> failed_;  ///< when last asked; said once
  uint64_t looks_ = 0;
};

/// Columns of fixed widths, for more lines may follow.
std::string event_line(const EventAt& one) {
  const auto column = [](std::string text, size_t width) {
    text.resize(std::max(text.size(), width), ' ');
    return text + "  ";
  };
  std::string line = rfc3339(one.event.time_ms) + "  broker " + std::to_string(one.broker) + "  " +
                     column(one.event.level, 5) + column(one.event.name, 15) + one.event.text;
  for (const auto& [key, value] : one.event.fields) {
    line += " " + key + "=" + (value.find(' ') == std::string::npos ? value : '"' + value + '"');
  }
  return printable(line) + "\n";
}

Report events_report(const std::vector<EventAt>& all, int64_t since_ms) {
  Report report{.document = Json::array()};
  for (const EventAt& one : all) {
    if (one.event.time_ms < since_ms) continue;
    report.document.push_back({{"time", rfc3339(one.event.time_ms)},
                               {"broker", one.broker},
                               {"level", one.event.level},
                               {"event", one.event.name},
                               {"text", one.event.text},
                               {"fields", one.event.fields}});
    report.table += event_line(one);
    report.names.push_back(one.event.name);
  }
  return report;
}

Result<int64_t> events_since(const OptionValues& values) {
  if (!values.has("since")) return INT64_MIN;
  const std::string text = values.text("since");
  return parse_moment(text.substr(text.starts_with('@') ? 1 : 0), wall_now_ms());
}

Result<Exit> show_events(Invocation& invocation) {
  const bool follows = invocation.values.flag("follow");
  if (follows && invocation.format == OutputFormat::kJson) {
    return Error{Code::kInvalidArgument, "--follow cannot be used with -o json: use -o jsonl"};
  }
  ASSIGN(const int64_t since_ms, events_since(invocation.values));
  ASSIGN(auto client, invocation.connect());
  const OnInterrupt hurry([&client] { client.interrupt(); });
  auto admin = client.admin();
  EventReader reader(invocation, admin);
  while (true) {
    const auto all = reader.next();
    if (interrupted()) return Exit::kInterrupted;
    if (!all.ok())
      return invocation.positionals.empty() ? explained(invocation, all.error()) : all.error();
    invocation.print(events_report(*all, since_ms));
    if (!follows) return reader.all_answered() ? Exit::kDone : Exit::kPartial;
    invocation.out->flush();
    invocation.out->look();
    if (invocation.out->stopped()) return Exit::kDone;
    sleep_or_interrupt(kFollowEvery);
  }
}

}  // namespace

std::vector<Command> events_commands() {
  return {{.path = "events",
           .summary = "show what happened to the brokers' disks and replicas since they started",
           .options = {{.name = "follow",
                        .type = OptionType::kBool,
                        .help = "keep printing new events until Ctrl-C"},
                       {.name = "since",
                        .unit = "TIME",
                        .help = "omit events older than this: @-15m, @2026-05-04T10:00:00Z"}},
           .positionals =
               {{.name = "ADDRESS",
                 .help = "HOST:PORT of the brokers to query (default: all brokers of the cluster)",
                 .required = false,
                 .repeated = true}},
           .examples = {"strandlog events --since @-15m", "strandlog events --follow -o jsonl"},
           .json = R"([{"time","broker","level":"info|warn|error","event","text","fields":{…}},…])",
           .exits = asking({{Exit::kPartial, "some brokers did not respond"}}),
           .handler = show_events}};
}

}  // namespace strandlog::tools
