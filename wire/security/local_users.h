// LocalUsers: who is at the other end of a connection on this machine, and whether it is let in.
#pragma once

#include <sys/types.h>

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/result.h"
#include "base/system_env.h"

namespace strandlog::wire {

/// It admits root, this process's user, and the members of this process's group. Any thread.
class LocalUsers {
 public:
  /// kUnsupported if the system does not tell who owns a socket.
  static Result<std::unique_ptr<LocalUsers>> open();
  ~LocalUsers();
  LocalUsers(const LocalUsers&) = delete;
  LocalUsers& operator=(const LocalUsers&) = delete;

  /// For an accepted TCP connection: the reason and the remedy. Empty if it is admitted.
  std::string denial_of(int socket);

 private:
  struct Verdict {
    std::string denial;
    Time expires;
  };

  explicit LocalUsers(int netlink) : netlink_(netlink) {}
  /// Nothing if no process of this network namespace has the other end open.
  std::optional<uid_t> peer_of(int socket);
  bool knows_own_connections();

  const int netlink_;
  SystemClock clock_;
  std::mutex mutex_;
  uint32_t last_request_ = 0;
  std::map<uid_t, Verdict> verdicts_;  ///< the user database can be slow
};

/// Also true for a descriptor that is not a connected socket any more.
bool has_peer_closed(int socket);

}  // namespace strandlog::wire
