#include "broker/catalog/link_tables.h"

namespace strandlog::broker {
namespace {

constexpr size_t kClaimsPerCommand = 1000;

Result<void> expect_link(bool holds) {
  if (holds) return {};
  return Error{Code::kStale, "the link has changed meanwhile: retry"};
}

Result<void> check_link_items(size_t count) {
  if (count <= LinkTables::kMaxItems) return {};
  return Error{Code::kTooLarge, "a link can track at most 65000 names of each kind"};
}

template <class Map>
Result<void> check_added(const Map& present, const Map& more) {
  const auto is_new = [&](const auto& one) { return !present.contains(one.first); };
  return check_link_items(present.size() +
                          static_cast<size_t>(std::ranges::count_if(more, is_new)));
}

/// `row` with the end of `other`.
LinkRow with_end_of(LinkRow row, const LinkRow& other) {
  row.state = other.state;
  row.since_ms = other.since_ms;
  row.unseen_ms = other.unseen_ms;
  row.max_lag = other.max_lag;
  row.missing = other.missing;
  return row;
}

struct TransitionCheck {
  const LinkTables& tables;
  const std::string& name;
  const LinkRow* row;  ///< null: no link has the name
  const LinkProgress& progress = tables.progress_of(name);

  Result<void> expect_copying() const { return expect_link(row != nullptr && row->is_copying()); }

  Result<void> operator()(const transition::Begin& next) const {
    if (row == nullptr && tables.rows.size() >= LinkTables::kMaxLinks)
      return Error{Code::kConflict, "a cluster can have at most 20 links: delete one"};
    return expect_link(next.row.name == name && next.row.is_copying() && !next.row.id.empty() &&
                       (row == nullptr || (!row->is_copying() && row->id != next.row.id)));
  }
  // A link keeps its identity, and no flag can be turned off.
  Result<void> operator()(const transition::SetOptions& next) const {
    TRY(expect_copying());
    LinkRow allowed = *row;
    allowed.topics = next.row.topics;
    allowed.excluded = next.row.excluded;
    allowed.replication = next.row.replication;
    for (const auto flag : {&LinkRow::copies_acls, &LinkRow::copies_quotas, &LinkRow::copies_users,
                            &LinkRow::copies_certificates, &LinkRow::accepts_empty_tails})
      allowed.*flag |= next.row.*flag;
    return expect_link(allowed == next.row);
  }
  // What an operator has promoted goes back only through Return.
  Result<void> operator()(const transition::Take& next) const {
    TRY(expect_copying());
    for (const auto& [topic, promoted] : next.topics)
      TRY(expect_link(!progress.topics.contains(topic)));
    for (const auto& [group, moved] : next.groups)
      TRY(expect_link(moved.reason != MovedGroup::Reason::kLinkPromoted && !is_promoted(group)));
    TRY(check_added(progress.topics, next.topics));
    return check_added(progress.groups, next.groups);
  }
  Result<void> operator()(const transition::Return& /*next*/) const { return expect_copying(); }
  Result<void> operator()(const transition::NoteQueues& /*next*/) const { return expect_copying(); }
  Result<void> operator()(const transition::NoteFindings& /*next*/) const {
    return expect_copying();
  }
  // A failover keeps the cut that it finds, so none may follow it.
  Result<void> operator()(const transition::SetCut& next) const {
    TRY(expect_copying());
    return check_link_items(next.cut ? next.cut->partitions.size() : 0);
  }
  // The decision was made for these options.
  Result<void> operator()(const transition::End& next) const {
    TRY(expect_copying());
    TRY(expect_link(!next.row.is_copying() && with_end_of(*row, next.row) == next.row));
    for (const auto& [group, moved] : next.groups) TRY(expect_link(!is_promoted(group)));
    return check_added(progress.groups, next.groups);
  }
  Result<void> operator()(const transition::Remove& /*next*/) const {
    return expect_link(row != nullptr);
  }
  Result<void> operator()(const transition::Recover& next) const {
    return expect_link(!next.link || next.link->row.name == name);
  }
  Result<void> operator()(const transition::ChangeClaims& next) const {
    for (const ClaimsOfKind kind : kClaimKinds) {
      TRY(check_added(tables.claims_of(next.set.cluster).*kind, next.set.*kind));
    }
    return {};
  }

  bool is_promoted(const std::string& group) const {
    const auto found = progress.groups.find(group);
    return found != progress.groups.end() && found->second.reason == MovedGroup::Reason::kPromoted;
  }
};

struct Transition {
  LinkTables& tables;
  const std::string& name;
  LinkChanges& changed;

  LinkProgress& progress() const { return tables.progress.at(name); }

