// SourceMoment: the progress that a round has read at a source, and when it may apply. Pure.
#pragma once

#include "broker/link/source_groups.h"

namespace strandlog::broker {

using SourceOffsets = std::map<SourcePartition, Offset>;

struct QueueCapture {
  SourceState state;
  std::map<std::string, uint64_t> digests = {};  ///< of the queues that can be copied
};

/// Each member is read after those before it. So whatever a consumer has written before it made
/// this progress lies below `ends`.
struct SourceMoment {
  Time read_at;
  SharedView view;
  SourceOffsets starts = {};
  std::optional<QueueCapture> queues = {};
  SourceGroups groups = {};
  std::optional<SourceCut> cut = {};
  SourceOffsets ends = {};
};

/// It keeps one moment until the copy has all of its records. Under traffic, the copy never reaches
/// the newest ends, but soon those of the held moment.
class HeldMoment {
 public:
  /// The first partition of `topics` whose copy lacks records of the moment.
  static std::optional<SourcePartition> first_behind(const SourceMoment& moment,
                                                     const std::set<std::string>& topics,
                                                     const SourceOffsets& copied);

  /// The newest moment that may apply now. A topic that `topics` lacks delays none.
  std::optional<SourceMoment> advance(std::optional<SourceMoment> fresh,
                                      const std::set<std::string>& topics,
                                      const SourceOffsets& copied);
  const std::optional<SourceMoment>& waiting() const { return held_; }

 private:
  std::optional<SourceMoment> held_;
};

}  // namespace strandlog::broker
