#include "broker/daemon/daemon_options.h"

#include "broker/common/broker_settings.h"

namespace strandlog::broker {

OptionTable daemon_options() {
  OptionTable table;
  for (const BrokerSetting& setting : broker_settings()) table.push_back(setting.option);
  table = with_environment(std::move(table));
  table.push_back({.name = "config",
                   .flag = 'c',
                   .type = OptionType::kString,
                   .unit = "FILE",
                   .help = "read settings from this INI file",
                   .env = "STRANDLOG_CONFIG"});
  table.push_back({.name = "dev",
                   .type = OptionType::kBool,
                   .fallback = "false",
                   .help = "run a single-broker cluster that initializes itself; data.dir defaults "
                           "to ./strandlog-dev"});
  table.push_back({.name = "accept-copied-directory",
                   .type = OptionType::kBool,
                   .fallback = "false",
                   .help =
                       "let the replicas of a copied or restored data directory vote without "
                       "waiting for all other voters; if the copy is stale, acknowledged records "
                       "can be lost"});
  table.push_back({.name = "check-config",
                   .type = OptionType::kBool,
                   .fallback = "false",
                   .help = "check the settings and exit with 0 if they are valid, 2 if not"});
  table.push_back({.name = "print-config",
                   .type = OptionType::kChoice,
                   .choices = {"default", "effective"},
                   .help = "print the settings and exit"});
  table.push_back({.name = "output",
                   .flag = 'o',
                   .type = OptionType::kChoice,
                   .fallback = "ini",
                   .choices = {"ini", "json", "md"},
                   .help = "the output format of --print-config"});
  table.push_back({.name = "version",
                   .type = OptionType::kBool,
                   .fallback = "false",
                   .help = "print the version and exit"});
  table.push_back({.name = "help",
                   .flag = 'h',
                   .type = OptionType::kBool,
                   .fallback = "false",
                   .help = "print this help and exit"});
  return table;
}

}  // namespace strandlog::broker
