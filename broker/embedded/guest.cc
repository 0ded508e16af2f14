#include "broker/embedded/guest.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <filesystem>
#include <mutex>

#include "base/decimal.h"
#include "broker/embedded/exit_handlers.h"

namespace strandlog::broker {

struct Guest::All {
  /// When the library is loaded, so before the application's globals are constructed.
  All() {
    // A child would also hang in the destructor of RocksDB's timer, whose thread it lacks.
    ignore_exit_handlers_of("librocksdb.so");
    ignore_exit_handlers_of("libcrypto.so");
    run_before_unload([](void*) { instance.end_guests(); });
    ::pthread_atfork([] { instance.mutex.lock(); }, [] { instance.mutex.unlock(); },
                     [] {
                       instance.close_descriptors();
                       instance.guests.clear();
                       instance.mutex.unlock();
                     });
  }

  void end_guests() {
    std::vector<std::function<void()>> handlers;
    {
      const std::lock_guard lock(mutex);
      for (const Guest* guest : guests) handlers.insert(handlers.begin(), guest->at_exit_);
    }
    for (const auto& handler : handlers) handler();
  }

  // ZeroMQ and RocksDB do not name their descriptors, so each is known by what it refers to.
  void close_descriptors() const {
    DIR* folder = guests.empty() ? nullptr : ::opendir("/proc/self/fd");
    if (folder == nullptr) return;
    std::array<char, PATH_MAX> buffer{};
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the child has one thread
    while (const dirent* entry = ::readdir(folder)) {
      const auto descriptor = parse_decimal<int>(entry->d_name);
      const ssize_t size =
          ::readlinkat(::dirfd(folder), entry->d_name, buffer.data(), buffer.size());
      if (!descriptor || size <= 0) continue;
      const std::string_view target(buffer.data(), static_cast<size_t>(size));
      const auto is_owner = [&](const Guest* guest) {
        return target.starts_with("socket:") ? guest->owns_socket(*descriptor)
                                             : guest->owns_file(target);
      };
      if (std::ranges::any_of(guests, is_owner)) ::close(*descriptor);
    }
    ::closedir(folder);
  }

  static All instance;
  std::mutex mutex;
  std::vector<const Guest*> guests;
};

Guest::All Guest::All::instance;

Guest::Guest(const std::string& directory, const std::vector<std::string>& addresses,
             std::function<void()> at_exit)
    : at_exit_(std::move(at_exit)) {
  std::error_code ignored;
  if (!directory.empty())
    directory_ = (std::filesystem::weakly_canonical(directory, ignored) / "").parent_path();
  for (const std::string& address : addresses) {
    const size_t colon = address.rfind(':');
    const auto port = parse_decimal<uint16_t>(address.substr(colon + 1));
    if (colon == std::string::npos || !port) continue;
    std::string name = address.substr(0, colon);
    const bool is_v6 = std::erase(name, '[') + std::erase(name, ']') > 0;
    std::string host(is_v6 ? sizeof(in6_addr) : sizeof(in_addr), '\0');
    (void)::inet_pton(is_v6 ? AF_INET6 : AF_INET, name.c_str(), host.data());
    const bool is_any = host.find_first_not_of('\0') == std::string::npos;  // or a name
    listeners_.push_back({is_any ? "" : host, *port});
  }
  const std::lock_guard lock(All::instance.mutex);
  All::instance.guests.push_back(this);
}

Guest::~Guest() {
  const std::lock_guard lock(All::instance.mutex);
  std::erase(All::instance.guests, this);
}

bool Guest::owns_file(std::string_view path) const {
  // The application may keep files of its own there.
  constexpr std::array kNames = {"LOCK", "journal", "state", "partitions", "tmp", "lost"};
  if (directory_.empty() || !path.starts_with(directory_)) return false;
  path.remove_prefix(directory_.size());
  return path.empty() || (path.front() == '/' &&
                          std::ranges::count(kNames, path.substr(1, path.find('/', 1) - 1)) > 0);
}

// An accepted connection has the local address of its listener.
bool Guest::owns_socket(int descriptor) const {
  union {
    sockaddr any;
    sockaddr_in v4;
    sockaddr_in6 v6;
  } local{.v6 = {}};
  socklen_t size = sizeof local;
  int type = 0;
  socklen_t type_size = sizeof type;
  if (::getsockopt(descriptor, SOL_SOCKET, SO_TYPE, &type, &type_size) != 0 ||
      type != SOCK_STREAM || ::getsockname(descriptor, &local.any, &size) != 0)
    return false;
  const bool is_v6 = local.any.sa_family == AF_INET6;
  if (!is_v6 && local.any.sa_family != AF_INET) return false;
  const std::string_view host =
      is_v6 ? std::string_view(reinterpret_cast<const char*>(&local.v6.sin6_addr), sizeof(in6_addr))
            : std::string_view(reinterpret_cast<const char*>(&local.v4.sin_addr), sizeof(in_addr));
  const uint16_t port = ntohs(is_v6 ? local.v6.sin6_port : local.v4.sin_port);
  return std::ranges::any_of(listeners_, [&](const Listener& one) {
    return one.port == port && host.ends_with(one.host);
  });
}

}  // namespace strandlog::broker
