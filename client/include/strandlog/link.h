// The types of Admin's calls about links, which copy another cluster's topics with their offsets.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "strandlog/result.h"

namespace strandlog::client {

struct LinkSpec {
  std::string name;
  std::string source = {};  ///< a file's name in the brokers' link.sources.dir; empty: `name`
  std::vector<std::string> topics = {};  ///< glob patterns; none: all
  std::vector<std::string> excluded = {};
  bool copies_acls = false;
  uint32_t replication = 0;  ///< 0: the cluster's default
  /// Existing topics become the copies, if the source continues where they end.
  bool reverses = false;
  bool copies_quotas = false;
  bool copies_users = false;         ///< from a Strandlog source that sets link.export.users.to
  bool copies_certificates = false;  ///< with `copies_users`: their logins by client certificate
  /// In compacted topics, last offsets for which the source keeps returning nothing become gaps.
  bool accepts_empty_tails = false;
  /// Glob patterns of topics that exist here and were never written. This call makes them copies.
  std::vector<std::string> adopted = {};
};

struct PromotionSpec {
  /// The source must have had no record and no commit for this long.
  std::chrono::milliseconds quiet{10'000};
  bool ignores_groups = false;  ///< with members at the source, or other offsets here
  uint64_t verification = 0;    ///< not 0: this one must have compared every record
  /// Glob patterns. With any, only what they match is promoted and checked, and the link keeps
  /// copying the rest.
  std::vector<std::string> topics = {}, groups = {};
};

struct LinkDescription {
  struct Topic {
    std::string name;
    uint32_t partitions = 0;
    std::optional<uint64_t> lag;   ///< in offsets; nothing: unknown
    uint64_t lag_ms = 0;           ///< since the copy last had all that the source had
    uint64_t bytes = 0;            ///< of one replica; in a plan, at the source
    bool is_size_partial = false;  ///< in a plan: the source has not told all of it
  };
  struct Verification {
    uint64_t id = 0;
    /// After a dry run of promote_link() for a promoted link: the source could be compared.
    bool is_complete = false;
    uint64_t partitions = 0, records = 0;
    std::vector<std::string> differences;
  };

  std::string name;
  std::string source;
  std::string state;  ///< planned, copying, promoting, promoted, failing-over or failed-over
  Topic total;
  std::vector<Topic> topics;  ///< those that are not writable yet
  uint64_t groups = 0;
  std::vector<std::string> notes;  ///< what is not carried over, or may be missing
  std::vector<std::string> problems;
  std::vector<std::string> waits;  ///< why promote_link() has not promoted it
  Verification verification;
  /// Since the source had the offsets and jobs that were copied last. Nothing: unknown.
  std::optional<uint64_t> progress_age_ms = {};
};

}  // namespace strandlog::client
