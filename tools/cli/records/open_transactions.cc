#include "tools/cli/records/open_transactions.h"

#include <algorithm>

namespace strandlog::tools {

Result<void> OpenTransactions::watch(client::Consumer& consumer,
                                     const std::map<client::TopicPartition, client::Ends>& ends,
                                     const Offsets& to, bool is_strict) {
  constexpr client::milliseconds kLenientWait{2000};
  const OptionValues& values = invocation_.values;
  is_strict_ = is_strict || values.origin("wait-timeout") != Origin::kDefault;
  deadline_ = std::chrono::steady_clock::now() +
              (is_strict_ ? values.duration("wait-timeout") : kLenientWait);
  const auto partitions = partitions_in(to);
  if (partitions.empty()) return {};
  ASSIGN(const auto stable, lift(consumer.ends(partitions)));
  for (const auto& [where, offset] : to) {
    const int64_t end = std::min(offset, ends.at(where).end);
    if (stable.at(where).end < end) wanted_[where] = end;
  }
  return {};
}

Offsets OpenTransactions::give_up(client::Consumer& consumer, const PositionOf& position_of) {
  if (wanted_.empty() || std::chrono::steady_clock::now() < deadline_) return {};
  std::erase_if(wanted_, [&](const auto& one) { return position_of(one.first) >= one.second; });
  const auto partitions = partitions_in(wanted_);
  if (partitions.empty()) return {};
  const auto stable = consumer.ends(partitions);
  if (!stable.ok()) return {};  // the read reports a missing leader
  Offsets cut;
  for (const auto& [where, ends] : *stable) {
    if (const int64_t position = position_of(where); position >= ends.end) cut[where] = position;
  }
  if (cut.empty()) return {};
  warn(cut);
  if (is_strict_) misses_.note_shortfall();
  for (const auto& [where, position] : cut) wanted_.erase(where);
  return cut;
}

void OpenTransactions::warn(const Offsets& cut) const {
  const auto& [where, position] = *cut.begin();
  print_warning(
      "an open transaction ends the read of " + name_of(where) + " at offset " +
      std::to_string(position) + " of " + std::to_string(wanted_.at(where)) +
      (cut.size() > 1 ? ", and that of " + counted(cut.size() - 1, "more partition") : "") +
      "\n  wait longer: --wait-timeout 2m      see: strandlog txn list --topic " + where.topic);
}

Result<Offsets> start_offsets(const Invocation& invocation, client::Client& client,
                              client::Consumer& consumer, const PositionText& from,
                              const std::map<client::TopicPartition, client::Ends>& ends) {
  if (from.kind != PositionText::Kind::kEnd && from.kind != PositionText::Kind::kBeforeEnd)
    return offsets_inside(invocation, client, "--from", from, ends);
  const auto partitions = partitions_in(ends);
  ASSIGN(auto stable, lift(consumer.ends(partitions)));
  for (auto& [where, range] : stable)
    range.end = std::max(range.start, std::min(range.end, ends.at(where).end));
  return offsets_inside(invocation, client, "--from", from, stable);
}

}  // namespace strandlog::tools
