// The part of a cluster's state that it gives to the link of another Strandlog cluster. Pure.
#pragma once

#include "broker/state/state_image.h"

namespace strandlog::broker {

/// What the link has asked for, and may have.
struct LinkImageScope {
  std::set<std::string> topics = {};
  std::set<std::string> queues = {};
  std::set<std::string> queue_configs = {};
  bool has_users = false;
  bool has_quotas = false;
  /// The links from the cluster with this ID tell which ACLs, users and quotas they have copied.
  std::string claims_of_cluster = {};
  bool takes_typed_links = false;
};

/// Its topics have no configs or partitions, and the leaders add the jobs.
StateImage capture_for_link(const Catalog& catalog, const LinkImageScope& scope);

std::string encode_link_image(const StateImage& image);
/// Adds one page to `image`. kCorruption or kUnsupported.
Result<void> add_link_image(std::string_view page, StateImage& image);

}  // namespace strandlog::broker
