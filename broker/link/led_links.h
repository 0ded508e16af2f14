// LedLinks: the linked partitions that this broker leads.
#pragma once

#include "broker/link/end_comparison.h"
#include "broker/link/link_fetcher.h"
#include "broker/link/link_verifier.h"

namespace strandlog::broker {

class LedLinks {
 public:
  explicit LedLinks(LinkContext& context) : context_(context) {}

  void on_leadership_change() { scanned_catalog_ = {}; }
  /// Starts and ends copies, and updates their conditions and metrics.
  void tick();
  Async<wire::AnswerBody> serve(wire::LinkStepRequest request);

 private:
  struct Link {
    Link(LinkContext& context, LinkRow link)
        : row(std::move(link)), fetcher(context, row, copies), verifier(context, row, copies) {}

    const LinkRow row;
    PartitionCopies copies;
    LinkFetcher fetcher;
    LinkVerifier verifier;
  };

  void scan();
  void measure();
  wire::CopyReport report(const wire::LinkStepRequest& request, const wire::TopicPartition& where);
  /// Serves kReach and kCompareEnds.
  Async<> ask_source(const wire::LinkStepRequest& request, std::vector<wire::CopyReport>& reports);

  LinkContext& context_;
  std::map<std::string, Link> links_;  ///< by ID
  EndComparison ends_{context_};
  Index scanned_catalog_;
  Time next_scan_, next_measurement_, next_cleanup_;
};

}  // namespace strandlog::broker