  void operator()(const transition::Begin& next) const {
    drop(&next.row);
    for (const auto& [other, row] : tables.rows) {
      if (!next.reverses || row.cluster != next.row.cluster || row.is_copying()) continue;
      tables.progress.at(other).groups.clear();
      changed.links.insert(other);
    }
    tables.rows[name] = next.row;
    tables.progress[name] = {};
    progress().queues = next.queues;
    if (next.has_cuts) progress().cut.emplace();
  }
  void operator()(const transition::SetOptions& next) const { tables.rows[name] = next.row; }
  void operator()(const transition::Take& next) const {
    progress().topics.insert(next.topics.begin(), next.topics.end());
    for (const auto& [group, moved] : next.groups) progress().groups[group] = moved;
  }
  void operator()(const transition::Return& next) const {
    for (const std::string& topic : next.topics) progress().topics.erase(topic);
    for (const std::string& group : next.groups) progress().groups.erase(group);
  }
  void operator()(const transition::NoteQueues& next) const {
    progress().queues = next.queues;
    progress().queue_starts = next.starts;
  }
  void operator()(const transition::NoteFindings& next) const {
    progress().findings = next.findings;
  }
  void operator()(const transition::SetCut& next) const { progress().cut = next.cut; }
  void operator()(const transition::End& next) const {
    tables.rows[name] = next.row;
    progress().ends = next.ends;
    progress().queues.clear();
    for (const auto& [group, moved] : next.groups) progress().groups[group] = moved;
  }
  void operator()(const transition::Remove& /*next*/) const { drop(nullptr); }
  void operator()(const transition::Recover& next) const {
    drop(next.link ? &next.link->row : nullptr);
    if (!next.link) return;
    tables.rows[name] = next.link->row;
    tables.progress[name] = next.link->progress;
  }
  void operator()(const transition::ChangeClaims& next) const {
    SourceClaims& claims = tables.claims[next.set.cluster];
    claims.cluster = next.set.cluster;
    for (const ClaimsOfKind kind : kClaimKinds) {
      for (const auto& [subject, claim] : next.removed.*kind) (claims.*kind).erase(subject);
      for (const auto& [subject, claim] : next.set.*kind) (claims.*kind)[subject] = claim;
    }
    if (claims.empty()) tables.claims.erase(next.set.cluster);
    changed.sources.insert(next.set.cluster);
  }

  bool has_link_from(const std::string& cluster) const {
    return std::ranges::any_of(tables.rows,
                               [&](const auto& one) { return one.second.cluster == cluster; });
  }
  void drop(const LinkRow* successor) const {
    const auto dropped = tables.rows.extract(name);
    tables.progress.erase(name);
    if (!dropped) return;
    const std::string& cluster = dropped.mapped().cluster;
    if (has_link_from(cluster) || !tables.claims.contains(cluster) ||
        (successor != nullptr && successor->cluster == cluster))
      return;
    for (const ClaimsOfKind kind : kClaimKinds) {
      for (auto& [subject, claim] : tables.claims.at(cluster).*kind) claim.is_inherited = true;
    }
    changed.sources.insert(cluster);
    if (tables.claims.size() > LinkTables::kMaxSources) forget_smallest_source();
  }
  void forget_smallest_source() const {
    const auto smallest = std::ranges::min_element(tables.claims, {}, [&](const auto& one) {
      return std::pair(has_link_from(one.first), one.second.acls.size());
    });
    changed.sources.insert(smallest->first);
    tables.claims.erase(smallest);
  }
};

}  // namespace

Result<void> LinkTables::check(const wire::ChangeLink& change) const {
  const auto found = rows.find(change.name);
  const LinkRow* row = found == rows.end() ? nullptr : &found->second;
  TRY(expect_link(change.id == (row != nullptr ? row->id : "")));
  return std::visit(TransitionCheck{*this, change.name, row}, change.transition);
}

void LinkTables::apply(const wire::ChangeLink& change, LinkChanges& changed) {
  std::visit(Transition{*this, change.name, changed}, change.transition);
  if (!change.name.empty()) changed.links.insert(change.name);
  CHECK(rows.size() == progress.size());
}

LinkChanges LinkTables::everything() const {
  LinkChanges all;
  for (const auto& [name, row] : rows) all.links.insert(name);
  for (const auto& [cluster, some] : claims) all.sources.insert(cluster);
  return all;
}

std::vector<wire::ChangeLink> LinkTables::commands() const {
  std::vector<wire::ChangeLink> all;
  all.reserve(rows.size());
  for (const auto& [name, row] : rows)
    all.push_back({name, "", transition::Recover{wire::StoredLink{row, progress.at(name)}}});
  for (const auto& [cluster, some] : claims)
    std::ranges::move(plan_claims(some, {}), std::back_inserter(all));
  return all;
}

const LinkProgress& LinkTables::progress_of(const std::string& link) const {
  static const LinkProgress kNoProgress;
  const auto found = progress.find(link);
  return found == progress.end() ? kNoProgress : found->second;
}

const SourceClaims& LinkTables::claims_of(const std::string& cluster) const {
  static const SourceClaims kNoClaims;
  const auto found = claims.find(cluster);
  return found == claims.end() ? kNoClaims : found->second;
}

// A removal comes after the claim that may replace it.
std::vector<wire::ChangeLink> plan_claims(const SourceClaims& wanted, const SourceClaims& present) {
  std::vector<wire::ChangeLink> commands;
  size_t count = 0;
  const auto with_room = [&]() -> transition::ChangeClaims& {
    if (count++ % kClaimsPerCommand == 0)
      commands.push_back({"", "", transition::ChangeClaims{{wanted.cluster}}});
    return std::get<transition::ChangeClaims>(commands.back().transition);
  };
  for (const ClaimsOfKind kind : kClaimKinds) {
    for (const auto& [subject, claim] : wanted.*kind) {
      const auto stored = (present.*kind).find(subject);
      if (stored == (present.*kind).end() || stored->second != claim)
        (with_room().set.*kind)[subject] = claim;
    }
    for (const auto& [subject, claim] : present.*kind) {
      if (!(wanted.*kind).contains(subject)) (with_room().removed.*kind)[subject] = {};
    }
  }
  return commands;
}

}  // namespace strandlog::broker
