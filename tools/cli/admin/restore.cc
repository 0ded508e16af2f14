// restore: where replicas that are lost, removed or moved stand.
#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <thread>
#include <tuple>

#include "tools/cli/admin/partition.h"
#include "tools/cli/admin/repairs.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

using Clock = std::chrono::steady_clock;

std::string words_for(const client::MoveDescription& move) {
  static const std::map<std::string, std::string> kWords = {
      {"not_made", "learner not created yet"},
      {"catching_up", "catching up"},
      {"leaving", "leaving, no replacement"},
      {"cancelled", "cancelled"},
      {"newcomer_silent", "the learner's broker is unreachable"},
      {"queued", "queued"},
      {"broker_silent",
       "its broker is unreachable: waiting until it returns, for replace.after, or for "
       "replace.drained.after if it is drained"},
      {"disk_stalled",
       "its disk is stalling: it moves after replace.after if the other replicas are a majority"},
      {"no_broker", "no spare broker can hold a replacement"},
      {"no_room", "no eligible broker has space: disk full, or near disk.budget"},
      {"no_majority", "no majority is reachable"}};
  const auto found = kWords.find(move.state);
  return found == kWords.end() ? move.state : found->second;
}

/// What moved between two looks.
class Speed {
 public:
  /// Bytes a second since the last look at this move; 0: not known.
  uint64_t of(const client::MoveDescription& move) {
    const auto now = Clock::now();
    const auto key = std::tuple(move.topic, move.partition, move.to);
    const auto before = seen_.find(key);
    uint64_t rate = 0;
    if (before != seen_.end() && before->second.bytes <= move.bytes) {
      const std::chrono::duration<double> took = now - before->second.at;
      rate = static_cast<uint64_t>(static_cast<double>(move.bytes - before->second.bytes) /
                                   std::max(took.count(), 0.001));
    }
    seen_[key] = {now, move.bytes};
    return rate;
  }

 private:
  struct Seen {
    Clock::time_point at;
    uint64_t bytes;
  };
  std::map<std::tuple<std::string, int32_t, std::optional<int32_t>>, Seen> seen_;
};

/// What the controller's last event about a partition's move says.
struct MoveNews {
  std::optional<int64_t> started_ms;
  std::string by;
  bool lacks_room = false;
};
using NewsByPartition = std::map<std::string, MoveNews>;

/// It knows nothing from before the controller's oldest event, or without the right to read them.
NewsByPartition news_of_moves(client::Admin& admin) {
  NewsByPartition news;
  const auto cluster = admin.describe_cluster();
  for (size_t i = 0; cluster.ok() && i < cluster->brokers.size(); ++i) {
    if (cluster->brokers[i].broker != cluster->catalog_leader) continue;
    auto found = admin.broker_events(cluster->brokers[i].address);
    if (!found.ok()) break;
    for (auto& [time_ms, level, name, text, fields] : found->events) {
      if (name == "move-begun") {
        news[fields["partition"]] = {time_ms, fields.contains("by") ? fields["by"] : "controller"};
      } else if (name.starts_with("move-")) {
        news[fields["partition"]] = {{}, {}, name == "move-without-room"};
      }
    }
  }
  return news;
}

Json number_or_null(const std::optional<int32_t>& number) {
  return number ? Json(*number) : Json();
}
std::string text_or_dash(const std::optional<int32_t>& number) {
  return number ? std::to_string(*number) : "-";
}

void add_move(Report& report, Table& table, client::MoveDescription move, uint64_t rate,
              const MoveNews& news) {
  if (news.lacks_room && (move.state == "queued" || move.state == "broker_silent"))
    move.state = "no_room";
  const bool is_known = move.under_way && news.started_ms;
  const uint64_t left = move.bytes_wanted - std::min(move.bytes, move.bytes_wanted);
  const Json eta = rate > 0 ? Json(left / rate) : Json();
  report.document.push_back({{"topic", move.topic},
                             {"partition", move.partition},
                             {"from", number_or_null(move.from)},
                             {"to", number_or_null(move.to)},
                             {"under_way", move.under_way},
                             {"state", move.state},
                             {"entries", move.entries},
                             {"entries_wanted", move.entries_wanted},
                             {"bytes", move.bytes},
                             {"bytes_wanted", move.bytes_wanted},
                             {"bytes_per_s", rate > 0 ? Json(rate) : Json()},
                             {"eta_s", eta},
                             {"started", is_known ? Json(rfc3339(*news.started_ms)) : Json()},
                             {"by", is_known ? Json(news.by) : Json()}});
  const std::string where = move.topic + "/" + std::to_string(move.partition);
  report.names.push_back(where);
  const bool copies = move.entries_wanted > 0;
  table.add(
      {where, text_or_dash(move.from) + " -> " + text_or_dash(move.to), words_for(move),
       copies ? std::to_string(move.entries) + "/" + std::to_string(move.entries_wanted) : "-",
       copies ? human_bytes(move.bytes) + "/" + human_bytes(move.bytes_wanted) : "-",
       rate > 0 ? human_bytes(rate) + "/s" : "-",
       rate > 0 ? std::to_string(left / rate) + " s" : "-",
       is_known
           ? std::to_string(std::max<int64_t>(wall_now_ms() - *news.started_ms, 0) / 1000) + " s"
           : "-",
       is_known ? news.by : "-"});
}

