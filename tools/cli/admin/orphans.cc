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

/// Aborts the transactions of producers that are retired or that no coordinator knows, in all
/// partitions. Such a producer begins no further one, so this cannot hit a live transaction.
/// Returns whether none was open.
Result<bool> abort_those_of_retired_producers(client::Admin& admin) {
  // In this order, a live producer with an open transaction is in the list.
  ASSIGN(const auto topics, lift(admin.describe_topics()));
  ASSIGN(const auto transactions, lift(admin.list_transactions()));
  std::set<int64_t> live;
  for (const client::TransactionDescription& one : transactions) {
    if (one.epoch != kRetiredEpoch) live.insert(one.producer_id);
  }
  bool is_done = true;
  for (const auto& topic : topics) {
    size_t count = 0;
    for (const auto& one : topic.partitions) {
      for (const client::OpenTransaction& open : one.open_transactions) {
        if (live.contains(open.producer_id)) continue;
        is_done = false;
        // It fails while the coordinator is ending that transaction, or an earlier one.
        if (admin.abort_transaction_in({topic.name, one.partition}, open.producer_id).ok()) ++count;
      }
    }
    if (count > 0) warn_of_aborts(topic.name, count);
  }
  return is_done;
}

/// A recovered coordinator does not know the transactions that began in the entries that it lost.
void abort_orphans_of_coordinators(client::Admin& admin) {
  constexpr std::chrono::seconds kTimeout{30};
  std::string why = "some are still open";
  for (const auto deadline = std::chrono::steady_clock::now() + kTimeout;
       std::chrono::steady_clock::now() < deadline && !interrupted();
       sleep_or_interrupt(std::chrono::milliseconds(100))) {
    const auto is_done = abort_those_of_retired_producers(admin);
    if (is_done.ok() && *is_done) return;
    if (!is_done.ok()) why = is_done.error().text;
  }
  print_warning("check `strandlog txn list --topic NAME` for transactions that stay open: " + why);
}

}  // namespace

void abort_orphans(client::Admin& admin, const Recovered& recovered) {
  if (recovered.contains("__groups")) abort_orphans_of_coordinators(admin);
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
