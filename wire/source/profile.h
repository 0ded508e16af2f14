// SourceProfile: how to reach another cluster, from a file of Kafka client settings. No I/O.
#pragma once

#include <optional>
#include <vector>

#include "wire/host_address.h"

namespace strandlog::wire {

struct SourceProfile {
  /// Certificates or a key, in a file or given as PEM text. Both are empty if there are none.
  struct Material {
    std::string path = {}, text = {};
    std::string password = {};
    bool empty() const { return path.empty() && text.empty(); }
  };
  struct Tls {
    Material authorities;  ///< empty: the system's
    Material certificate, key;
    bool checks_host = true;
  };
  struct Login {
    std::string mechanism, user, password;
  };

  /// Takes the spellings of Java's client and of librdkafka, and ignores settings that a link does
  /// not need. Paths are relative to `directory`. No error repeats any of the text.
  static Result<SourceProfile> parse(std::string_view text, const std::string& directory);

  std::vector<HostPort> servers;
  std::optional<Tls> tls;
  std::optional<Login> login;
};

}  // namespace strandlog::wire
