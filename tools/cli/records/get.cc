// get: the latest record of one key.
#include "strandlog/keys.h"
#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/records/record_view.h"

namespace strandlog::tools {
namespace {

Result<Exit> get_key(Invocation& invocation) {
  const OptionValues& values = invocation.values;
  const std::string& key = invocation.positionals[1];
  const std::string pattern = values.has("format") ? unescaped(values.text("format")) : "";
  TRY(check_pattern(pattern));
  ASSIGN(auto client, invocation.connect());
  const OnInterrupt on_interrupt([&client] { client.interrupt(); });
  auto admin = client.admin();
  ASSIGN(const auto topic, find_topic(invocation, admin, invocation.positionals[0]));
  ASSIGN(auto reader, lift(client.key_reader(values.duration("wait-timeout"))));
  const auto found = reader.get(topic.name, key);
  // A script must not take lost records for an absent key.
  if (!found.ok() && found.error().code == client::Code::kLost)
    return Error{Code::kCorruption, found.error().text};
  ASSIGN(const auto record, lift(found));
  if (!record)
    return Error{Code::kNotFound, "topic \"" + topic.name + "\" has no record with the key \"" +
                                      printable(key) + "\""};
  if (values.has("format")) {
    invocation.out->write(formatted(pattern, *record, {}));
    return Exit::kDone;
  }
  if (invocation.format == OutputFormat::kJson) invocation.format = OutputFormat::kJsonl;
  write_record(invocation, *record, true);
  return Exit::kDone;
}

}  // namespace

std::vector<Command> get_commands() {
  return {
      {.path = "get",
       .summary = "print the latest value of a key, from a topic with key.index=true",
       .options = {{.name = "format",
                    .flag = 'f',
                    .unit = "PATTERN",
                    .help = "print this instead of the value, as for cat; %o is the offset"},
                   {.name = "wait-timeout",
                    .type = OptionType::kDuration,
                    .unit = "s",
                    .fallback = "30s",
                    .min = 1,
                    .max = 86400000,
                    .help = "fail if the index is incomplete, or the key is in an open "
                            "transaction, for this long"}},
       .positionals = {{.name = "TOPIC", .help = "the topic to read"},
                       {.name = "KEY", .help = "the key's exact bytes"}},
       .examples = {"strandlog get orders order-42", "strandlog get orders order-42 -f '%o\\n'"},
       .json = R"({"topic","partition","offset","timestamp","append_time"|null,"key","value",)"
               R"("headers":[{"key","value"}]})",
       .exits = asking({{Exit::kNotFound, "no such topic, or the key has no record or a tombstone"},
                        {Exit::kCorruption, "lost or corrupt records may have had the key"}}),
       .handler = get_key}};
}

}  // namespace strandlog::tools
