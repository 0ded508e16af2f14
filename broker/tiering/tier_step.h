// TierStep: one change of a tiered partition's log start, made by its leader.
#pragma once

#include "broker/backup/uploader.h"
#include "broker/tiering/tier_plan.h"

namespace strandlog::broker {

/// It expires remote records, adds uploaded objects to the remote log, and evicts local entries.
/// One trim entry commits all three, so no replica deletes what its remote log does not list.
class TierStep {
 public:
  static constexpr size_t kDownloadsAtOnce = 2;

  /// `indexed_to` is 0, or what earlier steps of this term have left in it.
  TierStep(BackupContext& context, Uploader& uploader, Replica& replica, Index& indexed_to,
           bool may_expire);

  /// Requests the upload that the plan needs. True if run() has something to do now.
  bool prepare();
  /// It proposes what has succeeded, and returns the first error.
  Async<> run();

 private:
  TierInput input(bool may_expire) const;
  /// As far as `remote_` reaches now.
  std::optional<store::LogStart> eviction() const;

  Async<> expire();
  Async<> copy();
  Async<std::vector<store::RemoteNode>> describe_uploads(std::string folder);
  Async<store::RemoteNode> describe(std::string folder, store::LogObject object, Offset begin,
                                    Offset end);
  Async<> confirm_with_voters(std::string url);
  Async<> evict();
  Result<void> propose();

  BackupContext& context_;
  Uploader& uploader_;
  Replica& replica_;
  Index& indexed_to_;
  const SettingMap settings_;
  const store::LogStart old_ = replica_.stored->start;
  const std::vector<store::LogPiece> pieces_ = context_.store.pieces(replica_.spec.uid);
  /// Every transaction that begins below it has a committed marker.
  const Replica::Stable stable_ = replica_.stable();
  const TierPlan plan_;

  bool copies_ = false;
  store::LogLink uploaded_;

  store::LogStart next_ = old_;
  store::RemoteLog remote_ = remote_log_of(old_);
  Offset verified_from_ = remote_.end().offset;  ///< this step has downloaded all later objects
  /// Listings can skip the objects up to these entries. A value passes from `described_to_` to
  /// `copied_to_` once `remote_` lists them, and on to `indexed_to_` once that is proposed.
  Index described_to_ = indexed_to_, copied_to_ = indexed_to_;
  Offset aged_to_;
  bool has_changed_ = false;
};

}  // namespace strandlog::broker
