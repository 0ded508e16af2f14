// connection: the clients of the brokers.
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

void add_connection(Report& report, Table& table, int32_t broker,
                    const client::BrokerConnection& one) {
  const auto or_dash = [](const std::string& text) { return text.empty() ? "-" : text; };
  report.document.push_back({{"broker", broker},
                             {"protocol", one.protocol},
                             {"user", one.user},
                             {"client", one.client_id},
                             {"host", one.host},
                             {"age_ms", one.age.count()},
                             {"idle_ms", one.idle.count()},
                             {"requests", one.requests}});
  report.names.push_back(one.client_id);
  table.add({std::to_string(broker), one.protocol, or_dash(one.user), or_dash(one.host),
             age_text(one.age.count()), age_text(one.idle.count()), std::to_string(one.requests),
             or_dash(one.client_id)});
}

Result<Exit> list_connections(Invocation& invocation) {
  const OptionValues& values = invocation.values;
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  auto cluster = lift(admin.describe_cluster());
  if (!cluster.ok()) return explained(invocation, cluster.error());
  std::erase_if(cluster->brokers, [&](const client::BrokerDescription& one) {
    return values.has("broker") ? one.broker != values.integer("broker") : one.is_retired;
  });
  if (cluster->brokers.empty())
    return explained(invocation, {Code::kNotFound, "the cluster has no such broker"},
                     "broker list");
  Report report{.document = Json::array()};
  Table table({"BROKER", "PROTOCOL", "USER", "HOST", "AGE", "IDLE", "REQUESTS", "CLIENT"});
  Exit exit = Exit::kDone;
  for (const client::BrokerDescription& broker : cluster->brokers) {
    const auto connections = broker.alive ? lift(admin.broker_connections(broker.address))
                                          : Error{Code::kUnreachable, "it is unreachable"};
    if (!connections.ok()) {
      if (connections.error().code == Code::kDenied) return connections.error();
      print_error(connections.error(), "broker " + std::to_string(broker.broker) + ": ");
      exit = Exit::kPartial;
      continue;
    }
    for (const client::BrokerConnection& one : *connections) {
      if (!values.has("user") || one.user == values.text("user"))
        add_connection(report, table, broker.broker, one);
    }
  }
  report.table = table.text();
  invocation.print(report);
  return exit;
}

}  // namespace

std::vector<Command> connection_commands() {
  return {
      {.path = "connection list",
       .summary = "list the native and Kafka clients of all brokers",
       .options = {{.name = "broker",
                    .type = OptionType::kInteger,
                    .unit = "BROKER",
                    .min = 1,
                    .help = "only those of this broker"},
                   {.name = "user", .unit = "NAME", .help = "only those of this user"}},
       .examples = {"strandlog connection list", "strandlog connection list --user alice"},
       .json =
           R"([{"broker","protocol":"native|kafka","user","client","host","age_ms","idle_ms","requests"},…])",
       .exits = asking(
           {{Exit::kNotFound, "no such broker"}, {Exit::kPartial, "some brokers did not respond"}}),
       .handler = list_connections}};
}

}  // namespace strandlog::tools
