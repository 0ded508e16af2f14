#include "broker/catalog/old_link_rows.h"

#include <algorithm>

#include "broker/catalog/row_text.h"
#include "wire/queue/messages.h"

namespace strandlog::broker {
namespace {

// A link's row has its name, and each part of its progress is the row NAME/PART. Inherited claims
// are parts of a name that no link can have: this character and the source's cluster ID.
constexpr char kInheritedMark = '~';
constexpr char kHashedMark = '\t';  // no subject's name has it
constexpr std::pair<const char*, ClaimsOfKind> kClaimParts[] = {{"acls", &SourceClaims::acls},
                                                                {"users", &SourceClaims::users},
                                                                {"quotas", &SourceClaims::quotas}};

std::vector<std::string> split_row_text(std::string_view text, char separator) {
  std::vector<std::string> all;
  while (!text.empty()) {
    const std::string_view part = text.substr(0, text.find(separator));
    if (!part.empty()) all.emplace_back(part);
    text.remove_prefix(std::min(text.size(), part.size() + 1));
  }
  return all;
}

std::string join_patterns(const std::vector<std::string>& patterns) {
  std::string text;
  for (const std::string& pattern : patterns) text += (text.empty() ? "" : ",") + pattern;
  return text;
}

std::string join_row_lines(const std::vector<std::string>& lines) {
  std::string text;
  for (const std::string& line : lines) text += line + "\n";
  return text;
}

class LinkRowDecoder : public RowReader {
 public:
  using RowReader::RowReader;

  LinkRow link(const std::string& name) {
    LinkRow row{name,
                text("id"),
                static_cast<LinkRow::State>(number<uint8_t>("state")),
                number<int64_t>("since.ms"),
                text("source"),
                text("cluster"),
                split_row_text(text("topics"), ','),
                split_row_text(text("excluded"), ','),
                number("acls") != 0,
                number<uint32_t>("replication"),
                number<int64_t>("unseen.ms"),
                number("max.lag"),
                split_row_text(text("missing"), '\n'),
                number("quotas") != 0,
                number("users") != 0,
                number("certificates") != 0,
                number("empty.tails") != 0};
    if (row.state > LinkRow::State::kFailedOver) malformed_key_ = "state";
    if (malformed_key_) row.state = LinkRow::State::kCopying;  // its topics must stay read-only
    return row;
  }

  // The value is "APPLIED,PENDING". It is empty for an ACL that the link has created.
  void add_claims(bool is_inherited, Claims& all) {
    for (const auto& [key, value] : row_) {
      const auto digests = parse_numbers(value);
      if (!parse_decimal<uint64_t>(key) || !digests ||
          (!digests->empty() && digests->size() != 2)) {
        malformed_key_ = key;
        continue;
      }
      Claim claim = digests->empty() ? Claim{} : Claim{digests->front(), digests->back()};
      claim.is_inherited = is_inherited;
      Claim& known = all.try_emplace(kHashedMark + key, claim).first->second;
      if (known.is_inherited) known = claim;
    }
  }

  void add_part(const std::string& part, LinkProgress& progress) {
    if (part == "queues") progress.queue_starts = row_;
    if (part == "findings")
      progress.findings = {split_row_text(text("gaps"), '\n'), split_row_text(text("notes"), '\n'),
                           number("groups")};
    for (const auto& [key, value] : row_) {
      if (part == "followed") progress.queues.insert(key);
      if ((part == "topics" && !add_topic(key, value, progress)) ||
          (part == "groups" && !add_group(key, value, progress)) ||
          (part == "ends" && !add_ends(key, value, progress)))
        malformed_key_ = key;
    }
  }

 private:
  // "ID,SINCE,END,END,..."
  static bool add_topic(const std::string& name, std::string_view value, LinkProgress& progress) {
    const auto id = parse_topic_id(take_field(value));
    const auto since_ms = parse_decimal<int64_t>(take_field(value));
    const auto ends = parse_numbers(value);
    if (!id || !since_ms || !ends) return false;
    PromotedTopic& topic = progress.topics[name] = {*id, *since_ms};
    for (const uint64_t end : *ends) topic.ends.push_back({end});
    return true;
  }

  // "REASON,HASH,HASH,..."
  static bool add_group(const std::string& name, std::string_view value, LinkProgress& progress) {
    const auto fields = parse_numbers(value);
    if (!fields || fields->empty() ||
        fields->front() > static_cast<uint64_t>(MovedGroup::Reason::kLinkPromoted))
      return false;
    progress.groups[name] = {static_cast<MovedGroup::Reason>(fields->front()),
                             {fields->begin() + 1, fields->end()}};
    return true;
  }

