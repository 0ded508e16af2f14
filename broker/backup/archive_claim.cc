#include "broker/backup/archive_claim.h"

#include "base/crc32c.h"
#include "base/mutant.h"
#include "broker/backup/archive_pins.h"

namespace strandlog::broker {
namespace {

std::string random_name(Random& random) { return random.uuid<ClusterId>().text(); }

// The checksum tells a corrupt download from a foreign token.
std::string owner_content(std::string_view token) {
  return std::string(token) + " " + std::to_string(crc32c(view_of(token)));
}

store::ObjectRequest owner_request(const BackupContext& context, store::ObjectRequest::Kind kind) {
  const ArchiveRow row = ArchiveRow::of(context.catalog);
  return {kind,
          context.archive().owners() + store::sortable(row.claim),
          {Bytes::copy(owner_content(row.token))}};
}

/// A conflict may stem from an earlier attempt, so only has_own_token() tells who has won.
Async<> create_owner(BackupContext& context) {
  using Kind = store::ObjectRequest::Kind;
  auto creating = context.send(owner_request(context, Kind::kCreate));
  const auto created = co_await creating;
  if (created.ok() || created.error().code == Code::kConflict) co_return {};
  if (created.error().code != Code::kUnsupported) co_return created.error();
  AWAIT_TRY(context.send(owner_request(context, Kind::kPut)));
  co_return {};
}

Async<bool> has_own_token(BackupContext& context) {
  const store::ObjectRequest own = owner_request(context, store::ObjectRequest::Kind::kGet);
  AWAIT_ASSIGN(const store::ObjectResponse owner, context.send({own.kind, own.url}));
  const std::string_view content = owner.body.text();
  if (content != owner_content(content.substr(0, content.find(' '))))
    co_return Error{Code::kCorruption, own.url + ": the object is corrupt"};
  co_return content == own.body.front().text();
}

// One broker with a mistyped URL must not move the archive when it becomes the controller.
Async<> check_same_url(BackupContext& context) {
  const wire::BackupStepRequest request{wire::BackupStepRequest::Step::kLocate, 0,
                                        context.config.archive.url};
  const auto brokers = context.catalog.brokers();
  for (const auto& one : brokers) {
    if (context.health.is_reachable(one.first)) AWAIT_TRY(context.call(request, one.first));
  }
  co_return {};
}

/// The newest claim that is known to exist.
uint64_t proven_claim(const ArchiveRow& row) { return row.url.empty() ? row.point : row.confirmed; }

// An archive from before feature level 16 has no identity yet. One claim can be a stray write,
// but two show that only the identity object was deleted.
bool shows_archive(const ArchiveOwners& owners, const ArchiveRow& row) {
  if (row.url.empty() && row.point == 0) return true;
  if (owners.newest_claim > row.claim) return true;  // a clone has gone on
  const uint64_t proven = proven_claim(row);
  return owners.claims.contains(proven) &&
         (owners.has_identity || row.url.empty() || owners.claims.contains(proven - 1));
}

Async<> record_location(BackupContext& context, bool has_identity) {
  const store::Archive archive = context.archive();
  if (!has_identity) {
    const std::vector<Bytes> body(1, Bytes::copy(archive.id));
    AWAIT_TRY(context.send({store::ObjectRequest::Kind::kPut, archive.identity(), body}));
  }
  ArchiveRow row = context.row();
  if (row.url == archive.root && row.confirmed == row.claim) co_return {};
  row.url = archive.root;
  row.confirmed = row.claim;
  AWAIT_TRY(context.call(row.change()));
  co_return {};
}

std::string origin_of_next_archive(const Catalog& catalog) {
  if (const std::string old = ArchiveRow::of(catalog).id; !old.empty()) return "fork of " + old;
  const RestoreRow restore = RestoreRow::of(catalog);
  const auto source = store::PointName::parse(restore.point);
  return source && restore.topic.empty() ? "restore of " + source->archive.id : "new cluster";
}

}  // namespace

Async<> start_archive(BackupContext& context, bool is_forced) {
  std::string id = random_name(context.random);
  const std::string old = context.archive().id;
  if (!old.empty()) {
    // The pins have the new ID in their names, so a repeated attempt must use the same one.
    const auto& successors = other_archives(context.catalog).successors;
    if (successors.contains(old)) id = successors.at(old);
    AWAIT_TRY(context.call(plan_archive_successor(old, id)));
    auto pinning = pin_tiered_topics(context, id);
    const Result<void> pinned = co_await pinning;
    if (!is_forced) CO_TRY(pinned);
  }
  const ArchiveRow row{.id = id,
                       .claim = context.row().claim,
                       .token = random_name(context.random),
                       .point_ms = context.turn.wall_ms,
                       .origin = origin_of_next_archive(context.catalog)};
  AWAIT_TRY(context.call(row.change()));
  if (!old.empty()) context.reporter.tell(events::kArchiveForked, {kv("old", old), kv("new", id)});
  co_return {};
}

Async<> check_owner(BackupContext& context) {
  const store::ObjectRequest own = owner_request(context, store::ObjectRequest::Kind::kGet);
  auto reading = context.send({own.kind, own.url});
  const Result<store::ObjectResponse> owner = co_await reading;
  if (owner.ok() && owner->body.text() == own.body.front().text()) co_return {};
  if (!owner.ok() && owner.error().code != Code::kNotFound) co_return owner.error();
  co_return Error{
      Code::kConflict,
      own.url + " does not have the controller's claim: all brokers need the same archive"};
}

Async<> confirm_claim(BackupContext& context) {
  if (context.archive().id.empty()) AWAIT_TRY(start_archive(context));
  const store::Archive archive = context.archive();
  const ArchiveRow row = context.row();
  const bool is_enforced = context.identity.is_enforced();
  const bool has_new_url = !row.url.empty() && row.url != archive.root;
  if (has_new_url) AWAIT_TRY(check_same_url(context));
  const uint64_t first = std::max<uint64_t>(proven_claim(row), 1) - 1;
  AWAIT_ASSIGN(ArchiveOwners owners, list_owners(context, archive, first));
  if (has_new_url && !owners.has_identity && !owners.newest_claim) {
    AWAIT_TRY(start_archive(context));
    co_return Error{Code::kStale,
                    "archive.url has changed, so the cluster has started a new archive"};
  }
  if (is_enforced && !shows_archive(owners, row)) co_return archive_not_found(archive, owners);
  if (owners.newest_claim < row.claim) {
    AWAIT_TRY(create_owner(context));
    AWAIT_ASSIGN(owners, list_owners(context, archive, first));
    if (is_enforced && !shows_archive(owners, row)) co_return archive_not_found(archive, owners);
  }
  bool is_owner = owners.newest_claim <= row.claim;
  if (is_owner) {
    AWAIT_ASSIGN(is_owner, has_own_token(context));
  }
  if (is_owner || is_mutant(Mutant::kArchiveIgnoresClones)) {
    if (is_enforced) AWAIT_TRY(record_location(context, owners.has_identity));
    co_return {};
  }
  AWAIT_TRY(start_archive(context));
  co_return Error{Code::kStale,
                  "another cluster has claimed the archive, so this one has started a new one"};
}

Async<> renew_claim(BackupContext& context) {
  ArchiveRow row = ArchiveRow::of(context.catalog);
  ++row.claim;
  row.token = random_name(context.random);
  AWAIT_TRY(context.call(row.change()));
  AWAIT_TRY(confirm_claim(context));
  co_return {};
}

}  // namespace strandlog::broker
