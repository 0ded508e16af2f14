#include "broker/link/link_status.h"

#include <sstream>

#include "base/quantity_text.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxMissingBytes = 32u << 10;

std::string link_state_name(const LinkRow& link, bool has_copies) {
  if (link.is_copying()) return "copying";
  if (link.state == LinkRow::State::kPromoted) return has_copies ? "promoting" : "promoted";
  return has_copies ? "failing-over" : "failed-over";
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
  std::istringstream missing(link.missing);
  for (std::string line; std::getline(missing, line);) add_link_line(status.notes, line);
  return status;
}

LinkRow failed_over(const Catalog& catalog, LinkRow link, const CopyReports& reports,
                    int64_t now_ms) {
  int64_t oldest_ms = now_ms, newest_ms = link.since_ms;
  int64_t seen_ms = now_ms;  // a new leader knows only the time of its last record
  std::set<TopicId> doubted;
  std::string ranges;
  for (const wire::CopyReport& report : reports) {
    oldest_ms = std::min(oldest_ms, std::max(report.complete_ms, link.since_ms));
    newest_ms = std::max(newest_ms, report.complete_ms);
    link.max_lag = std::max(
        link.max_lag, static_cast<uint64_t>(std::max<int64_t>(report.source_end - report.end, 0)));
    if (report.source_end >= 0) seen_ms = std::min(seen_ms, report.complete_ms);
    const CatalogTopic* topic = catalog.topic(report.where.topic);
    if (topic == nullptr || ranges.size() > kMaxMissingBytes) continue;
    const bool may_differ =
        report.has_diverged || report.needs_verification || CopyState::of(*topic).may_differ();
    if (may_differ && doubted.insert(topic->id).second)
      ranges.insert(0,
                    "topic " + topic->name +
                        " had stopped or needed a verification, and may differ from the source\n");
    if (report.source_end >= 0 && report.source_end <= report.end) continue;
    ranges += name_of(catalog, report.where);
    if (report.end < 0) {
      ranges += " has no leader here, so its end is unknown\n";
    } else if (report.source_end < 0) {
      ranges +=
          " ends at offset " + std::to_string(report.end) + ", and the source's end is unknown\n";
    } else {
      ranges += " lacks offsets " + std::to_string(report.end) + " to " +
                std::to_string(report.source_end - 1) + "\n";
    }
  }
  link.state = LinkRow::State::kFailedOver;
  link.since_ms = now_ms;
  link.unseen_ms = std::max<int64_t>(now_ms - std::min(newest_ms, seen_ms), 0);
  link.missing = std::string(ranges.empty() ? "" : "besides the following, ") +
                 "records that the source took after " + utc_text(oldest_ms / 1000) +
                 " may be missing, and transactions of that time may be incomplete\n" + ranges;
  return link;
}

}  // namespace strandlog::broker
