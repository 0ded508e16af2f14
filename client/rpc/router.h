// Router: which broker leads which partition, as far as this client knows.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/rpc/any_broker.h"
#include "client/rpc/error.h"
#include "strandlog/client.h"

namespace strandlog::client {

struct PartitionRoute {
  GroupId group;
  BrokerId leader;  ///< 0: none known
  Term term;        ///< of the newest answer that told it
  /// The leader is a hint's, which has no term. It outlives one answer of the term before, which
  /// was under way or comes from a broker that lags; not two, for the hint may be the older word.
  bool hinted = false;
};

struct TopicRoute {
  TopicId id;
  std::string name;
  std::vector<PartitionRoute> partitions;                 ///< by number
  std::optional<wire::Partitioner> key_partitioner = {};  ///< if it has an index of keys

  uint32_t partition_of(std::string_view key) const {
    return wire::KeyPlacement{key_partitioner.value_or(wire::Partitioner::kMurmur2),
                              static_cast<uint32_t>(partitions.size())}
        .partition_of(key);
  }
};

/// Brokers make no topic with a longer name.
constexpr size_t kLongestTopicName = 249;

/// A cache of metadata, refreshed only when somebody needs something it lacks. Of topics that are
/// gone, or that nobody has used for a minute, it keeps 4096 at most.
class Router {
 public:
  using LookupHandler = std::function<void(Result<TopicRoute>)>;

  Router(AnyBroker& any, RequestTable& requests) : any_(any), requests_(requests) {}
  Router(const Router&) = delete;
  Router& operator=(const Router&) = delete;

  /// nullptr: not known (yet).
  const TopicRoute* topic(const std::string& name) const;
  /// kNotFound when a broker said that the topic does not exist (only the catalog's leader does,
  /// and only with a majority's word), or when it has no such partition: made anew with fewer, say.
  /// Of a partition that it never heard of it asks first, unless it has just done so.
  /// kDenied when this client may not see the topic, or its key is refused.
  std::optional<Error> why_gone(const TopicPartition& where);
  /// kNotFound when that name is of another topic than `id` by now; none when `id` is nil.
  std::optional<Error> why_replaced(const std::string& topic, const TopicId& id) const;
  /// For a topic whose route shows no index of keys: nothing until metadata that was requested
  /// from `since` on confirms that.
  std::optional<Error> why_not_indexed(const std::string& topic, Time since);
  /// The leader's client address; empty: unknown.
  std::string leader_of(const std::string& topic, uint32_t partition) const;
  /// "; …" with the known reason why this partition has no usable leader, for an error's text.
  std::string explain_leader(const TopicPartition& where) const;
  /// Refreshes what is known of the topic soon. While no broker knows it, or only ones that lag,
  /// they are asked on, 20 to 500 ms apart.
  void want(const std::string& topic) { wanted_[topic] = {}; }
  /// The same, if what is known was told more than `age_ms` ago.
  void want_if_older(const std::string& topic, int64_t age_ms);
  /// The same while its leader is silent: another may lead it by now.
  void doubt(const std::string& topic) { want_if_older(topic, kDoubtMs); }
  /// A broker named the leader, or said that it is none.
  void learn(const std::string& topic, uint32_t partition, const wire::WireError& error);
  /// What is known, if the topic has so many partitions there; else what metadata says that is
  /// asked for from now on, which may be fewer. kNotFound, kUnreachable, kTimeout or what the
  /// brokers answered last. The handler may run inside this call. What was told before `since`
  /// does not count as known.
  uint64_t lookup(Time now, const std::string& topic, size_t partitions, Time deadline,
                  LookupHandler handler, Time since = {});
  void cancel(uint64_t lookup) { lookups_.erase(lookup); }
  /// It rises whenever a route or an address may have changed.
  uint64_t version() const { return version_; }
  void turn(Time now);
  Time next_deadline() const;

 private:
  /// Two refreshes are at least this far apart.
  static constexpr int64_t kSpacingMs = 20;
  static constexpr int64_t kDoubtMs = 100;
  /// For so long an answer tells how many partitions there are.
  static constexpr int64_t kFreshMs = 1'000;
  static constexpr size_t kMostUnused = 4096;
  static constexpr int64_t kUnusedMs = 60'000;
  struct Told {
    std::optional<TopicRoute> route;
    bool missing = false;
    std::optional<Error> denial;  ///< with `missing`: it may exist, but this user may not see it
    size_t looked_for = 0;        ///< so many partitions, when it was asked for that answer
    size_t missed = 0;            ///< so many somebody looks for since, and the answer had fewer
    /// Of the newest answer. It stays when the topic is gone: a broker that lags must not bring it
    /// back.
    uint64_t catalog_index = 0;
    Time asked_at;  ///< when somebody began to ask for that answer
    Time told_at;
    mutable Time used_at;         ///< by whoever looked at it
    Backoff backoff{kSpacingMs};  ///< while nobody knows enough
  };
  struct Lookup {
    std::string topic;
    size_t partitions;
    Time started;
    Time deadline;
    LookupHandler handler;
    Time since;
  };

  const Told* find(const std::string& name) const;
  Told& told(const std::string& name);
  void forget_unused();
  bool is_missing(const std::string& name) const;
  Error why_missing(const std::string& name) const {
    return told_.at(name).denial.value_or(no_topic(name));
  }
  void miss(const std::string& name, size_t partitions);
  void want_later(const std::string& topic);
  void refresh(Time now);
  struct Question {
    Time asked_at;
    size_t looked_for = 0;  ///< partitions
  };
  void on_metadata(const Question& question, AnyReply reply);
  void turn_from(const wire::MetadataAnswer& answer);
  bool is_outdated(const wire::MetadataAnswer::Topic& topic, uint64_t catalog_index) const;
  bool tells_all(const wire::MetadataAnswer& answer) const;
  bool brings_news(const wire::MetadataAnswer& answer) const;
  void absorb(const wire::MetadataAnswer& answer, const Question& question);
  void absorb_topic(const wire::MetadataAnswer::Topic& topic, uint64_t catalog_index,
                    const Question& question);
  void settle_lookups(Time now);
  std::optional<Result<TopicRoute>> outcome(Time now, const Lookup& lookup) const;

  AnyBroker& any_;
  RequestTable& requests_;
  Time now_;
  uint64_t version_ = 0;
  std::map<std::string, Told> told_;  ///< by topic
  /// The newest catalog_index of what was forgotten: nothing older is believed of other topics.
  uint64_t forgotten_index_ = 0;
  std::map<BrokerId, std::string> addresses_;
  std::map<std::string, Time> wanted_;  ///< topics, with the time to ask for each
  std::string last_asked_;              ///< the topic that was asked for last
  bool asking_ = false;
  Time not_before_;
  uint64_t next_lookup_ = 1;
  std::map<uint64_t, Lookup> lookups_;
  std::optional<Error> last_error_;
  Time failed_start_;  ///< the inquiry that ended in last_error_ began then
  Time failed_at_;
};

}  // namespace strandlog::client
