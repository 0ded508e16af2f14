// LinkSteps: the steps that `link` and `migrate` share.
#pragma once

#include <functional>

#include "tools/cli/link/link_report.h"

namespace strandlog::tools {

OptionTable with_link_options(OptionTable options);
OptionTable with_promotion_options(OptionTable options);
OptionTable with_link_patience(OptionTable options);

/// For the link that the first positional names. The cluster keeps all progress, so a command may
/// end at any point.
class LinkSteps {
 public:
  using Link = client::LinkDescription;

  LinkSteps(const Invocation& invocation, client::Admin admin)
      : invocation_(invocation), admin_(std::move(admin)), name_(invocation.positionals.front()) {}

  /// A plan with problems stays "planned".
  Result<Link> create(bool dry_run, bool reverses = false);
  /// Until the copy is at most a few seconds behind.
  Result<void> await_copy();
  /// Until the source shows all its groups, unless the operator ignores them.
  Result<void> await_rights();
  /// With `resumes`, the leaders keep what an earlier verification has compared.
  Result<Link> verify(bool resumes = false);
  /// With `dry_run`, it only says what the promotion would wait for. After verify(), it also
  /// verifies the records that have come since.
  Result<Link> promote(bool dry_run, client::PromotionSpec spec = {});
  Result<Link> fail_over(bool dry_run, const std::vector<std::string>& topics);

  /// kCorruption with the differences.
  static Result<void> check_equal(const Link& link);

 private:
  /// Repeats `ask` until `pending` has no text for its result. Each new text is progress.
  Result<Link> repeat(const std::function<client::Result<Link>()>& ask,
                      const std::function<std::string(const Link&)>& pending);
  /// Of the topics that match, or of all.
  Result<Link> await_release(const client::PromotionSpec& spec = {});

  const Invocation& invocation_;
  client::Admin admin_;
  const std::string name_;
  uint64_t verification_ = 0;
};

}  // namespace strandlog::tools
