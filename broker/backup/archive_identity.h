// ArchiveIdentity: whether this broker's archive.url leads to the cluster's archive.
#pragma once

#include <set>

#include "base/env.h"
#include "broker/common/async.h"
#include "store/archive/layout.h"
#include "wire/messages.h"

namespace strandlog::broker {

struct BackupContext;

/// What a listing of an archive's owner objects shows.
struct ArchiveOwners {
  bool has_identity = false;
  std::set<uint64_t> claims;
  std::optional<uint64_t> newest_claim;
};
Async<ArchiveOwners> list_owners(BackupContext& context, store::Archive archive,
                                 uint64_t first_claim);
Error archive_not_found(const store::Archive& archive, const ArchiveOwners& owners);

/// An empty or foreign location lacks the identity object. A stale copy lacks the newest claim.
class ArchiveIdentity {
 public:
  explicit ArchiveIdentity(BackupContext& context) : context_(context) {}

  bool is_enforced() const;
  /// Succeeds if this broker has seen the newest claim. kBusy while it is looking.
  Result<void> vouch() const;
  /// Before a write, or before an object's absence is believed. A look of the last second is
  /// enough.
  Async<> check_before();
  /// After a write, which counts only then: a share may have been unmounted since the last look.
  Async<> check_after();
  /// How often the archive has vanished. What it had before may not have come back with it.
  uint64_t losses() const { return losses_; }

  /// Looks for each new claim, and raises `archive-not-found`. Call it around the scheduler.
  void run();

 private:
  Async<> look_for_claim();
  void note_failure(const Error& error);

  BackupContext& context_;
  std::string seen_id_;
  uint64_t seen_claim_ = 0, losses_ = 0;
  Time trusted_until_, retry_at_, raise_at_;
  std::optional<Error> error_;
  int failures_ = 0;
  std::optional<Async<>> looking_;
};

/// Serves BackupRequest::Action::kCheck.
Async<wire::AnswerBody> check_storage(BackupContext& context);

}  // namespace strandlog::broker