bool is_copied(const std::vector<client::MoveDescription>& moves) {
  return std::any_of(moves.begin(), moves.end(),
                     [](const auto& move) { return move.state == "catching_up"; });
}

Report moves_report(const std::vector<client::MoveDescription>& moves, Speed& speed,
                    NewsByPartition news) {
  Report report{.document = Json::array()};
  Table table({"PARTITION", "FROM -> TO", "STATE", "ENTRIES", "BYTES", "RATE", "ETA", "AGE", "BY"});
  for (const auto& move : moves)
    add_move(report, table, move, move.under_way ? speed.of(move) : 0,
             news[name_of(client::TopicPartition{move.topic, move.partition})]);
  report.table = moves.empty() ? "no replicas to rebuild or move\n" : table.text();
  return report;
}

/// Those of the partitions that the user named, else all.
Result<std::vector<client::MoveDescription>> list_moves(const Invocation& invocation,
                                                        client::Admin& admin) {
  const std::set<std::string> named(invocation.positionals.begin(), invocation.positionals.end());
  auto moves = lift(admin.list_moves());
  if (!moves.ok()) return explained(invocation, moves.error());
  std::erase_if(*moves, [&](const auto& move) {
    return !named.empty() && !named.contains(move.topic + "/" + std::to_string(move.partition));
  });
  return moves;
}

Result<Exit> show_repairs(const Invocation& invocation, client::Admin& admin) {
  if (invocation.values.flag("watch") || !invocation.positionals.empty())
    return Error{Code::kInvalidArgument, "--repairs cannot be used with --watch or a PARTITION"};
  auto report = repairs_report(admin);
  if (!report.ok()) return explained(invocation, report.error());
  if (report->table.empty())
    report->table = "no broker has reported an automatic repair since its start\n";
  invocation.print(*report);
  return Exit::kDone;
}

// On stderr, because scripts read the table.
void note_repairs(const Invocation& invocation, client::Admin& admin) {
  if (!invocation.positionals.empty()) return;
  const auto report = repairs_report(admin);
  if (report.ok() && !report->table.empty())
    invocation.note(report->table.substr(0, report->table.size() - 1));
}

Result<Exit> restore_status(Invocation& invocation) {
  constexpr std::chrono::seconds kBetween{1};
  const bool watch = invocation.values.flag("watch");
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  if (invocation.values.flag("repairs")) return show_repairs(invocation, admin);
  TRY(check_partitions(invocation, admin));
  Speed speed;
  for (bool first = true;; first = false) {
    ASSIGN(const auto moves, list_moves(invocation, admin));
    const Report report =
        moves_report(moves, speed, moves.empty() ? NewsByPartition() : news_of_moves(admin));
    // Two looks tell how fast it goes.
    const bool again = first && is_copied(moves);
    if (watch || !again) {
      invocation.print(report);
      invocation.out->flush();
    }
    if (invocation.out->stopped()) return Exit::kDone;
    if (!again && (!watch || moves.empty())) {
      note_repairs(invocation, admin);
      if (moves.empty() && first && invocation.positionals.empty() &&
          invocation.format == OutputFormat::kTable && invocation.command->path == "restore status")
        invocation.note(
            "this is about lost replicas; for a restore from a backup: strandlog backup status");
      return Exit::kDone;
    }
    std::this_thread::sleep_for(kBetween);
  }
}

}  // namespace

std::vector<Command> restore_commands() {
  const Command all = {
      .path = "restore status",
      .summary =
          "show the progress of replicas that are being rebuilt or moved, and why others are "
          "waiting",
      .options = {{.name = "watch",
                   .type = OptionType::kBool,
                   .help = "refresh every second until no rebuild or move is left"},
                  {.name = "repairs",
                   .type = OptionType::kBool,
                   .help = "show only the automatic repairs, with their evidence, and whether they "
                           "are paused"}},
      .positionals = {{.name = "PARTITION",
                       .help = "TOPIC/NUMBER, such as orders/0 (default: all)",
                       .required = false,
                       .repeated = true}},
      .examples = {"strandlog restore status", "strandlog restore status --watch"},
      .json =
          R"([{"topic","partition","from"|null,"to"|null,"under_way","state":"not_made|)"
          R"(catching_up|leaving|cancelled|newcomer_silent|queued|broker_silent|no_broker|no_room|)"
          R"(no_majority|disk_stalled","entries","entries_wanted","bytes","bytes_wanted",)"
          R"("bytes_per_s"|null,"eta_s"|null,"started"|null,"by"|null},…], with --repairs )"
          R"({"state":"active|paused|disabled","repairs":[{"started","repair","subject","evidence"}]})",
      .exits = asking({{Exit::kDone, "done, also when there is nothing to rebuild or move"},
                       {Exit::kNotFound, "no such partition"}}),
      .handler = restore_status};
  Command moved = all;
  moved.path = "partition status";
  moved.summary = "show the progress of replica moves; the same as restore status";
  moved.examples = {"strandlog partition status orders/0 --watch"};
  std::vector<Command> commands = repair_commands();
  commands.insert(commands.begin(), {all, moved});
  return commands;
}

}  // namespace strandlog::tools
