#include "broker/catalog/state_tables.h"

#include <sstream>

#include "base/decimal.h"

namespace strandlog::broker {
namespace {

constexpr size_t kTopicIdDigits = 32;

/// Removes and returns the text before the first comma.
std::string_view take_field(std::string_view& rest) {
  const std::string_view field = rest.substr(0, rest.find(','));
  rest.remove_prefix(std::min(rest.size(), field.size() + 1));
  return field;
}

std::optional<TopicId> parse_topic_id(std::string_view text) {
  if (text.size() != kTopicIdDigits || text.find_first_not_of("0123456789abcdef") != text.npos)
    return std::nullopt;
  TopicId id;
  for (size_t i = 0; i < id.bytes.size(); ++i)
    std::from_chars(&text[2 * i], &text[2 * i] + 2, id.bytes[i], 16);
  return id;
}

std::optional<std::vector<uint64_t>> parse_numbers(std::string_view list) {
  std::vector<uint64_t> numbers;
  while (!list.empty()) {
    const auto number = parse_decimal<uint64_t>(take_field(list));
    if (!number) return std::nullopt;
    numbers.push_back(*number);
  }
  return numbers;
}

// "SINCE,PARTITION,END,PARTITION,END,..."
std::optional<UnreadHold> parse_unread_hold(std::string_view value) {
  const auto since_ms = parse_decimal<int64_t>(take_field(value));
  const auto pairs = parse_numbers(value);
  if (!since_ms || !pairs || pairs->size() % 2 != 0) return std::nullopt;
  UnreadHold hold{*since_ms};
  for (size_t i = 0; i < pairs->size(); i += 2)
    hold.ends[static_cast<uint32_t>((*pairs)[i])] = {(*pairs)[i + 1]};
  return hold;
}

class RowDecoder {
 public:
  explicit RowDecoder(const SettingMap& row) : row_(row) {}

  const std::optional<std::string>& malformed_key() const { return malformed_key_; }

  /// 0 if the row does not have the key.
  template <class Number = uint64_t>
  Number number(const char* key) {
    const auto parsed = parse_decimal<Number>(row_.contains(key) ? text(key) : "0");
    if (!parsed) malformed_key_ = key;
    return parsed.value_or(0);
  }

  ArchiveRow archive() {
    const ArchiveRow row{text("id"),
                         number("claim"),
                         text("token"),
                         number("resyncs"),
                         number("point"),
                         number<int64_t>("point.ms"),
                         text("url"),
                         number("confirmed"),
                         text("origin"),
                         number("first.pack"),
                         number<int64_t>("steady.ms"),
                         text("old"),
                         text("sources")};
    return malformed_key_ ? ArchiveRow{} : row;
  }

  RestoreRow restore() {
    RestoreRow row{static_cast<RestoreRow::Phase>(number<uint8_t>("phase")),
                   text("id"),
                   text("point"),
                   text("topic"),
                   text("as"),
                   number<int64_t>("at.ms"),
                   text("omitted"),
                   text("warnings"),
                   number("skips.jump") != 0,
                   number("offsets") != 0};
    if (row.phase > RestoreRow::Phase::kCancelled) malformed_key_ = "phase";
    return row;  // a running restore must go on keeping clients out
  }

  LinkRow link(const std::string& name) {
    LinkRow row{name,
                text("id"),
                static_cast<LinkRow::State>(number<uint8_t>("state")),
                number<int64_t>("since.ms"),
                text("source"),
                text("cluster"),
                text("topics"),
                text("excluded"),
                number("acls") != 0,
                number<uint32_t>("replication"),
                number<int64_t>("unseen.ms"),
                number("max.lag"),
                text("missing"),
                number("quotas") != 0,
                number("users") != 0,
                number("certificates") != 0,
                number("empty.tails") != 0};
    if (row.state > LinkRow::State::kFailedOver) malformed_key_ = "state";
    if (malformed_key_) row.state = LinkRow::State::kCopying;  // its topics must stay read-only
    return row;
  }

