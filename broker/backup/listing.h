// Listing: a cursor over the objects below a folder.
#pragma once

#include "broker/backup/backup_context.h"

namespace strandlog::broker {

/// A skip within the current page costs nothing, and a longer one costs a single request. So a pass
/// takes at most one request per page of the folder, and at most about one per skip.
class Listing {
 public:
  Listing(BackupContext& context, std::string folder)
      : context_(context), request_{store::ObjectRequest::Kind::kList, std::move(folder)} {}

  /// The first URL above `after`. Empty at the end.
  Async<std::string> next(std::string after);
  /// Those in a subfolder from this index on, or from this claim on.
  Async<std::vector<std::string>> below(std::string folder, uint64_t first);
  /// Since the last call.
  int64_t take_requests() { return std::exchange(requests_, 0); }

 private:
  BackupContext& context_;
  store::ObjectRequest request_;
  std::optional<store::ObjectResponse> page_;
  int64_t requests_ = 0;
};

/// Deletes objects a few at a time. kBusy if a restore has begun, which may need them.
Async<> delete_objects(BackupContext& context, std::vector<std::string> urls);

}  // namespace strandlog::broker
