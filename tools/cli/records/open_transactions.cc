#include "tools/cli/records/open_transactions.h"

namespace strandlog::tools {

Result<void> OpenTransactions::watch(client::Consumer& consumer,
                                     const std::map<client::TopicPartition, client::Ends>& ends,
                                     client::milliseconds patience) {
  deadline_ = std::chrono::steady_clock::now() + patience;
  ASSIGN(const auto stable, lift(consumer.ends(partitions_in(ends))));
  for (const auto& [where, log] : ends) {
    if (stable.at(where).end < log.end) wanted_[where] = log.end;
  }
  return {};
}

Offsets OpenTransactions::give_up(client::Consumer& consumer, const Offsets& positions) {
  if (wanted_.empty() || std::chrono::steady_clock::now() < deadline_) return {};
  std::erase_if(wanted_, [&](const auto& one) { return positions.at(one.first) >= one.second; });
  if (wanted_.empty()) return {};
  const auto stable = consumer.ends(partitions_in(wanted_));
  if (!stable.ok()) return {};  // the read reports a missing leader
  Offsets cut;
  for (const auto& [where, ends] : *stable) {
    if (positions.at(where) >= ends.end) cut[where] = positions.at(where);
  }
  if (cut.empty()) return {};
  const auto& [first, position] = *cut.begin();
  print_warning(
      "an open transaction ends the read of " + name_of(first) + " at offset " +
      std::to_string(position) + " of " + std::to_string(wanted_.at(first)) +
      (cut.size() > 1 ? ", and that of " + counted(cut.size() - 1, "more partition") : "") +
      "\n  wait longer: --wait-timeout 2m      see: strandlog txn list --topic " + first.topic);
  misses_.note_shortfall();
  for (const auto& one : cut) wanted_.erase(one.first);
  return cut;
}

}  // namespace strandlog::tools