  // The value is "APPLIED,PENDING". It is empty for an ACL that the link has created.
  Claims claims() {
    Claims all;
    for (const auto& [key, value] : row_) {
      const auto hash = parse_decimal<uint64_t>(key);
      const auto digests = parse_numbers(value);
      if (hash && digests && (digests->empty() || digests->size() == 2)) {
        all[*hash] = digests->empty() ? Claim{} : Claim{digests->front(), digests->back()};
      } else {
        malformed_key_ = key;
      }
    }
    return all;
  }

  // The value is "ID,SINCE,END,END,...".
  std::map<std::string, PromotedTopic> promoted_topics() {
    std::map<std::string, PromotedTopic> all;
    for (const auto& [name, value] : row_) {
      std::string_view rest = value;
      const auto id = parse_topic_id(take_field(rest));
      const auto since_ms = parse_decimal<int64_t>(take_field(rest));
      const auto ends = parse_numbers(rest);
      if (!id || !since_ms || !ends) {
        malformed_key_ = name;
        continue;
      }
      PromotedTopic& topic = all[name] = {*id, *since_ms};
      for (const uint64_t end : *ends) topic.ends.push_back({end});
    }
    return all;
  }

  // The value is "REASON,HASH,HASH,...".
  std::map<std::string, MovedGroup> moved_groups() {
    std::map<std::string, MovedGroup> all;
    for (const auto& [name, value] : row_) {
      const auto fields = parse_numbers(value);
      if (fields && !fields->empty() &&
          fields->front() <= static_cast<uint64_t>(MovedGroup::Reason::kLinkPromoted)) {
        all[name] = {static_cast<MovedGroup::Reason>(fields->front()),
                     {fields->begin() + 1, fields->end()}};
      } else {
        malformed_key_ = name;
      }
    }
    return all;
  }

  LinkFindings findings() { return {lines("gaps"), lines("notes"), number("groups")}; }

  std::map<TopicId, uint64_t> link_ends() {
    std::map<TopicId, uint64_t> ends;
    for (const auto& [key, value] : row_) {
      const auto topic = parse_topic_id(key);
      const auto sum = parse_decimal<uint64_t>(value);
      if (topic && sum) {
        ends[*topic] = *sum;
      } else {
        malformed_key_ = key;
      }
    }
    return ends;
  }

  StateTables::RestoredRow restored() {
    StateTables::RestoredRow row;
    for (const auto& [key, value] : row_) {
      if (!add_restored(key, value, row)) malformed_key_ = key;
    }
    return row;
  }

  std::map<TopicId, QueueSubscription> subscriptions() {
    std::map<TopicId, QueueSubscription> all;
    for (const auto& [key, value] : row_) {
      if (key == "/") continue;
      std::string_view rest = value;
      take_field(rest);  // the topic's name
      const auto topic = parse_topic_id(key);
      const auto partitions = parse_decimal<uint32_t>(take_field(rest));
      const auto index = parse_decimal<uint64_t>(rest);
      if (topic && partitions && index) {
        all[*topic] = {Index{*index}, *partitions};
      } else {
        malformed_key_ = key;
      }
    }
    return all;
  }

 private:
  std::string text(const char* key) const {
    const auto found = row_.find(key);
    return found == row_.end() ? "" : found->second;
  }

  std::vector<std::string> lines(const char* key) const {
    std::vector<std::string> all;
    std::istringstream stream(text(key));
    for (std::string line; std::getline(stream, line);) all.push_back(line);
    return all;
  }

