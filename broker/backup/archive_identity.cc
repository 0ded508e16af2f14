#include "broker/backup/archive_identity.h"

#include "base/conditions/kinds.h"
#include "base/decimal.h"
#include "base/mutant.h"
#include "broker/backup/backup_context.h"
#include "store/archive/storage_check.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kTrustIdentityMs = 1000, kIdentityRetryMs = 1000, kRaiseNotFoundMs = 200;
constexpr int kQuietIdentityFailures = 4;
}  // namespace

Async<ArchiveOwners> list_owners(BackupContext& context, store::Archive archive,
                                 uint64_t first_claim) {
  ArchiveOwners owners;
  const std::string folder = archive.owners();
  const std::string after = first_claim == 0 ? "" : archive.claim(first_claim - 1);
  AWAIT_TRY(context.list(folder, after, [&](const std::vector<std::string>& urls) {
    for (const std::string& url : urls) {
      owners.has_identity |= url == archive.identity();
      const auto number = parse_decimal<uint64_t>(url.substr(folder.size()));
      if (!number || url != archive.claim(*number)) continue;
      owners.claims.insert(*number);
      owners.newest_claim = number;
    }
  }));
  co_return owners;
}

Error archive_not_found(const store::Archive& archive, const ArchiveOwners& owners) {
  const char* what = owners.has_identity || owners.newest_claim
                         ? " has an old or incomplete copy of archive "
                         : " does not have archive ";
  return {
      Code::kConflict,
      archive.root + what + archive.id +
          ": check the mount or the endpoint; if it is lost, see `strandlog backup new-archive`"};
}

bool ArchiveIdentity::is_enforced() const {
  if (is_mutant(Mutant::kArchiveTrustsAnyLocation)) return false;
  const std::string& url = context_.config.archive.url;
  return !url.empty() && !url.starts_with("discard://");
}

Result<void> ArchiveIdentity::vouch() const {
  if (!is_enforced()) return {};
  if (error_) return *error_;
  const ArchiveRow& row = context_.row();
  if (!row.url.empty() && seen_id_ == row.id && seen_claim_ == row.confirmed) return {};
  return Error{Code::kBusy, "the broker is looking for the archive"};
}

Async<> ArchiveIdentity::check_before() {
  AWAIT_TRY(
      context_.until([this] { return context_.row().url.empty() || error_ || vouch().ok(); }));
  CO_TRY(vouch());
  if (context_.turn.now >= trusted_until_) AWAIT_TRY(check_after());
  co_return {};
}

Async<> ArchiveIdentity::check_after() {
  if (!is_enforced()) co_return {};
  const store::Archive archive = context_.archive();
  const Time asked = context_.turn.now;
  const uint64_t losses = losses_;
  auto reading =
      context_.send({store::ObjectRequest::Kind::kGet, archive.claim(context_.row().confirmed)});
  const auto claim = co_await reading;
  if (!claim.ok() && claim.error().code != Code::kNotFound) co_return claim.error();
  if (!claim.ok() || losses != losses_) {
    note_failure(archive_not_found(archive, {}));
    co_return *error_;
  }
  trusted_until_ = asked.plus_ms(kTrustIdentityMs);
  co_return {};
}

Async<> ArchiveIdentity::look_for_claim() {
  const ArchiveRow row = context_.row();
  const store::Archive archive = context_.archive();
  if (archive.root != row.url)
    co_return Error{Code::kConflict, "the archive is at " + row.url + ", but the archive.url of " +
                                         name_of(context_.config.id) + " is " + archive.root};
  const Time asked = context_.turn.now;
  AWAIT_ASSIGN(const ArchiveOwners owners, list_owners(context_, archive, row.confirmed));
  const bool is_current = owners.claims.contains(row.confirmed) || owners.newest_claim > row.claim;
  if (!owners.has_identity || !is_current) co_return archive_not_found(archive, owners);
  seen_id_ = row.id;
  seen_claim_ = row.confirmed;
  trusted_until_ = asked.plus_ms(kTrustIdentityMs);
  error_.reset();
  failures_ = 0;
  co_return {};
}

void ArchiveIdentity::note_failure(const Error& error) {
  if (error.code == Code::kConflict && !(error_ && error_->code == Code::kConflict)) ++losses_;
  error_ = error;
  ++failures_;
  retry_at_ = context_.turn.now.plus_ms(kIdentityRetryMs);
}

void ArchiveIdentity::run() {
  if (!is_enforced() || context_.row().url.empty()) return;
  const Time now = context_.turn.now;
  if (looking_ && looking_->is_done()) {
    if (const Result<void> result = looking_->take(); !result.ok()) note_failure(result.error());
    looking_.reset();
  }
  if (!looking_ && now >= retry_at_ && !vouch().ok()) looking_.emplace(look_for_claim());
  if (!error_ || now < raise_at_ ||
      (error_->code != Code::kConflict && failures_ <= kQuietIdentityFailures))
    return;
  raise_at_ = now.plus_ms(kRaiseNotFoundMs);
  context_.reporter.conditions().raise(condition_kind("archive-not-found"),
                                       "does not find the archive: " + error_->text);
}

Async<wire::AnswerBody> check_storage(BackupContext& context) {
  wire::BackupAnswer answer{context.archive().root, context.archive().id};
  if (answer.url.empty())
    co_return Error{Code::kConflict, "backups are off: set archive.url on all brokers"};
  if (!context.row().url.empty()) {
    auto looking = context.identity.check_before();
    const Result<void> found = co_await looking;
    answer.checks.push_back({"find the archive", found.ok() ? "" : found.error().text});
    if (!found.ok() && found.error().code == Code::kConflict) co_return wire::AnswerBody(answer);
  }
  store::StorageCheck check(answer.url, std::to_string(context.random.next()));
  while (const store::ObjectRequest* request = check.next()) {
    auto sending = context.send(*request);
    check.take(co_await sending);
  }
  for (const auto& one : check.outcomes())
    answer.checks.push_back({one.name, one.problem, one.is_required});
  co_return wire::AnswerBody(answer);
}

}  // namespace strandlog::broker
