// The endpoints below /api/v1. docs/reference/http.md describes their fields.
#pragma once

#include <string>

#include "broker/http/body.h"
#include "broker/http/cluster_reader.h"
#include "broker/http/json.h"
#include "wire/decoding/record_decoder.h"

namespace strandlog::http {

// api_cluster.cc
Result<Json> get_health(ClusterReader& cluster);
Result<Json> get_brokers(ClusterReader& cluster);
Result<Json> get_events(ClusterReader& cluster);
Result<Json> get_connections(ClusterReader& cluster);
Result<Json> get_rebuilds(ClusterReader& cluster);
Result<Json> get_balance(ClusterReader& cluster);

// api_backups.cc
Result<Json> get_backups(ClusterReader& cluster);

// api_links.cc
Result<Json> get_links(ClusterReader& cluster);
Result<Json> get_link(ClusterReader& cluster, const std::string& name);

// api_runbooks.cc
Result<Json> get_runbook(const std::string& condition);

// api_topics.cc
Result<Json> get_topics(ClusterReader& cluster);
Result<Json> get_topic(ClusterReader& cluster, const std::string& name);
Result<Json> get_topic_settings(ClusterReader& cluster, const std::string& name);

// api_queues.cc
Result<Json> get_queues(ClusterReader& cluster);
/// With its first jobs in that state, or in any if it is empty.
Result<Json> get_queue(ClusterReader& cluster, const std::string& name, const std::string& state);
Result<Json> post_queue_configs(ClusterReader& cluster, const std::string& name,
                                const std::string& text);
Result<Json> post_redrive(ClusterReader& cluster, const std::string& name, const std::string& text);
Result<Json> post_cancel(ClusterReader& cluster, const std::string& name, const std::string& text);
Result<Json> post_make_due(ClusterReader& cluster, const std::string& name,
                           const std::string& text);
Result<Json> post_purge(ClusterReader& cluster, const std::string& name, const std::string& text);

// api_groups.cc
Result<Json> get_groups_of_topic(ClusterReader& cluster, const std::string& topic);
Result<Json> get_groups(ClusterReader& cluster);
Result<Json> get_transactions(ClusterReader& cluster);
Result<Json> get_group(ClusterReader& cluster, const std::string& name);

// api_records.cc. `decoder` is null without a schema registry.
Result<Json> get_records(ClusterReader& cluster, decoding::RecordDecoder* decoder,
                         const std::string& topic,
                         const std::map<std::string, std::string>& parameters);

// api_search.cc
Result<Json> post_search(ClusterReader& cluster, decoding::RecordDecoder* decoder,
                         const std::string& name, const std::string& text);

// api_access.cc
Result<Json> get_users(ClusterReader& cluster);
Result<Json> get_acls(ClusterReader& cluster);

// api_settings.cc
Result<Json> get_defaults(ClusterReader& cluster);
Result<Json> post_defaults(ClusterReader& cluster, const std::string& text);
Result<Json> post_settings(ClusterReader& cluster, const std::string& topic,
                           const std::string& text);
/// The member "settings", where null removes one.
Result<wire::AlterTopicRequest> settings_in(const Body& body, const std::string& topic);

// api_actions.cc. `text` is the body of the request.
Result<Json> post_topic(ClusterReader& cluster, const std::string& text);
Result<Json> post_record(ClusterReader& cluster, const std::string& topic, const std::string& text);
Result<Json> post_offsets(ClusterReader& cluster, const std::string& group,
                          const std::string& text);

/// Null for broker 0.
inline Json broker_or_null(BrokerId broker) {
  return broker == BrokerId{} ? Json() : Json(broker.value);
}

}  // namespace strandlog::http
