#include "broker/catalog/state_tables.h"

#include "broker/catalog/row_text.h"

namespace strandlog::broker {
namespace {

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

class RowDecoder : public RowReader {
 public:
  using RowReader::RowReader;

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
};

}  // namespace

std::optional<TopicId> StateTables::topic_of_key(std::string_view key) {
  return parse_topic_id(key.substr(0, kTopicIdDigits));
}

void StateTables::decode(const wire::ConfigEntity& entity, const SettingMap& row) {
  constexpr std::string_view kRestoredPrefix = "topics-";
  const std::string& name = entity.name;
  RowDecoder decoder(row);
  if (entity.kind == wire::ConfigEntity::Kind::kQueue) {
    subscriptions.erase(name);
    if (!row.empty()) subscriptions[name] = decoder.subscriptions();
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
  if (const auto error = decoder.error(entity)) errors.emplace(entity, *error);
}

Result<void> StateTables::check(wire::ConfigEntity::Kind kind) const {
  for (const auto& [entity, error] : errors) {
    if (entity.kind == kind) return error;
  }
  return {};
}

}  // namespace strandlog::broker
