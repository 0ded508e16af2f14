#include "broker/link/link_status.h"

#include "base/quantity_text.h"

namespace strandlog::broker {
namespace {

std::string link_state_name(const LinkRow& link, bool has_copies) {
  if (link.is_copying()) return "copying";
  if (link.state == LinkRow::State::kPromoted) return has_copies ? "promoting" : "promoted";
  return has_copies ? "failing-over" : "failed-over";
}

std::string missing_range(const wire::CopyReport& report) {
  if (report.end < 0) return " has no leader here, so its end is unknown";
  if (report.source_end < 0)
    return " ends at offset " + std::to_string(report.end) + ", and the source's end is unknown";
  return " lacks offsets " + std::to_string(report.end) + " to " +
         std::to_string(report.source_end - 1);
}

}  // namespace

void add_report(const wire::CopyReport& report, wire::LinkedTopic& sum) {
  const bool is_known = sum.lag >= 0 && report.problem.empty() && report.source_end >= 0;
  ++sum.partitions;
  sum.lag = is_known ? std::min(sum.lag, INT64_MAX / 2) + lag_of(report) : -1;
  sum.lag_ms = std::max(sum.lag_ms, report.lag_ms);
  sum.bytes += report.bytes;
}

void add_findings(const LinkFindings& findings, wire::LinkStatus& status) {
  const std::vector<std::string> others = std::exchange(status.notes, {});
  for (const auto* lines : {&findings.gaps, &others, &findings.notes}) {
    for (const std::string& line : *lines) {
      if (std::ranges::count(status.problems, line) == 0) add_link_line(status.notes, line);
    }
  }
  status.groups = findings.groups;
}

wire::LinkStatus summarize_link(const Catalog& catalog, const LinkRow& link,
                                const CopyReports& reports) {
  wire::LinkStatus status{
      link.name, link.source, link_state_name(link, !reports.empty()), {.lag = 0}};
  std::map<std::string, std::vector<const wire::CopyReport*>> by_problem;
  for (const wire::CopyReport& report : reports) {
    const CatalogTopic* topic = catalog.topic(report.where.topic);
    if (topic == nullptr) continue;
    if (status.topics.empty() || status.topics.back().name != topic->name)
      status.topics.push_back({.name = topic->name, .lag = 0});
    add_report(report, status.topics.back());
    add_report(report, status.total);
    if (!report.problem.empty()) by_problem[report.problem].push_back(&report);
    const bool is_verified = report.verified_end >= 0;
    if (!is_verified && link.is_copying() &&
        (report.needs_verification || CopyState::of(*topic).is_unverified))
      add_link_line(status.waits, "topic " + topic->name +
                                      " may differ from the source: run `strandlog link verify " +
                                      link.name + "`");
    status.verification.partitions += is_verified ? 1 : 0;
    status.verification.records += report.verified_records;
    if (report.shifted_timestamps > 0)
      add_link_line(status.notes, "records of compacted topic " + topic->name +
                                      " have other timestamps at the source, whose compaction may "
                                      "have changed them");
    if (!report.difference.empty())
      add_link_line(status.verification.differences,
                    name_of(catalog, report.where) + ": " + report.difference);
  }
  for (const auto& [problem, all] : by_problem) {
    std::string line = name_of(catalog, all.front()->where);
    if (all.front()->end >= 0) line += " at offset " + std::to_string(all.front()->end);
    if (all.size() > 1) line += ", and " + counted(all.size() - 1, "more partition");
    add_link_line(status.problems, line.append(": ").append(problem));
  }
  for (const std::string& line : link.missing) add_link_line(status.notes, line);
  // Nobody knows what the source has taken since.
  if (link.state == LinkRow::State::kFailedOver) status.total.lag = -1;
  return status;
}

LinkRow failed_over(const Catalog& catalog, LinkRow link, const CopyReports& reports,
                    int64_t now_ms, bool has_cut) {
  int64_t oldest_ms = now_ms, newest_ms = link.since_ms;
  int64_t seen_ms = now_ms;  // a new leader knows only the time of its last record
  std::set<std::string> doubted, held_back;
  std::vector<std::string> ranges;
  for (const wire::CopyReport& report : reports) {
    oldest_ms = std::min(oldest_ms, std::max(report.complete_ms, link.since_ms));
    newest_ms = std::max(newest_ms, report.complete_ms);
    link.max_lag = std::max(
        link.max_lag, static_cast<uint64_t>(std::max<int64_t>(report.source_end - report.end, 0)));
    if (report.source_end >= 0) seen_ms = std::min(seen_ms, report.complete_ms);
    const CatalogTopic* topic = catalog.topic(report.where.topic);
    if (topic == nullptr) continue;
    if (report.has_diverged || report.needs_verification || CopyState::of(*topic).may_differ())
      doubted.insert(topic->name);
    if (has_cut && report.unsettled > 0) held_back.insert(topic->name);
    if (report.source_end < 0 || report.source_end > report.end)
      add_link_line(ranges, name_of(catalog, report.where) + missing_range(report));
  }
  link.state = LinkRow::State::kFailedOver;
  link.since_ms = now_ms;
  link.unseen_ms = std::max<int64_t>(now_ms - std::min(newest_ms, seen_ms), 0);
  link.missing = {std::string(ranges.empty() ? "" : "besides the following, ") +
                  "records that the source took after " + utc_text(oldest_ms / 1000) +
                  " may be missing, and " +
                  (has_cut ? "each transaction is whole or absent for readers with read_committed"
                           : "transactions can be split")};
  add_link_names(link.missing,
                 "the failover aborts the newest copied transactions of these topics, which may "
                 "lack parts; a failover with --topics keeps them",
                 held_back);
  for (const std::string& name : doubted)
    add_link_line(
        link.missing,
        "topic " + name + " had stopped or needed a verification, and may differ from the source");
  for (const std::string& line : ranges) add_link_line(link.missing, line);
  return link;
}

}  // namespace strandlog::broker
