#include "client/replay/saved_position.h"

#include <array>
#include <charconv>
#include <sstream>
#include <vector>

#include "base/crc32c.h"
#include "base/decimal.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

std::string checksum_text(std::string_view text) {
  std::array<char, 8> digits{};
  return {digits.data(),
          std::to_chars(digits.begin(), digits.end(), crc32c(view_of(text)), 16).ptr};
}

}  // namespace

std::string replay_id(const std::string& name) {
  return std::string(wire::kReplayGroupPrefix) + name;
}

PositionOwner PositionOwner::of(const ReplaySpec& spec, const TopicSummary& source,
                                const std::optional<TopicSummary>& target) {
  return {target ? "topic " + target->name : "stdout", checksum_text(target ? target->id : ""),
          checksum_text(source.id), checksum_text(spec.filter_name),
          static_cast<int32_t>(source.partitions)};
}

PositionOwner PositionOwner::decode(const std::string& metadata) {
  if (!metadata.starts_with("stdout") && !metadata.starts_with("topic ")) return {};
  std::vector<std::string> fields;
  std::istringstream text(metadata);
  for (std::string field; std::getline(text, field, ',');) fields.push_back(field);
  if (fields.size() < 5) return {fields[0], fields.size() == 2 ? checksum_text(fields[1]) : ""};
  return {fields[0],
          fields[1],
          fields[2],
          fields[3],
          parse_decimal<int32_t>(fields[4]).value_or(0),
          fields.size() > 5 ? parse_decimal<int64_t>(fields[5]) : std::nullopt};
}

std::string PositionOwner::encode() const {
  return target + "," + target_id + "," + source_id + "," + filter + "," +
         std::to_string(partitions) +
         (from_timestamp_ms ? "," + std::to_string(*from_timestamp_ms) : "");
}

std::optional<std::string> PositionOwner::conflict_with(const PositionOwner& next) const {
  const auto differs = [](const std::string& known, const std::string& now) {
    return !known.empty() && known != now;
  };
  if (differs(target, next.target))
    return "has written to " + target + ", so " + next.target +
           " would lack the records before its saved position";
  if (differs(source_id, next.source_id))
    return "has read its topic before that was restored or copied; its position may have gone back "
           "with it, and would then repeat records";
  if (differs(target_id, next.target_id))
    return "has written to " + target +
           " before that was created again or restored, so it may lack the records before the "
           "saved position";
  if (differs(filter, next.filter))
    return "has run with another filter, so the records before its saved position were selected "
           "differently";
  return std::nullopt;
}

Result<std::optional<GroupDescription>> load_position(Client& client, const std::string& name) {
  auto group = client.admin().describe_group(replay_id(name));
  if (group.ok()) return std::optional(std::move(*group));
  if (group.error().code != Code::kNotFound) return group.error();
  return std::optional<GroupDescription>();
}

Result<void> PositionWriter::check_unmoved() {
  if (saved_.empty()) return {};
  ASSIGN(const Offsets known, consumer_.committed({topic_}));
  for (const auto& [where, offset] : saved_) {
    const auto found = known.find(where);
    if (found != known.end() && found->second == offset) continue;
    return public_error(
        strandlog::Code::kConflict,
        "another client changed the saved position of replay \"" + name_ +
            "\": " + partition_text(where) + " is at " +
            (found == known.end() ? "no offset" : std::to_string(found->second)) +
            ", this replay left it at " + std::to_string(offset) +
            "; if two replays ran with the same name, some records were replayed twice");
  }
  return {};
}

Result<void> PositionWriter::commit(const Offsets& moved) {
  auto committed = consumer_.commit(moved);
  if (!committed.ok() && committed.error().code != Code::kInterrupted) return committed;
  for (const auto& [where, offset] : moved) saved_[where] = offset;
  return {};  // an interrupted commit is on its way, and close() waits for it
}

}  // namespace strandlog::client
