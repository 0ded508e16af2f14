// ClaimPlan: which ACLs, users or quotas a link may change, and how its claims change with them.
// Pure.
#pragma once

#include "broker/catalog/link_rows.h"

namespace strandlog::broker {

/// A link changes a subject only while that is what a link from the same cluster has left there. So
/// a local change or revocation stays, until somebody restores the link's version.
class ClaimPlan {
 public:
  enum class Verdict {
    kEqual,
    kChange,  ///< the caller must make it equal to the source's
    kLocal,   ///< it differs, and belongs to this cluster
  };

  ClaimPlan(const Catalog& catalog, const std::string& cluster, ClaimsOfKind kind);

  std::optional<Claim> find(const std::string& name) const;
  /// Whether the subject, which has this digest here, is a link's.
  bool is_claimed(const std::string& name, uint64_t here) const;
  /// Whether a link from any cluster has seen the subject here, where it is now absent.
  bool was_deleted_here(const std::string& name) const;
  /// Call one of these three for each subject that either side has. 0 is the digest of none.
  Verdict decide(const std::string& name, uint64_t at_source, uint64_t here);
  void skip(const std::string& name);
  /// Claims a subject that has this digest here, whoever has created it.
  void adopt(const std::string& name, uint64_t digest);

  /// They must precede the changes.
  std::vector<wire::ChangeLink> announcements() const { return plan(announced_, stored_); }
  /// They must follow the changes.
  std::vector<wire::ChangeLink> confirmations() const;

 private:
  /// Notes that the round has met the subject, and returns the key of its claim from now on.
  std::string meet(const std::string& name);
  std::vector<wire::ChangeLink> plan(const Claims& wanted, const Claims& present) const;

  const Catalog& catalog_;
  const std::string& cluster_;
  const ClaimsOfKind kind_;
  const Claims& stored_ = catalog_.links().claims_of(cluster_).*kind_;
  Claims announced_ = stored_, confirmed_ = stored_;
  std::set<std::string> met_;
};

}  // namespace strandlog::broker
