// What `topic apply` has to do so that the cluster has the topics of a file.
#pragma once

#include "strandlog/admin.h"
#include "tools/cli/admin/topic_file.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

/// Links and restores keep their state in these. A file neither has nor removes them.
inline bool is_broker_owned(const std::string& setting) {
  return setting.starts_with("link.") || setting == "restore.id";
}

/// kDenied if the user may not see its settings, which would look like a topic without any.
Result<void> require_settings(const client::TopicDefinition& topic);

struct TopicPlan {
  struct Change {
    client::TopicDefinition before;
    client::TopicChange change;
    uint32_t replicas = 0;  ///< 0: they stay
    client::SettingsPlan settings = {};
  };
  std::vector<client::TopicSpec> creations;
  std::vector<Change> changes;
  std::vector<std::string> unmanaged;  ///< the topics that the file lacks
  size_t unchanged = 0;

  bool is_empty() const { return creations.empty() && changes.empty(); }
};

/// It changes nothing. An error about the file begins with "line N: ".
Result<TopicPlan> plan_topics(client::Admin& admin, const std::vector<FileTopic>& wanted);

Report plan_report(const TopicPlan& plan, bool is_dry_run);

}  // namespace strandlog::tools
