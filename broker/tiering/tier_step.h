// TierStep: one change of a tiered partition's log start, made by its leader.
#pragma once

#include "broker/backup/uploader.h"
#include "broker/common/tier_settings.h"

namespace strandlog::broker {

/// It expires remote records, adds uploaded objects to the remote log, and evicts local entries.
/// One trim entry commits all three, so no replica deletes what its remote log does not list.
class TierStep {
 public:
  static constexpr size_t kDownloadsAtOnce = 2;

  /// Plans the step. `indexed_to` is 0, or what earlier steps of this term have left in it.
  TierStep(BackupContext& context, Uploader& uploader, Replica& replica, Index& indexed_to,
           bool may_expire);

  bool is_due() const { return drops_remote_ || expires_ || copies_ || evicts(); }
  /// It proposes what has succeeded, and returns the first error.
  Async<> run();

 private:
  void plan_expiry();
  void plan_eviction();
  void plan_copy();
  bool is_retained(const store::RemoteNode& node) const;
  bool evicts() const;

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
  const TierSettings tier_ = TierSettings::of(settings_);
  const store::LogStart old_ = replica_.stored->start;
  const std::vector<store::LogPiece> pieces_ = context_.store.pieces(replica_.spec.uid);
  /// Every transaction that begins below it has a committed marker.
  const Replica::Stable stable_ = replica_.stable();

  bool drops_remote_ = false, expires_ = false, copies_ = false;
  int64_t expires_before_ms_ = INT64_MIN;
  uint64_t expires_to_bytes_ = 0;
  std::optional<store::LogStart> evicts_to_;
  store::LogLink uploaded_;

  store::LogStart next_ = old_;
  store::RemoteLog remote_ = old_.remote ? *old_.remote : store::RemoteLog{.start = old_.offset};
  Offset verified_from_ = remote_.end().offset;  ///< this step has downloaded all later objects
  Index described_to_ = indexed_to_, copied_to_ = indexed_to_;
  bool has_changed_ = false;
};

}  // namespace strandlog::broker
