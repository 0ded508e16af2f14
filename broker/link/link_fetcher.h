// LinkFetcher: fetches the partitions of one link that this broker leads.
#pragma once

#include "broker/link/partition_copy.h"

namespace strandlog::broker {

/// It has one fetch in flight for each broker of the source.
class LinkFetcher {
 public:
  LinkFetcher(LinkContext& context, const LinkRow& link, const PartitionCopies& copies)
      : context_(context),
        copies_(copies),
        client_(context, link.source, link.cluster, "fetch " + link.id) {}

  void on_new_copies() { has_new_copies_ = true; }
  size_t streams() const { return streams_.size(); }

 private:
  using Copies = std::vector<std::shared_ptr<PartitionCopy>>;

  /// What a stream's last response means for its next fetch.
  struct NextFetch {
    wire::TopicPartition first;  ///< the first partition that got no room
    bool is_slow = false;        ///< the source has records, and sent none
  };

  Async<> run();
  Async<> locate();
  /// Ends when that broker leads none of the partitions.
  Async<> stream(std::string address);
  /// Those that the broker leads, in a circle that begins at `first`.
  Copies led_by(const std::string& address, const wire::TopicPartition& first) const;
  Async<> prepare(Copies copies);
  /// Returns the bytes that came.
  Async<uint64_t> fetch(Copies copies, NextFetch& plan);
  Async<> find_starts(std::vector<std::pair<std::shared_ptr<PartitionCopy>, Offset>> refused);
  void fail(PartitionCopy& copy, const Error& why);

  LinkContext& context_;
  const PartitionCopies& copies_;
  SourceClient client_;
  SharedView view_;
  bool has_new_copies_ = true, has_failed_ = false;
  std::map<std::string, Async<>> streams_;  ///< by address
  Async<> running_ = run();
};

}  // namespace strandlog::broker