  // "ID" has "PAUSED_UNTIL,MIN_OFFSET". "ID.ends", "ID.ends1" and so on have lists of offsets.
  static bool add_restored(std::string_view key, std::string_view value,
                           StateTables::RestoredRow& row) {
    constexpr std::string_view kEnds = ".ends";
    const auto topic = StateTables::topic_of_key(key);
    if (!topic) return false;
    key.remove_prefix(kTopicIdDigits);
    if (key.empty()) {
      const auto paused_until_ms = parse_decimal<int64_t>(take_field(value));
      const auto min_offset = parse_decimal<uint64_t>(value);
      if (!paused_until_ms || !min_offset) return false;
      row.topics[*topic] = {*paused_until_ms, {*min_offset}};
      return true;
    }
    if (key == ".copied") row.copied_digests[*topic] = value;
    if (key == ".inherited") row.inherited_configs[*topic] = value;
    if (key == ".unread") {
      const auto hold = parse_unread_hold(value);
      if (hold) row.unread_holds[*topic] = *hold;
      return hold.has_value();
    }
    if (!key.starts_with(kEnds)) return true;  // a later version may add keys
    const auto list = parse_decimal<size_t>(key == kEnds ? "0" : key.substr(kEnds.size()));
    if (!list) return false;
    const auto ends = parse_numbers(value);
    if (!ends) return false;
    std::vector<Offset>& stored = row.ends[{*topic, *list}] = {};
    for (const uint64_t end : *ends) stored.push_back({end});
    return true;
  }

  const SettingMap& row_;
  std::optional<std::string> malformed_key_;
};

}  // namespace

std::optional<TopicId> StateTables::topic_of_key(std::string_view key) {
  return parse_topic_id(key.substr(0, kTopicIdDigits));
}

void StateTables::decode(const wire::ConfigEntity& entity, const SettingMap& row) {
  constexpr std::string_view kRestoredPrefix = "topics-";
  const std::string& name = entity.name;
  const size_t slash = name.find('/');
  RowDecoder decoder(row);
  if (entity.kind == wire::ConfigEntity::Kind::kQueue) {
    subscriptions.erase(name);
    if (!row.empty()) subscriptions[name] = decoder.subscriptions();
  } else if (entity.kind == wire::ConfigEntity::Kind::kLink && slash == std::string::npos) {
    links.erase(name);
    if (!row.empty()) links[name] = decoder.link(name);
  } else if (entity.kind == wire::ConfigEntity::Kind::kLink) {
    const std::string link = name.substr(0, slash), part = name.substr(slash + 1);
    LinkProgress& progress = link_progress[link];
    if (part == "acls") progress.acls = decoder.claims();
    if (part == "users") progress.users = decoder.claims();
    if (part == "quotas") progress.quotas = decoder.claims();
    if (part == "topics") progress.topics = decoder.promoted_topics();
    if (part == "groups") progress.groups = decoder.moved_groups();
    if (part == "findings") progress.findings = decoder.findings();
    if (part == "queues") progress.queues = row;
    if (part == "ends") progress.ends = decoder.link_ends();
    if (progress == LinkProgress{}) link_progress.erase(link);
  } else if (entity.kind == wire::ConfigEntity::Kind::kEndedSessions) {
    ended_sessions.erase(name);
    if (!row.empty()) ended_sessions[name] = EndedSessions::decode(row);
  } else if (entity.kind != wire::ConfigEntity::Kind::kBackup) {
    return;
  } else if (name == "archive") {
    archive = decoder.archive();
  } else if (name == "restore") {
    restore = decoder.restore();
  } else if (name == "pinned") {
    other_archives.pinned = row;
  } else if (name == "adopted") {
    other_archives.adopted = row;
  } else if (name == "successors") {
    other_archives.successors = row;
  } else if (name == "locations") {
    other_archives.locations.clear();
    for (const auto& [url, restore_id] : row) other_archives.locations.push_back(url);
  } else if (name == "producers") {
    producer_range = decoder.number("range");
  } else if (name.starts_with(kRestoredPrefix)) {
    const auto number = parse_decimal<size_t>(name.substr(kRestoredPrefix.size()));
    if (number && *number < kRestoredRows) restored[*number] = decoder.restored();
  }
  errors.erase(entity);
  if (const auto& key = decoder.malformed_key())
    errors.emplace(entity,
                   Error{Code::kCorruption, "the catalog's row \"" + name +
                                                "\" has a malformed value for \"" + *key + "\""});
}

Result<void> StateTables::check(wire::ConfigEntity::Kind kind) const {
  for (const auto& [entity, error] : errors) {
    if (entity.kind == kind) return error;
  }
  return {};
}

}  // namespace strandlog::broker