  static bool add_ends(const std::string& key, std::string_view value, LinkProgress& progress) {
    const auto topic = parse_topic_id(key);
    const auto sum = parse_decimal<uint64_t>(value);
    if (topic && sum) progress.ends.push_back({*topic, *sum});
    return topic && sum;
  }
};

SettingMap encode_link(const LinkRow& link) {
  SettingMap row{{"id", link.id},
                 {"state", std::to_string(static_cast<int>(link.state))},
                 {"since.ms", std::to_string(link.since_ms)},
                 {"source", link.source},
                 {"cluster", link.cluster},
                 {"topics", join_patterns(link.topics)},
                 {"excluded", join_patterns(link.excluded)},
                 {"acls", link.copies_acls ? "1" : "0"},
                 {"replication", std::to_string(link.replication)},
                 {"unseen.ms", std::to_string(link.unseen_ms)},
                 {"max.lag", std::to_string(link.max_lag)},
                 {"missing", join_row_lines(link.missing)}};
  if (link.copies_quotas) row["quotas"] = "1";
  if (link.copies_users) row["users"] = "1";
  if (link.copies_certificates) row["certificates"] = "1";
  if (link.accepts_empty_tails) row["empty.tails"] = "1";
  return row;
}

/// By part.
std::map<std::string, SettingMap> encode_progress(const LinkProgress& progress) {
  std::map<std::string, SettingMap> parts{{"queues", progress.queue_starts}};
  for (const std::string& queue : progress.queues) parts["followed"][queue] = "";
  for (const auto& [name, topic] : progress.topics) {
    std::string& text = parts["topics"][name];
    text = topic.id.text() + "," + std::to_string(topic.since_ms);
    for (const Offset end : topic.ends) text += "," + std::to_string(end.value);
  }
  for (const auto& [name, group] : progress.groups) {
    std::string& text = parts["groups"][name] = std::to_string(static_cast<int>(group.reason));
    for (const uint64_t hash : group.digest) text += "," + std::to_string(hash);
  }
  for (const auto& [topic, sum] : progress.ends) parts["ends"][topic.text()] = std::to_string(sum);
  if (progress.findings != LinkFindings{})
    parts["findings"] = {{"gaps", join_row_lines(progress.findings.gaps)},
                         {"notes", join_row_lines(progress.findings.notes)},
                         {"groups", std::to_string(progress.findings.groups)}};
  return parts;
}

wire::ConfigEntity link_entity(const std::string& link, const std::string& part = {}) {
  return {wire::ConfigEntity::Kind::kLink, part.empty() ? link : link + "/" + part};
}

// Each link from the source has all claims that are not inherited.
void encode_claims(const LinkTables& tables, const SourceClaims& claims,
                   DynamicConfigs::Rows& rows) {
  const std::vector<std::string> nobody{kInheritedMark + claims.cluster};
  std::vector<std::string> links;
  for (const auto& [name, link] : tables.rows) {
    if (link.cluster == claims.cluster) links.push_back(name);
  }
  for (const auto& [part, kind] : kClaimParts) {
    for (const auto& [subject, claim] : claims.*kind) {
      const bool is_plain = claim.applied == Claim::kPresent && claim.pending == Claim::kPresent;
      for (const std::string& owner : claim.is_inherited || links.empty() ? nobody : links)
        rows[link_entity(owner, part)][hashed_claim_key(subject).substr(1)] =
            is_plain ? "" : std::to_string(claim.applied) + "," + std::to_string(claim.pending);
    }
  }
}

}  // namespace

std::string hashed_claim_key(const std::string& subject) {
  if (subject.starts_with(kHashedMark)) return subject;
  return kHashedMark + std::to_string(wire::queue_hash(subject));
}

// The rows are in the order of their names, so a link's own row comes before its parts. The claims
// that a source sends for a reversal have no such row.
LinkTables decode_link_rows(const DynamicConfigs::Rows& rows) {
  LinkTables tables;
  for (const auto& [entity, values] : rows) {
    if (entity.kind != wire::ConfigEntity::Kind::kLink) continue;
    const size_t slash = entity.name.find('/');
    const std::string name = entity.name.substr(0, slash);
    LinkRowDecoder decoder(values);
    if (slash == std::string::npos) {
      tables.rows[name] = decoder.link(name);
      tables.progress[name] = {};
    } else {
      const std::string part = entity.name.substr(slash + 1);
      const bool is_link = tables.rows.contains(name), is_kept = name.starts_with(kInheritedMark);
      const std::string cluster =
          is_link ? tables.rows.at(name).cluster : name.substr(is_kept ? 1 : name.size());
      if (is_link) decoder.add_part(part, tables.progress.at(name));
      for (const auto& [claims_part, kind] : kClaimParts) {
        if (part == claims_part)
          decoder.add_claims(
              is_kept,
              tables.claims.try_emplace(cluster, SourceClaims{cluster}).first->second.*kind);
      }
    }
    if (const auto error = decoder.error(entity)) tables.malformed = error->text;
  }
  std::erase_if(tables.claims, [](const auto& one) { return one.second.empty(); });
  return tables;
}

DynamicConfigs::Rows encode_link_rows(const LinkTables& tables) {
  DynamicConfigs::Rows rows;
  for (const auto& [name, link] : tables.rows) {
    rows[link_entity(name)] = encode_link(link);
    for (auto& [part, values] : encode_progress(tables.progress.at(name))) {
      if (!values.empty()) rows[link_entity(name, part)] = std::move(values);
    }
  }
  for (const auto& [cluster, claims] : tables.claims) encode_claims(tables, claims, rows);
  return rows;
}

}  // namespace strandlog::broker
