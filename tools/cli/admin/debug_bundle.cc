// debug bundle: what a bug report needs, in one file.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "base/option_types.h"
#include "base/version.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/profile.h"
#include "tools/cli/frame/time_text.h"

namespace strandlog::tools {
namespace {

void hide_url_credentials(Json& value) {
  if (value.is_structured()) {
    for (Json& child : value) hide_url_credentials(child);
  }
  if (!value.is_string()) return;
  value = without_url_credentials(value.get<std::string>());
}

/// Collects the JSON of other commands. None of them reads a record, a job, a user or a key.
class Bundle {
 public:
  explicit Bundle(const Invocation& invocation) : invocation_(invocation) {}

  Json collect() && {
    document_ = {{"created", rfc3339(wall_now_ms())},
                 {"command_version", kVersion},
                 {"servers", invocation_.servers},
                 {"unreachable", Json::array()},
                 {"errors", Json::object()}};
    if (add("brokers", {"broker", "list"})) {
      add_cluster();
    } else {
      for (const std::string& server : invocation_.servers) add_status(server);
    }
    add("events", {"events"});
    hide_url_credentials(document_);
    return std::move(document_);
  }

 private:
  void add_cluster() {
    for (const Json& broker : Json(document_["brokers"]))
      add_status(broker["address"].get<std::string>());
    const std::vector<std::pair<const char*, std::vector<std::string>>> parts = {
        {"health", {"health"}},           {"defaults", {"cluster", "config", "list"}},
        {"topics", {"topic", "export"}},  {"partitions", {"partition", "list"}},
        {"groups", {"group", "list"}},    {"queues", {"queue", "list"}},
        {"moves", {"restore", "status"}}, {"backups", {"backup", "status"}},
        {"links", {"link", "status"}}};
    for (const auto& [name, words] : parts) add(name, words);
  }

  void add_status(const std::string& address) {
    const auto status = run({"status", address});
    if (status.ok()) return document_["status"].push_back(*status);
    if (exit_of(status.error().code) == Exit::kUnreachable)
      document_["unreachable"].push_back(address);
    document_["errors"]["status of " + address] = status.error().text;
  }

  bool add(const std::string& name, const std::vector<std::string>& words) {
    auto part = run(words);
    if (part.ok()) document_[name] = std::move(*part);
    if (!part.ok()) document_["errors"][name] = part.error().text;
    return part.ok();
  }

  Result<Json> run(const std::vector<std::string>& words) const {
    CommandLine line = invocation_.line;
    line.arguments = words;
    line.arguments.insert(line.arguments.end(), {"--quiet", "--output=json"});
    for (const Option& option : global_options()) {
      if (!is_connection_option(option.name) ||
          invocation_.values.origin(option.name) != Origin::kFlag)
        continue;
      for (const std::string& text : invocation_.values.list(option.name))
        line.arguments.push_back("--" + option.name + "=" + text);
    }
    ASSIGN(Invocation part, parse_invocation(line));
    Json document;
    part.out = invocation_.out;
    part.captured = &document;
    TRY(part.command->handler(part));
    return document;
  }

  const Invocation& invocation_;
  Json document_;
};

Result<Exit> write_bundle(Invocation& invocation) {
  std::string stamp = rfc3339(wall_now_ms()).substr(0, 19);
  std::erase(stamp, ':');
  const std::string path =
      invocation.positionals.empty() ? "strandlog-" + stamp + ".json" : invocation.positionals[0];
  TRY(invocation.broker_addresses());
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (const int error = errno; file < 0)
    return Error{error == EEXIST ? Code::kConflict : Code::kIo,
                 "cannot create " + path + ": " + std::generic_category().message(error)};
  Json bundle = Bundle(invocation).collect();
  Out out(file);
  out.write(bundle.dump(1, ' ', true, Json::error_handler_t::replace) + "\n");
  out.flush();
  ::close(file);
  if (!out.state().ok()) return out.state().error();
  for (const auto& [part, error] : bundle["errors"].items()) {
    const std::string text = error.get<std::string>();
    print_warning(part + " is missing: " + text.substr(0, text.find('\n')));
  }
  invocation.print(
      {{{"file", path}, {"unreachable", bundle["unreachable"]}, {"errors", bundle["errors"]}},
       "wrote " + path + "\n",
       {path}});
  invocation.out->flush();
  invocation.note(
      "it has names and addresses, but no records or credentials\nadd each broker's log from its "
      "machine: journalctl -u strandlog, kubectl logs POD, or strandlog dev logs");
  return bundle["errors"].empty() ? Exit::kDone : Exit::kPartial;
}

}  // namespace

std::vector<Command> debug_commands() {
  return {{.path = "debug bundle",
           .summary = "write versions, health, events, counters, topics and groups into one JSON "
                      "file for a bug report, without records or credentials",
           .positionals = {{.name = "FILE",
                            .help = "a new file (default: strandlog-TIME.json)",
                            .required = false}},
           .examples = {"strandlog debug bundle"},
           .json = R"({"file","unreachable":[ADDRESS,…],"errors":{PART:TEXT}})",
           .exits = {{Exit::kConflict, "the file exists"},
                     {Exit::kPartial, "the file is written, but some parts are missing"}},
           .handler = write_bundle}};
}

}  // namespace strandlog::tools
