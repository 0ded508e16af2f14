// The checks of the daemon's settings; see settings.h.
#include "broker/daemon/settings.h"

#include <net/if.h>

#include <algorithm>
#include <filesystem>

#include "base/option_types.h"
#include "base/printable.h"
#include "base/usable_cores.h"
#include "broker/common/address.h"
#include "broker/common/broker_settings.h"
#include "broker/common/memory_budget.h"
#include "broker/common/topic_settings.h"
#include "broker/daemon/kafka_listeners.h"
#include "broker/daemon/runtime_settings.h"
#include "store/archive/object_store.h"
#include "store/bucket/s3_settings.h"
#include "wire/common_messages.h"
#include "wire/host_address.h"

namespace strandlog::broker {
namespace {

bool is_loopback(const std::string& ip) { return ip.starts_with("127.") || ip == "[::1]"; }

bool is_wildcard(const std::string& host) {
  return host == "0.0.0.0" || host == "[::]" || host == "*";
}

/// Returns what a start would bind.
Result<std::vector<wire::HostPort>> check_listener(const OptionValues& values,
                                                   const std::string& name,
                                                   const std::string& address,
                                                   bool can_encrypt = true) {
  const auto ips = wire::local_addresses_of(wire::parse_host_port(address)->host);
  const bool is_private = ips.ok() && std::all_of(ips->begin(), ips->end(), is_loopback);
  const bool names_an_ip = wire::is_ip_address(wire::parse_host_port(address)->host);
  const bool is_secure =
      can_encrypt && values.has("security.dir") && values.text("security.mode") == "required";
  if (!is_private && (ips.ok() || names_an_ip) && !is_secure &&
      !values.flag("security.allow.plaintext")) {
    return located(values, name,
                   address +
                       " is not a loopback address, and traffic is not encrypted; to allow "
                       "this, set security.allow.plaintext=true; to encrypt it, see `strandlog "
                       "help security init`");
  }
  if (!ips.ok())
    return located(values, name, "cannot listen on " + address + ": " + ips.error().text);
  std::vector<wire::HostPort> bound;
  for (const std::string& ip : *ips) bound.push_back({ip, wire::parse_host_port(address)->port});
  return bound;
}

Result<void> check_addresses(const OptionValues& values, const KafkaConfig& kafka) {
  for (const char* name :
       {"listen", "listen.peer", "advertise", "advertise.peer", "listen.http", "seeds"}) {
    for (const std::string& address : values.list(name)) {
      if (auto valid = check_address(address); !valid.ok()) {
        return located(values, name, valid.error().text);
      }
    }
  }
  std::vector<std::pair<std::string, wire::HostPort>> taken;
  std::vector<std::pair<std::string, std::string>> wanted = {
      {"listen", values.text("listen")}, {"listen.peer", values.text("listen.peer")}};
  for (const KafkaEndpoint& listener : kafka.listeners) {
    if (!values.has("listen.kafka")) continue;
    if (!listener.offers_tls()) TRY(check_listener(values, "listen.kafka", listener.listen, false));
    wanted.emplace_back("listen.kafka", listener.listen);
  }
  if (values.has("listen.http")) wanted.emplace_back("listen.http", values.text("listen.http"));
  for (const auto& [name, address] : wanted) {
    ASSIGN(const auto bound, check_listener(values, name, address));
    for (const wire::HostPort& a : bound) {
      for (const auto& [other, b] : taken) {
        if (a.port != b.port || !(a.host == b.host || is_wildcard(a.host) || is_wildcard(b.host)))
          continue;
        return located(
            values, name,
            (name == other ? "each listener needs its own port" : "must differ from " + other) +
                ": the address would be in use");
      }
    }
    for (const wire::HostPort& a : bound) taken.emplace_back(name, a);
  }
  return {};
}

Result<store::WebSource::Settings> read_registry_settings(const OptionValues& values) {
  const auto text = [&](const char* name) { return values.has(name) ? values.text(name) : ""; };
  store::WebSource::Settings registry{
      text("schema.registry.url"), text("schema.registry.ca.location"),
      text("schema.registry.token.location"), text("schema.registry.user.info.location")};
  if (registry.url.empty()) return registry;
  if (const auto valid = registry.check(); !valid.ok())
    return located(values, "schema.registry.url", valid.error().text);
  return registry;
}

Result<void> read_http_settings(const OptionValues& values, Settings& settings) {
  ASSIGN(settings.schema_registry, read_registry_settings(values));
  settings.is_http_optional = values.flag("dev") && !values.has("listen.http");
  settings.allows_anonymous_writes = values.flag("http.anonymous.writes");
  std::vector<std::string> names = values.list("http.allowed.hosts");
  names.insert(names.end(), {settings.broker.advertise, settings.broker.advertise_peer});
  if (values.has("listen.http") && !values.text("listen.http").starts_with('*'))
    names.push_back(values.text("listen.http"));
  for (const KafkaEndpoint& listener : settings.broker.kafka.listeners)
    names.push_back(listener.advertise);
  for (const std::string& name : names) {
    if (name.find('/') != std::string::npos)
      return located(values, "http.allowed.hosts", "expected host names, not URLs");
    settings.http_hosts.push_back(lowercase(name.substr(0, name.rfind(':'))));
  }
  if (settings.is_http_optional) settings.listen_http = "127.0.0.1:7402";
  if (!values.has("listen.http")) return {};
  settings.listen_http = values.text("listen.http");
  TRY(check_listener(values, "listen.http", settings.listen_http));
  return {};
}

Result<std::string> read_rack(const OptionValues& values) {
  const std::string rack = values.has("broker.rack") ? values.text("broker.rack") : "";
  if (rack.size() <= wire::kMaxRackBytes && printable(rack) == rack) return rack;
  return located(values, "broker.rack", "must have at most 255 bytes, and no control characters");
}

/// A shell expands "~" in arguments, but nothing does in a file.
Result<void> check_data_dir(const OptionValues& values) {
  if (!values.has("data.dir")) return {};
  const std::string& path = values.text("data.dir");
  if (path.empty()) return located(values, "data.dir", "the path is empty");
  std::error_code ignored;
  const std::string& unparsed = values.find("data.dir")->unparsed;
  if (!unparsed.empty() && unparsed != path && std::filesystem::exists(unparsed, ignored)) {
    return located(values, "data.dir",
                   "the path is \"" + path + "\", but version 0.1.0 used the directory \"" +
                       unparsed +
                       "\", which exists; rename that directory, or write it in double quotes");
  }
  const bool is_unexpanded = path.starts_with('~') || path.find('$') != std::string::npos;
  if (is_unexpanded && !std::filesystem::exists(path, ignored)) {
    return located(values, "data.dir",
                   "\"~\" and variables are not expanded in \"" + path + "\"; write the full path");
  }
  return {};
}

// It may listen there; others take an interface's name for a host's.
bool is_anywhere(const std::string& address) {
  const std::string host = address.substr(0, address.rfind(':'));
  return is_wildcard(host) || if_nametoindex(host.c_str()) != 0;
}

}  // namespace

Error located(const OptionValues& values, const std::string& name, const std::string& text) {
  const OptionValue* value = values.find(name);
  const bool is_given = value != nullptr && value->origin != Origin::kDefault;
  const bool is_flag = is_given && value->origin == Origin::kFlag;
  return {Code::kInvalidArgument,
          (is_given && !is_flag ? value->where + ": " : "") + name + ": " + text};
}

static Result<void> read_archive_settings(const OptionValues& values, ArchiveConfig& archive) {
  if (!values.has("archive.url") || values.text("archive.url").empty()) return {};
  const auto url = store::normalize_archive_url(values.text("archive.url"));
  if (!url.ok()) return Error{Code::kInvalidArgument, "archive.url: " + url.error().text};
  archive.url = *url;
  if (url->starts_with("s3://")) TRY(store::S3Settings::from(values));
  return {};
}

Result<Settings> settings_from(const OptionValues& values) {
  Settings settings;
  BrokerConfig& broker = settings.broker;
  bool dev = values.flag("dev");
  if (!dev && !values.has("broker.id")) {
    return Error{Code::kInvalidArgument,
                 "broker.id is required: pass --broker.id N, or set it in the configuration file"};
  }
  if (!dev && !values.has("data.dir")) {
    return Error{Code::kInvalidArgument,
                 "data.dir is required: pass --data.dir DIR, or set it in the configuration file"};
  }
  broker.id =
      BrokerId{values.has("broker.id") ? static_cast<uint64_t>(values.integer("broker.id")) : 1};
  settings.data_dir = values.has("data.dir") ? values.text("data.dir") : "strandlog-dev";
  broker.found_alone = dev;
  broker.listen = values.text("listen");
  broker.listen_peer = values.text("listen.peer");
  broker.advertise = values.has("advertise") ? values.text("advertise") : broker.listen;
  broker.advertise_peer =
      values.has("advertise.peer") ? values.text("advertise.peer") : broker.listen_peer;
  broker.seeds = values.list("seeds");
  // With fewer cores, the event loop and the network and disk threads already use them all.
  if (const unsigned cores = usable_cores(); cores >= 4)
    broker.worker_threads = std::min(cores / 2, 8U);
  if (values.has("worker.threads"))
    broker.worker_threads = static_cast<uint32_t>(values.integer("worker.threads"));
  broker.network_threads = values.has("network.threads")
                               ? static_cast<uint32_t>(values.integer("network.threads"))
                               : std::min(usable_cores() / 4, 8U);
  TRY(check_data_dir(values));
  settings.is_kafka_optional = dev && !values.has("listen.kafka");
  ASSIGN(broker.kafka.listeners, read_kafka_listeners(values));
  TRY(check_addresses(values, broker.kafka));
  TRY(read_http_settings(values, settings));
  TRY(read_security_settings(values, settings));
  TRY(read_archive_settings(values, broker.archive));
  ASSIGN(broker.rack, read_rack(values));
  broker.data_dir = settings.data_dir;
  std::vector<std::pair<const char*, std::string>> advertised = {
      {"advertise", broker.advertise}, {"advertise.peer", broker.advertise_peer}};
  for (const KafkaEndpoint& listener : broker.kafka.listeners)
    advertised.emplace_back("advertise.kafka", listener.advertise);
  for (const auto& [name, address] : advertised) {
    if (!is_anywhere(address)) continue;
    return Error{Code::kInvalidArgument, "clients and brokers cannot connect to " + address +
                                             ": set " + name + " to an address of this machine"};
  }
  settings.accepts_copied_directory = values.flag("accept-copied-directory");
  if (values.origin("accept-copied-directory") == Origin::kFile) {
    return located(values, "accept-copied-directory",
                   "give it as a flag for one start; in a file it would accept every later copy");
  }
  apply_startup_settings(values, broker);
  if (broker.max_feature_level < kFloorFeatureLevel) {
    return located(values, "feature.level.max",
                   "this version cannot run at level " + std::to_string(broker.max_feature_level) +
                       ": " + kUpgradeRoutes);
  }
  broker.store.wide_cache_bytes = 256 * kMiB;
  apply_memory_budget(values.bytes("memory.budget"), broker);
  if (const auto limit = usable_memory();
      limit && (values.origin("memory.budget") == Origin::kDefault ||
                values.bytes("memory.budget") > *limit))
    apply_container_limit(*limit, broker);
  if (values.origin("tail.cache.bytes") != Origin::kDefault) {
    broker.store.tail_cache_bytes = values.bytes("tail.cache.bytes");
    broker.store.wide_cache_bytes = 0;
  }
  broker.store.journal_prewrite_bytes = kMiB / 2;
  broker.store.round_bytes =
      std::clamp<uint64_t>(broker.store.journal_file_bytes / 4, kMiB, 4 * kMiB);
  const uint64_t reserve = broker.store.reserve_bytes;
  // Followers whose disks are full take what waits for a majority from half of their reserve. Were
  // it longer, the trim that is to free space could not be committed behind it.
  if (reserve > 0) {
    broker.uncommitted_bytes_group =
        std::min(broker.uncommitted_bytes_group, std::max(reserve / 4, uint64_t{1} << 20));
  }
  const auto least = static_cast<int64_t>(4 * broker.store.journal_file_bytes + kLargestRequest);
  if (broker.store.journal_max_bytes < static_cast<uint64_t>(least)) {
    return Error{Code::kInvalidArgument,
                 "journal.max.bytes is " + values.text("journal.max.bytes") + ", at least " +
                     option_text(OptionType::kBytes, least) + " is needed: four times " +
                     "journal.file.bytes (" + values.text("journal.file.bytes") + ") plus 16MiB"};
  }
  apply_runtime_settings(values, broker);
  return settings;
}

}  // namespace strandlog::broker
