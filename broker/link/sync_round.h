// SyncRound: one pass of the controller over a link, and what it has found.
#pragma once

#include "broker/link/source_client.h"

namespace strandlog::broker {

struct SyncRound {
  LinkContext& context;
  SourceClient& client;
  const LinkRow link;
  /// It changes nothing, and the link need not exist.
  const bool is_plan = false;
  /// It reads all configs, and checks all offsets here.
  const bool is_thorough = false;

  SharedView view = {};
  /// The source's topics that have a copy, or would get one.
  std::set<std::string> topics = {};
  /// Existing topics that a reversal would make copies.
  std::set<std::string> adopted = {};
  /// Those of them whose last record cannot be compared. A write during the reversal would not
  /// show.
  std::set<std::string> unverified = {};
  std::vector<wire::CopyReport> reports = {};
  std::map<SourcePartition, Offset> copied_ends = {}, source_ends = {};
  /// By group or queue, a digest of its offsets at the source.
  std::map<std::string, uint64_t> positions = {};
  /// Consumers could skip or repeat records after a promotion.
  bool has_doubtful_groups = false;
  /// It keeps the link from being created or promoted.
  bool has_failed = false;
  // Lines for people:
  std::vector<std::string> group_waits = {}, problems = {}, notes = {};

  void note(const std::string& line) { add_link_line(notes, line); }
  void doubt_groups(const std::string& why) {
    has_doubtful_groups = true;
    add_link_line(group_waits, why);
  }
  void fail(const std::string& why) {
    has_failed = true;
    add_link_line(problems, why);
  }
  template <class T>
  void check(const std::string& what, const Result<T>& result) {
    if (!result.ok()) fail(what + ": " + result.error().text);
  }
  /// Runs a step whose failure must not keep the later ones from running.
  Async<> attempt(std::string what, Async<> step) {
    const auto result = co_await step;
    check(what, result);
    co_return is_plan || is_current() ? Result<void>()
                                      : Error{Code::kStale, "the link has changed: retry"};
  }
  bool is_current() const {
    const LinkRow* now = find_link(context.catalog, link.name);
    return now != nullptr && *now == link;
  }
  /// Null unless the link still copies the topic.
  const CatalogTopic* copy_of(const std::string& name) const {
    const CatalogTopic* topic = context.catalog.topic_named(name);
    return is_current() && is_linked_by(topic, link) ? topic : nullptr;
  }
};

}  // namespace strandlog::broker
