// What the leaders' reports say about a link as a whole. No I/O.
#pragma once

#include "broker/link/link_context.h"

namespace strandlog::broker {

using CopyReports = std::vector<wire::CopyReport>;

/// Only records below the source's last stable offset can be copied.
inline int64_t lag_of(const wire::CopyReport& report) {
  return std::max<int64_t>(report.source_end - static_cast<int64_t>(report.unstable) - report.end,
                           0);
}
void add_report(const wire::CopyReport& report, wire::LinkedTopic& sum);
/// As notes, apart from those that the status has as problems. The gaps come before all others.
void add_findings(const LinkFindings& findings, wire::LinkStatus& status);
/// Its state, topics, lag, problems and verification. It ignores the reports of deleted topics.
wire::LinkStatus summarize_link(const Catalog& catalog, const LinkRow& link,
                                const CopyReports& reports);
/// The link's row after a failover, with what may be missing. `has_cut`: it keeps only whole
/// transactions.
LinkRow failed_over(const Catalog& catalog, LinkRow link, const CopyReports& reports,
                    int64_t now_ms, bool has_cut);

}  // namespace strandlog::broker
