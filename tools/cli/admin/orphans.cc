#include "tools/cli/admin/orphans.h"

#include "tools/cli/frame/ask.h"
#include "tools/cli/frame/interrupt.h"

namespace strandlog::tools {
namespace {

constexpr int16_t kRetiredEpoch = INT16_MAX;  // see docs/design/transactions.md

/// Aborts the open transactions that their coordinators have ended, and returns their number.
Result<size_t> abort_orphans_in(client::Admin& admin, const std::string& topic,
                                const std::set<int32_t>& partitions) {
  ASSIGN(const auto described, lift(admin.describe_topic(topic)));
  size_t count = 0;
  for (const auto& one : described.partitions) {
    if (!partitions.contains(one.partition)) continue;
    for (const client::OpenTransaction& open : one.open_transactions) {
      const auto aborted =
          lift(admin.abort_transaction_in({topic, one.partition}, open.producer_id));
      if (!aborted.ok() && aborted.error().code != Code::kConflict) return aborted.error();
      if (aborted.ok()) ++count;
    }
  }
  return count;
}

void warn_of_aborts(const std::string& topic, size_t count) {
  print_warning(topic + ": aborted transactions whose end was lost: " + std::to_string(count));
}

/// A listing omits the transactional IDs that the user may not describe.
Result<void> require_all_transactions(client::Admin& admin) {
  const auto probe = lift(admin.describe_transaction("? only a wildcard ACL covers this ID"));
  if (probe.ok() || probe.error().code == Code::kNotFound) return {};
  if (probe.error().code != Code::kDenied) return probe.error();
  return Error{Code::kDenied, "this user may not describe all transactional IDs"};
}

/// Aborts the transactions of producers that are retired or that no coordinator knows, in all
/// partitions. Such a producer begins no further one, so this cannot hit a live transaction.
/// Returns whether none was open.
Result<bool> abort_those_of_retired_producers(client::Admin& admin) {
  // In this order, a live producer with an open transaction is in the list.
  ASSIGN(const auto topics, lift(admin.describe_topics()));
  std::vector<std::pair<client::TopicPartition, int64_t>> open;
  for (const auto& topic : topics) {
    for (const auto& one : topic.partitions) {
      for (const client::OpenTransaction& transaction : one.open_transactions)
        open.push_back({{topic.name, one.partition}, transaction.producer_id});
    }
  }
  if (open.empty()) return true;
  ASSIGN(const auto transactions, lift(admin.list_transactions()));
  TRY(require_all_transactions(admin));
  std::set<int64_t> live;
  for (const client::TransactionDescription& one : transactions) {
    if (one.epoch != kRetiredEpoch) live.insert(one.producer_id);
  }
  std::erase_if(open, [&](const auto& one) { return live.contains(one.second); });

  std::map<std::string, size_t> counts;
  for (const auto& [where, producer] : open) {
    const auto aborted = lift(admin.abort_transaction_in(where, producer));
    // It conflicts while the coordinator is ending that transaction, or an earlier one.
    if (!aborted.ok() && aborted.error().code != Code::kConflict) return aborted.error();
    if (aborted.ok()) ++counts[where.topic];
  }
  for (const auto& [topic, count] : counts) warn_of_aborts(topic, count);
  return open.empty();
}

/// A recovered coordinator does not know the transactions that began in the entries that it lost.
/// An earlier run may have recovered it and then ended early, so every run looks for those.
void abort_orphans_of_coordinators(client::Admin& admin, bool has_recovered_one) {
  constexpr std::chrono::seconds kTimeout{30};
  std::string why = "some are still open";
  for (const auto deadline = std::chrono::steady_clock::now() + kTimeout;
       std::chrono::steady_clock::now() < deadline && !interrupted();
       sleep_or_interrupt(std::chrono::milliseconds(100))) {
    const auto is_done = abort_those_of_retired_producers(admin);
    if (is_done.ok() && *is_done) return;
    if (is_done.ok()) continue;
    why = is_done.error().text;
    if (!has_recovered_one || is_done.error().code == Code::kDenied) break;
  }
  print_warning("check `strandlog txn list --topic NAME` for transactions that stay open: " + why);
}

}  // namespace

void abort_orphans(client::Admin& admin, const Recovered& recovered) {
  abort_orphans_of_coordinators(admin, recovered.contains("__groups"));
  for (const auto& [topic, partitions] : recovered) {
    if (topic == "__catalog" || topic == "__groups") continue;
    auto count = abort_orphans_in(admin, topic, partitions);
    for (; count.ok() && *count > 0; count = abort_orphans_in(admin, topic, partitions))
      warn_of_aborts(topic, *count);
    if (!count.ok())
      print_warning("check `strandlog txn list --topic " + topic + "`: " + count.error().text);
  }
}

}  // namespace strandlog::tools
