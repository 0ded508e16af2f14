// TopicRequests: the controller's handler for creating, altering and deleting topics.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <variant>

#include "base/env.h"
#include "broker/catalog/catalog.h"
#include "broker/catalog/leaders.h"
#include "broker/cluster/duty_timer.h"
#include "broker/common/config.h"
#include "broker/common/turn.h"
#include "broker/controller/catalog_writer.h"
#include "broker/controller/confirmed_reads.h"
#include "broker/controller/partition_planner.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// What the controller would say to a client's change of these settings. `topic` is null for a new
/// topic.
Result<void> check_topic_change(const Catalog& catalog, const CatalogTopic* topic,
                                const SettingMap& set, const std::vector<std::string>& unset);

/// Responds when the request's command has been applied. Creations and alterations run one at a
/// time, because their IDs come from the applied catalog; at most 1000 wait.
class TopicRequests {
 public:
  TopicRequests(const BrokerConfig& config, const Turn& turn, Random& random,
                const Catalog& catalog, const Leaders& leaders, const PeerHealth& health,
                DutyTimer& duty, CatalogWriter& writer, ConfirmedReads& confirmed,
                PartitionPlanner& planner)
      : config_(config),
        turn_(turn),
        random_(random),
        catalog_(catalog),
        leaders_(leaders),
        health_(health),
        duty_(duty),
        writer_(writer),
        confirmed_(confirmed),
        planner_(planner) {}

  /// These require that this broker leads the catalog.
  void handle(const ReplyTo& to, const wire::CreateTopicRequest& request, uint32_t deadline_ms);
  void handle(const ReplyTo& to, const wire::AlterTopicRequest& request, uint32_t deadline_ms);
  void handle(const ReplyTo& to, const wire::DeleteTopicRequest& request, uint32_t deadline_ms);
  void handle(const ReplyTo& to, const wire::UndeleteTopicRequest& request, uint32_t deadline_ms);

  /// Proposes the next waiting change, unless one is in progress.
  void next_topic_change();
  /// Responds to the requests that waited for this applied command.
  void settle_requests(const wire::catalog::Command& command);
  /// Responds to the committed deletions that every reachable broker has applied.
  void settle_deletions();
  void expire();
  /// The term has ended. Requests whose command may still be committed get `moved`.
  void fail_requests(const wire::WireError& moved);

 private:
  struct TopicChange {
    ReplyTo to;
    std::variant<wire::CreateTopicRequest, wire::AlterTopicRequest, wire::UndeleteTopicRequest>
        request;
    Time deadline;
    std::optional<wire::catalog::Command> proposed;
  };
  struct Deletion {
    ReplyTo to;
    Time deadline;
    std::optional<Index> committed = {};
  };

  void create_groups_topic(const ReplyTo& to, uint32_t deadline_ms);
  void enqueue(TopicChange change);
  void remove(const ReplyTo& to, const std::string& name, Time deadline);
  Result<wire::catalog::Command> plan(const wire::CreateTopicRequest& request);
  Result<wire::catalog::Command> plan(const wire::AlterTopicRequest& request);
  Result<wire::catalog::Command> plan(const wire::UndeleteTopicRequest& request);
  void settle_topic_change();
  std::optional<wire::AnswerBody> outcome_of(const wire::catalog::Command& command) const;

  const BrokerConfig& config_;
  const Turn& turn_;
  Random& random_;
  const Catalog& catalog_;
  const Leaders& leaders_;
  const PeerHealth& health_;
  DutyTimer& duty_;
  CatalogWriter& writer_;
  ConfirmedReads& confirmed_;
  PartitionPlanner& planner_;
  std::deque<TopicChange> topic_changes_;
  std::multimap<TopicId, Deletion> deletions_;
};

}  // namespace strandlog::broker
