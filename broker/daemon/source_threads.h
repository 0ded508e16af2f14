// SourceThreads: the SourceNetwork of a real broker.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>

#include "broker/daemon/completions.h"
#include "broker/link/source_network.h"

namespace strandlog::broker {

/// Each of at most 256 routes has a thread, which ends after an idle minute. It reads the source's
/// file once a second while it is used, and connects again if that has changed.
class SourceThreads final : public SourceNetwork {
 public:
  /// `directory` is link.sources.dir. The threads call `wake` after each response.
  /// Without `may_log_in`, it refuses a source that wants a login or a client certificate.
  SourceThreads(std::string directory, bool may_log_in, std::function<void()> wake);
  ~SourceThreads() override;

  void send(const Route& route, std::vector<Bytes> request, Done done) override;
  void poll() override { completions_.poll(); }

 private:
  class Channel;

  Result<void> enqueue(const Route& route, uint64_t id, std::vector<Bytes> request);
  void complete(uint64_t id, Result<Response> response);

  const std::string directory_;
  const bool may_log_in_;
  const std::function<void()> wake_;
  std::atomic<bool> is_stopping_ = false;
  std::atomic<uint64_t> last_connection_ = 0;
  Completions<Result<Response>> completions_;
  std::mutex mutex_;  ///< for the queues of the channels
  std::map<Route, std::unique_ptr<Channel>> channels_;
};

}  // namespace strandlog::broker
