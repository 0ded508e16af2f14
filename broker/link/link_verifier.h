// LinkVerifier: reads both sides of a link's partitions again, and compares them.
#pragma once

#include "broker/link/log_comparison.h"
#include "broker/link/partition_copy.h"

namespace strandlog::broker {

/// It takes one partition at a time, and only while somebody asks for its verification. Each pass
/// continues where the last one has ended.
class LinkVerifier {
 public:
  LinkVerifier(LinkContext& context, const LinkRow& link, const PartitionCopies& copies)
      : context_(context), copies_(copies), client_(context, link.source, link.cluster, "verify") {}

  /// A higher ID starts over.
  void want(PartitionCopy& copy, uint64_t id);

 private:
  Async<> run();
  bool is_due(const PartitionCopy& copy) const;
  Async<> verify(PartitionCopy& copy);
  Async<> read_patiently(const PartitionCopy& copy, LogComparison& comparison,
                         LogComparison::Side side, Offset end);
  Async<> read(const PartitionCopy& copy, LogComparison& comparison, LogComparison::Side side,
               Offset end);

  LinkContext& context_;
  const PartitionCopies& copies_;
  SourceClient client_;
  std::optional<Async<>> running_;
};

}  // namespace strandlog::broker
