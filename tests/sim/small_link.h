// SmallLink: the fixture of the directed tests of links.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/admin/log_trim.h"
#include "tests/sim/linked_clusters.h"

namespace strandlog::sim {

using LinkAction = LinkedClusters::Action;

/// Matches a list of lines if one of them has the text.
inline auto has_line(const std::string& text) {
  return testing::Contains(testing::HasSubstr(text));
}

inline const broker::Catalog& catalog_of(SimCluster& cluster) {
  return cluster.broker(1).shard().catalog();
}

/// One broker each. West has copied one record of each topic.
struct SmallLink : LinkedClusters {
  /// `prepare` runs before the link is created with `request`.
  explicit SmallLink(const std::function<void(SmallLink&)>& prepare = {},
                     wire::LinkRequest request = {}, const Configure& configure = {})
      : LinkedClusters(1, 1, configure) {
    append({"first"});
    EXPECT_TRUE(put(east, "keyed", "a", "1").ok());
    if (prepare) prepare(*this);
    request.action = Action::kCreate;
    repeat(west, request, [](const Link& link) { return link.state == "copying"; });
    await_copy(west);
  }
  void append(const std::vector<std::string>& values) {
    for (const std::string& value : values) EXPECT_TRUE(put(east, "plain", "k", value).ok());
  }
  /// The source loses the copied records "x" and "y", and takes others while the link is down.
  void replace_tail(const std::vector<std::string>& values) {
    const SimBroker::Directory earlier = east.broker(1).backup();
    append({"x", "y"});
    await_copy(west);
    is_cut = true;
    east.broker(1).restore(earlier);
    east.broker(1).start();
    append(values);
    is_cut = false;
  }
  void trim_source(int64_t start) {
    EXPECT_TRUE(client::trim_logs(east.port(), {{{"plain", 0}, start}}, false, 30'000).ok());
  }
  void restart_copy() {
    west.run_ms(6000);
    west.broker(1).kill();
    west.broker(1).start();
  }
  /// The first response that is no error.
  Link ask(SimCluster& cluster, const wire::LinkRequest& request) {
    return repeat(cluster, request, [](const Link&) { return true; });
  }
  Link preview_promotion() { return ask(west, {.action = Action::kPromote, .dry_run = true}); }
  bool may_promote() { return preview_promotion().waits.empty(); }
  /// Long enough for two rounds of the link.
  void settle() { west.run_ms(12'000); }
  /// The source no longer has a cluster ID of Strandlog's length.
  void disguise_source(const std::string& cluster_id = "AAAAAAAAAAAAAAAAAAAABA") {
    script.rewrite<kafka::MetadataRequest>(
        [cluster_id](const auto&, auto& response) { response.cluster_id = cluster_id; });
  }
};

}  // namespace strandlog::sim
