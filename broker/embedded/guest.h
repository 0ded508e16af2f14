// Guest: what must happen to a broker when its process forks, or ends without destroying it.
#pragma once

#include <functional>
#include <string>
#include <vector>

namespace strandlog::broker {

/// It is registered from its construction to its destruction.
class Guest {
 public:
  /// The child of a fork() closes the files of the data `directory`, and the sockets of the
  /// listeners at `addresses` (HOST:PORT). If the guest outlives the application's globals,
  /// `at_exit` runs, for the newest guest first.
  Guest(const std::string& directory, const std::vector<std::string>& addresses,
        std::function<void()> at_exit);
  Guest(const Guest&) = delete;
  Guest& operator=(const Guest&) = delete;
  ~Guest();

 private:
  struct All;
  struct Listener {
    std::string host;  ///< in network order; empty: any
    uint16_t port = 0;
  };

  bool owns_file(std::string_view path) const;
  bool owns_socket(int descriptor) const;

  std::string directory_;
  std::vector<Listener> listeners_;
  std::function<void()> at_exit_;
};

}  // namespace strandlog::broker
