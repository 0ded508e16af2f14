// CopyAdmission: which new replicas the controller can start, as far as disk space goes.
#pragma once

#include <map>

#include "broker/common/event_reporter.h"
#include "broker/controller/load_survey.h"
#include "broker/space/room.h"

namespace strandlog::broker {

/// It judges by reports that may be old, so that the controller starts no hopeless copy. The
/// SpaceAccount of the target broker has the last word. Lives for one term.
class CopyAdmission {
 public:
  CopyAdmission(const Turn& turn, const Catalog& catalog, const PeerHealth& health,
                const LoadSurvey& survey, EventReporter& reporter)
      : turn_(turn), catalog_(catalog), health_(health), survey_(survey), reporter_(reporter) {}

  /// Whether a replica on `to` may be tried now, in the place of replica `from`.
  bool admits(const wire::TopicPartition& where, Uid from, BrokerId to) const;
  /// The partition needs a replica, and admits() has refused `to`, among others.
  void note_waiting(const wire::TopicPartition& where, Uid from, BrokerId to);
  /// The target of the partition's running move has no room for it. If so, the caller must cancel
  /// the move, and the next attempt on that broker waits longer than the last.
  bool take_refusal(const wire::TopicPartition& where, Uid from, const wire::CatalogReplica& to);
  /// Forgets the partitions that no longer wait. Call it once a second.
  void expire();
  size_t waiting() const { return waiting_.size(); }

 private:
  struct Backoff {
    Uid replica;  ///< the last that was refused
    uint64_t bytes = 0;
    int64_t pause_ms = 0;
    Time until;
  };

  uint64_t bytes_of(const wire::TopicPartition& where, BrokerId to) const;
  void report(const wire::TopicPartition& where, Uid from, BrokerId to);

  const Turn& turn_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  const LoadSurvey& survey_;
  EventReporter& reporter_;
  std::map<std::pair<wire::TopicPartition, BrokerId>, Backoff> backoffs_;
  std::map<wire::TopicPartition, Time> waiting_;  ///< when each was last noted
};

}  // namespace strandlog::broker
