// Settings of strandlogd: the BrokerConfig made from its options.
#pragma once

#include <string>
#include <vector>

#include "base/log.h"
#include "base/options.h"
#include "broker/common/config.h"
#include "broker/daemon/daemon_options.h"
#include "broker/daemon/security_files.h"
#include "broker/daemon/token_keys.h"
#include "store/bucket/web_source.h"
#include "wire/decoding/schema.h"

namespace strandlog::broker {

struct Settings {
  BrokerConfig broker;
  std::string data_dir;
  std::string listen_http;  ///< empty: no HTTP port
  bool is_http_optional = false;
  bool has_open_metrics = false;
  bool is_private = false;  ///< it admits only its own user, its group and root
  std::vector<std::string> http_hosts;
  bool allows_anonymous_writes = false;
  store::WebSource::Settings schema_registry;     ///< without a URL, nothing is decoded
  decoding::Compiler compile_protobuf = nullptr;  ///< null inside an application
  SecurityPaths security_paths;
  OAuthSettings oauth;
  bool accepts_copied_directory = false;
  bool owns_process = true;        ///< false inside an application
  bool is_kafka_optional = false;  ///< the broker starts without its Kafka port if that is in use
};

/// kInvalidArgument in words for what a single option's type cannot express: addresses that are
/// not HOST:PORT, a listener beyond loopback without security or security.allow.plaintext, missing
/// names.
Result<Settings> settings_from(const OptionValues& values);

/// An error with the setting and the place where it was given, such as "broker.conf:3".
Error located(const OptionValues& values, const std::string& name, const std::string& text);

/// In security_settings.cc. It needs the Kafka listeners.
Result<void> read_security_settings(const OptionValues& values, Settings& settings);

}  // namespace strandlog::broker
