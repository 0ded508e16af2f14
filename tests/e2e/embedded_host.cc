// An application with an embedded broker: embedded_host DATA_DIR [NAME=VALUE…]
// It prints the broker's address, and runs until its input ends.
#include <iostream>
#include <span>
#include <string>

#include "strandlog/broker.h"

int main(int argc, char** argv) {
  if (argc < 2) return 2;
  strandlog::BrokerOptions options{.data_dir = argv[1]};
  for (const std::string setting : std::span(argv + 2, argv + argc))
    options.settings[setting.substr(0, setting.find('='))] = setting.substr(setting.find('=') + 1);
  auto broker = strandlog::Broker::start(std::move(options));
  if (!broker.ok()) {
    std::cerr << broker.error().text << '\n';
    return 1;
  }
  std::cout << broker->servers().front() << std::endl;
  std::cin.get();
  return broker->stop().ok() ? 0 : 1;
}
