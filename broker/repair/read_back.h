// ReadBackReader: reads the local replicas that a broker wants verified, past every cache.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "broker/view/shard_context.h"

namespace strandlog::broker {

/// It has one read in flight, and follows each log for as long as it is wanted. The store reports
/// the corrupt entries, and Mending repairs them. Repaired entries are read again.
class ReadBackReader {
 public:
  explicit ReadBackReader(const ShardContext& context)
      : context_(context), ticket_(context.replicas.new_ticket()) {}

  void tick();
  void on_read(const store::ReadDone& event);

 private:
  struct Log {
    Index next{1};
    Index goal;  ///< of the running pass
    bool is_whole = false;
    std::vector<store::DamagedEntries> skipped;
    Time resumes_at;
  };

  /// False if the log has nothing to read now.
  bool read(const Replica& replica, Log& log);
  void read_next();
  void return_to_repaired(Uid uid, Log& log) const;

  const ShardContext context_;
  const uint64_t ticket_;
  std::map<Uid, Log> logs_;
  std::optional<Uid> reading_;
};

}  // namespace strandlog::broker
