// BackupStory: a Story with an archive.
#pragma once

#include "tests/sim/backup_checker.h"
#include "tests/sim/story.h"

namespace strandlog::sim {

inline SimCluster::Options with_backups(int64_t interval_ms, int64_t retention_ms) {
  SimCluster::Options options;
  options.config = Story::small_files();
  options.config.retention_check_ms = 500;
  options.config.cleaner = {
      .backoff_ms = 200, .memory_bytes = 512, .part_bytes = 150, .step_bytes = 2000};
  options.config.archive = {BackupChecker::kUrl, interval_ms, 0, 8u << 10};
  options.config.own_lifetimes.values.restore_point_ms = retention_ms;
  options.bucket = std::make_shared<SimBucket>();
  return options;
}

struct BackupStory : Story {
  explicit BackupStory(const SimCluster::Options& options)
      : Story(options), bucket(*options.bucket) {}

  std::vector<std::string> list(const std::string& folder) {
    return bucket.list(BackupChecker::kUrl + folder).value();
  }
  size_t all_events(const std::string& name) {
    return events(1, name) + events(2, name) + events(3, name);
  }
  std::vector<std::string> restore_all() {
    checker.create_point();
    checker.restore_all(1);
    return cluster.violations();
  }

  SimBucket& bucket;
  BackupChecker checker{cluster, bucket, "t"};
};

constexpr int64_t kNoBackupDueMs = 3'600'000;

}  // namespace strandlog::sim
