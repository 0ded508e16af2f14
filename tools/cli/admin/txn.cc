// txn: finds and ends transactions.
#include "base/printable.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

Json transaction_json(const client::TransactionDescription& one) {
  return {{"transactional_id", one.id},
          {"state", one.state},
          {"producer_id", one.producer_id},
          {"epoch", one.epoch},
          {"timeout_ms", one.timeout.count()},
          {"started", one.started_ms ? Json(rfc3339(*one.started_ms)) : Json()}};
}

Table transaction_table(const std::vector<client::TransactionDescription>& all) {
  Table table({"TRANSACTIONAL ID", "STATE", "PRODUCER ID", "EPOCH", "OPEN FOR", "TIMEOUT"});
  const auto seconds = [](int64_t ms) {
    return fixed(static_cast<double>(std::max<int64_t>(ms, 0)) / 1000, 1) + " s";
  };
  for (const auto& one : all) {
    table.add({one.id, one.state, std::to_string(one.producer_id), std::to_string(one.epoch),
               one.started_ms ? seconds(wall_now_ms() - *one.started_ms) : "-",
               seconds(one.timeout.count())});
  }
  return table;
}

// It also finds a transaction that no coordinator knows.
Result<Exit> list_transactions_in(Invocation& invocation, client::Admin& admin,
                                  const std::vector<client::TransactionDescription>& known) {
  ASSIGN(const auto summary, find_topic(invocation, admin, invocation.values.text("topic")));
  ASSIGN(const auto topic, lift(admin.describe_topic(summary.name)));
  std::map<int64_t, std::string> ids;
  for (const auto& one : known) ids[one.producer_id] = one.id;
  Report report{.document = Json::array()};
  Table table({"PARTITION", "FIRST OFFSET", "PRODUCER ID", "EPOCH", "TRANSACTIONAL ID"});
  for (const auto& partition : topic.partitions) {
    for (const client::OpenTransaction& open : partition.open_transactions) {
      const auto id = ids.find(open.producer_id);
      report.document.push_back(
          {{"partition", partition.partition},
           {"first_offset", open.first_offset},
           {"producer_id", open.producer_id},
           {"epoch", open.epoch},
           {"transactional_id", id == ids.end() ? Json() : Json(id->second)}});
      if (id != ids.end()) report.names.push_back(id->second);
      table.add({std::to_string(partition.partition), std::to_string(open.first_offset),
                 std::to_string(open.producer_id), std::to_string(open.epoch),
                 id == ids.end() ? "-" : id->second});
    }
  }
  report.table = table.text();
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> list_transactions(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  auto all = lift(admin.list_transactions());
  if (!all.ok()) return explained(invocation, all.error());
  if (invocation.values.has("topic")) return list_transactions_in(invocation, admin, *all);
  if (invocation.values.flag("open"))
    std::erase_if(*all, [](const auto& one) { return !one.started_ms; });
  Report report{.document = Json::array(), .table = transaction_table(*all).text()};
  for (const auto& one : *all) {
    report.document.push_back(transaction_json(one));
    report.names.push_back(one.id);
  }
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> describe_transaction(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  const auto found = lift(client.admin().describe_transaction(invocation.positionals[0]));
  if (!found.ok()) return explained(invocation, found.error(), "txn list");
  Report report{.document = transaction_json(*found),
                .table = transaction_table({*found}).text(),
                .names = {found->id}};
  report.document["partitions"] = Json::array();
  for (const client::TopicPartition& where : found->partitions) {
    report.document["partitions"].push_back(
        {{"topic", where.topic}, {"partition", where.partition}});
    report.table += "  partition " + name_of(where) + "\n";
  }
  report.document["groups"] = found->groups;
  for (const std::string& group : found->groups)
    report.table += "  offsets of group " + printable(group) + "\n";
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> abort_transaction(Invocation& invocation) {
  const OptionValues& values = invocation.values;
  const int options =
      int{values.has("topic")} + int{values.has("partition")} + int{values.has("producer-id")};
  if (options != (invocation.positionals.empty() ? 3 : 0))
    return Error{Code::kInvalidArgument,
                 "give either a transactional ID, or all of --topic, -p and --producer-id"};
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  const std::string name =
      options == 0 ? invocation.positionals[0] : std::to_string(values.integer("producer-id"));
  const auto aborted = lift(
      options == 0 ? admin.abort_transaction(name)
                   : admin.abort_transaction_in(
                         {values.text("topic"), static_cast<int32_t>(values.integer("partition"))},
                         values.integer("producer-id")));
  if (!aborted.ok()) return explained(invocation, aborted.error(), "txn list");
  invocation.print({.document = {{"aborted", name}},
                    .table = "aborted the transaction of " + printable(name) + "\n",
                    .names = {name}});
  return Exit::kDone;
}

}  // namespace

std::vector<Command> txn_commands() {
  const std::string fields =
      R"("transactional_id","state","producer_id","epoch","timeout_ms","started"|null)";
  const std::string id_help = "the producer's transactional.id";
  return {
      {.path = "txn list",
       .summary = "list the transactional IDs, or the open transactions of a topic",
       .options = {{.name = "open",
                    .type = OptionType::kBool,
                    .help = "only IDs whose transaction has not ended"},
                   {.name = "topic",
                    .unit = "TOPIC",
                    .help = "list the transactions that hold back this topic's readers, the oldest "
                            "16 of each partition"}},
       .examples = {"strandlog txn list --open", "strandlog txn list --topic orders"},
       .json =
           "[{" + fields +
           R"(},…]; with --topic: [{"partition","first_offset","producer_id","epoch","transactional_id"|null},…])",
       .exits = asking({{Exit::kNotFound, "no such topic"}}),
       .handler = list_transactions},
      {.path = "txn describe",
       .summary = "show a transactional ID, with the partitions and groups of its open transaction",
       .positionals = {{.name = "ID", .help = id_help}},
       .examples = {"strandlog txn describe billing-1"},
       .json = "{" + fields + R"(,"partitions":[{"topic","partition"}],"groups"})",
       .exits = asking({{Exit::kNotFound, "no such transactional ID"}}),
       .handler = describe_transaction},
      {.path = "txn abort",
       .summary = "abort an open transaction now, as its timeout would",
       .options =
           {{.name = "topic",
             .unit = "TOPIC",
             .help = "with -p and --producer-id instead of ID: abort in this one partition. Use it "
                     "only for a "
                     "transaction that its coordinator no longer has, as after a forced recovery"},
            {.name = "partition",
             .flag = 'p',
             .type = OptionType::kInteger,
             .min = 0,
             .max = INT32_MAX,
             .help = "the partition"},
            {.name = "producer-id",
             .type = OptionType::kInteger,
             .min = 0,
             .help = "as txn list --topic shows it"}},
       .positionals = {{.name = "ID", .help = id_help, .required = false}},
       .examples = {"strandlog txn abort billing-1",
                    "strandlog txn abort --topic orders -p 0 --producer-id 4294967296"},
       .json = R"({"aborted"})",
       .exits =
           asking({{Exit::kNotFound, "no such transactional ID, topic or partition"},
                   {Exit::kConflict,
                    "no transaction is open, or --producer-id names one that a coordinator has"}}),
       .handler = abort_transaction},
  };
}

}  // namespace strandlog::tools
