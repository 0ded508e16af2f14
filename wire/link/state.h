// The catalog's state of links, and the command that changes it. From feature level 24.
#pragma once

#include <optional>
#include <set>
#include <variant>

#include "wire/common_messages.h"

namespace strandlog::wire {

/// What an operator has chosen for a link, and how it has ended.
struct LinkRow {
  enum class State : uint8_t { kCopying = 0, kPromoted = 1, kFailedOver = 2 };

  std::string name = {};
  std::string id = {};  ///< its topics have it as their link.id
  State state = State::kCopying;
  int64_t since_ms = 0;  ///< in that state
  std::string source = {};
  std::string cluster = {};                             ///< the source's ID
  std::vector<std::string> topics = {}, excluded = {};  ///< glob patterns
  bool copies_acls = false;
  uint32_t replication = 0;
  // After a failover:
  int64_t unseen_ms = 0;  ///< for how long the source may have taken records that it never saw
  uint64_t max_lag = 0;   ///< the most offsets that it saw in one partition and did not copy
  std::vector<std::string> missing = {};  ///< lines for people
  bool copies_quotas = false;
  bool copies_users = false;
  bool copies_certificates = false;  ///< the users' logins by client certificate
  bool accepts_empty_tails = false;

  bool operator==(const LinkRow&) const = default;
  bool is_copying() const { return state == State::kCopying; }
};

/// A topic that was promoted or failed over by name.
struct PromotedTopic {
  TopicId id;
  int64_t since_ms = 0;
  std::vector<Offset> ends = {};
  bool has_failed_over = false;
  int64_t unseen_ms = 0;  ///< as in LinkRow, like the next one
  uint64_t max_lag = 0;
  bool operator==(const PromotedTopic&) const = default;
};

/// A group or queue that this cluster owns.
struct MovedGroup {
  enum class Reason : uint8_t {
    kUsedHere = 0,  ///< only until it advances at the source too
    kPromoted = 1,
    kLinkPromoted = 2,  ///< it counts only once the link has ended
  };
  Reason reason = Reason::kUsedHere;
  std::set<uint64_t> digest = {};  ///< of its position at the source then: one hash for each topic
  bool operator==(const MovedGroup&) const = default;
};

/// What does not follow the source, as lines for people.
struct LinkFindings {
  std::vector<std::string> gaps = {};   ///< it should follow, so an operator must act
  std::vector<std::string> notes = {};  ///< it is not meant to
  uint64_t groups = 0;                  ///< those that do follow
  bool operator==(const LinkFindings&) const = default;
};

struct PromotedEnds {
  TopicId topic;
  uint64_t sum = 0;  ///< of its partitions' ends at the link's promotion
  bool operator==(const PromotedEnds&) const = default;
};

struct OpenTransaction {
  int64_t producer = -1;
  Offset first;
  bool operator==(const OpenTransaction&) const = default;
};

/// One partition at a moment at which every transaction of the source was whole or open. The
/// transactions below `end` belong to that moment, apart from the open ones.
struct PartitionCut {
  TopicPartition where;
  Offset end = {};
  std::vector<OpenTransaction> open = {};
  bool operator==(const PartitionCut&) const = default;
};

/// The newest such moment of which the copy has every record.
struct LinkCut {
  /// In the order of `where`. It omits those that had no transaction left to commit.
  std::vector<PartitionCut> partitions = {};
  bool operator==(const LinkCut&) const = default;
};

struct LinkProgress {
  std::map<std::string, PromotedTopic> topics = {};
  std::map<std::string, MovedGroup> groups = {};
  std::vector<PromotedEnds> ends = {};
  std::set<std::string> queues = {};  ///< those that it has copied, while the source has them
  /// By queue, a digest of the subscriptions and partitions whose start it has set.
  std::map<std::string, std::string> queue_starts = {};
  LinkFindings findings = {};
  std::optional<LinkCut> cut = {};  ///< nothing: the source offers none, so transactions can split
  bool operator==(const LinkProgress&) const = default;
};

struct StoredLink {
  LinkRow row;
  LinkProgress progress = {};
  bool operator==(const StoredLink&) const = default;
};

/// A hold on one ACL, user or quota. A link may change the subject only while its digest here is
/// one of these two. The digest of an absent one is 0.
struct Claim {
  static constexpr uint64_t kPresent = 1;         ///< the digest of every ACL
  static constexpr uint64_t kLocal = UINT64_MAX;  ///< nothing has this digest

  uint64_t applied = kPresent;
  uint64_t pending = applied;  ///< it differs while a link makes a change
  bool is_inherited = false;   ///< the links that have made it are gone
  bool holds(uint64_t digest) const { return applied == digest || pending == digest; }
  bool operator==(const Claim&) const = default;
};
/// By the subject's name.
using Claims = std::map<std::string, Claim>;

/// All links from one cluster share these, and they outlive those links.
struct SourceClaims {
  std::string cluster;
  Claims acls = {}, users = {}, quotas = {};
  bool empty() const { return acls.empty() && users.empty() && quotas.empty(); }
  bool operator==(const SourceClaims&) const = default;
};

/// broker/catalog/link_tables.cc says when each of these is legal.
namespace transition {

struct Begin {
  LinkRow row;
  bool has_cuts = false;
  bool reverses = false;  ///< the groups that ended links from this source have promoted go back
  std::set<std::string> queues = {};  ///< exist here already, and become copies
  bool operator==(const Begin&) const = default;
};
struct SetOptions {
  LinkRow row;
  bool operator==(const SetOptions&) const = default;
};
/// This cluster becomes their owner.
struct Take {
  std::map<std::string, PromotedTopic> topics = {};
  std::map<std::string, MovedGroup> groups = {};
  bool operator==(const Take&) const = default;
};
/// The source becomes their owner again.
struct Return {
  std::vector<std::string> topics = {}, groups = {};
  bool operator==(const Return&) const = default;
};
struct NoteQueues {
  std::set<std::string> queues;
  std::map<std::string, std::string> starts;
  bool operator==(const NoteQueues&) const = default;
};
struct NoteFindings {
  LinkFindings findings;
  bool operator==(const NoteFindings&) const = default;
};
struct SetCut {
  std::optional<LinkCut> cut;
  bool operator==(const SetCut&) const = default;
};
struct End {
  LinkRow row;
  std::vector<PromotedEnds> ends = {};
  std::map<std::string, MovedGroup> groups = {};
  bool operator==(const End&) const = default;
};
struct Remove {
  bool operator==(const Remove&) const = default;
};
/// From a restore point. Without `link`, it drops the link although that may have topics.
struct Recover {
  std::optional<StoredLink> link;
  bool operator==(const Recover&) const = default;
};
/// It concerns no single link.
struct ChangeClaims {
  SourceClaims set;
  SourceClaims removed = {};  ///< only the names count
  bool operator==(const ChangeClaims&) const = default;
};

}  // namespace transition

/// A request inside the controller, and a command of the catalog. It makes one transition.
struct ChangeLink {
  using Transition =
      std::variant<transition::Begin, transition::SetOptions, transition::Take, transition::Return,
                   transition::NoteQueues, transition::NoteFindings, transition::SetCut,
                   transition::End, transition::Remove, transition::Recover,
                   transition::ChangeClaims>;
  std::string name;
  std::string id;  ///< of the link that has the name now; empty: there is none
  Transition transition;
  bool operator==(const ChangeLink&) const = default;
};

}  // namespace strandlog::wire
