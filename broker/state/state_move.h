// StateMove: one application of a StateImage to a catalog. Pure.
#pragma once

#include "broker/common/config.h"
#include "broker/state/moved_access.h"
#include "broker/state/state_image.h"

namespace strandlog::broker {

enum class Move { kClusterRestore, kTopicRestore, kForcedRecovery, kLink, kCount };

/// The values of wire::PlanEffect::effect. strandlog/backup.h explains them.
namespace effects {
constexpr const char* kAborted = "aborted";
constexpr const char* kChanged = "changed";
constexpr const char* kDeleted = "deleted";
constexpr const char* kDropped = "dropped";
constexpr const char* kHeld = "held";
constexpr const char* kLost = "lost";
constexpr const char* kMissing = "missing";
constexpr const char* kOmitted = "omitted";
constexpr const char* kRepeated = "repeated";
constexpr const char* kRestorable = "restorable";
constexpr const char* kStale = "stale";
constexpr const char* kUnused = "unused";
}  // namespace effects

/// What a kind of state needs so that the destination has it, and what the plan must say about it.
/// The effects do not depend on the commands of other kinds, so a plan can list them beforehand.
struct StateChanges {
  std::vector<wire::RequestBody> commands = {};
  std::vector<wire::PlanEffect> effects = {};

  template <class Command>
  void add_all(std::vector<Command> more) {
    for (Command& command : more) commands.emplace_back(std::move(command));
  }
  void note(const char* effect, const char* kind, std::string name, std::string text) {
    effects.push_back({effect, kind, std::move(name), std::move(text)});
  }
};

struct StateSource {
  const Catalog& catalog;
  const BrokerConfig& config;
};

/// What a link's round has read from its source, and what follows it.
struct LinkScope {
  const LinkRow* row = nullptr;
  /// The image has all of these, so one that it lacks was deleted.
  bool has_acls = false, has_users = false, has_quotas = false;
  bool may_add_acls = true;  ///< false if the image lacks a denial
  bool may_add_logins = true;
  std::set<security::Acl> undecided = {};  ///< these are neither added nor removed
  std::set<std::string> topics = {};
  std::set<std::string> groups = {};         ///< and queues
  std::set<std::string> queue_configs = {};  ///< the queues whose configs the image has
  GroupTopics own_groups = {};  ///< those that were promoted, or read only this cluster's topics
};

struct StateMove {
  Move move;
  const StateImage& image;
  const Catalog& catalog;  ///< the destination
  const BrokerConfig& config;
  int64_t now_ms = 0;
  RestoreRow restore = {};  ///< the scope of a restore
  LinkScope link = {};

  /// The image's topics that the move is about.
  std::vector<const store::TopicPoint*> topics() const;
  const std::string& name_for(const store::TopicPoint& source) const {
    return restore.topic.empty() ? source.name : restore.new_name;
  }
  /// The topic that takes the source's state; null if it does not exist. Deleting a topic takes it
  /// out of a restore.
  const CatalogTopic* target_of(const store::TopicPoint& source) const;
  /// By the IDs of their sources.
  std::map<TopicId, TopicId> target_ids() const;
};

}  // namespace strandlog::broker
