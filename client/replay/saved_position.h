// The position of a named replay: the offsets of a consumer group without members.
#pragma once

#include <optional>
#include <string>

#include "client/replay/range_reader.h"
#include "strandlog/admin.h"

namespace strandlog::client {

/// The name of a replay's group, and its transactional ID.
std::string replay_id(const std::string& name);

/// What a position belongs to. It is the metadata of each offset, so it holds only checksums of
/// the IDs and the filter: "TARGET,TARGET-ID,SOURCE-ID,FILTER,PARTITIONS[,TIMESTAMP]". Version
/// 0.5.0 has stored "stdout" or "TARGET,TARGET-ID" with the whole ID.
struct PositionOwner {
  std::string target = {};                                  ///< "stdout" or "topic NAME"
  std::string target_id = {}, source_id = {}, filter = {};  ///< empty: not known
  int32_t partitions = 0;  ///< that the source had at the first run; 0: not known
  std::optional<int64_t> from_timestamp_ms = {};

  static PositionOwner of(const ReplaySpec& spec, const TopicSummary& source,
                          const std::optional<TopicSummary>& target);
  /// Any text is accepted, because operators can commit these offsets too.
  static PositionOwner decode(const std::string& metadata);
  std::string encode() const;
  /// How `next` differs, for a message. Nothing if it may resume this position.
  std::optional<std::string> conflict_with(const PositionOwner& next) const;
};

/// Nothing if the name has never run.
Result<std::optional<GroupDescription>> load_position(Client& client, const std::string& name);

/// Saves a position outside of transactions, and notices another run of the same name.
class PositionWriter {
 public:
  /// `saved` has the offsets that the run resumes from.
  PositionWriter(std::string name, std::string topic, Consumer consumer, Offsets saved)
      : name_(std::move(name)),
        topic_(std::move(topic)),
        consumer_(std::move(consumer)),
        saved_(std::move(saved)) {}

  /// kConflict if somebody else has moved the position, which then stays as it is.
  Result<void> check_unmoved();
  Result<void> commit(const Offsets& moved);
  /// Waits for a commit that was interrupted.
  Result<void> close() { return consumer_.close(); }

 private:
  std::string name_, topic_;
  Consumer consumer_;
  Offsets saved_;
};

}  // namespace strandlog::client
