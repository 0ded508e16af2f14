// FetchedPartition: turns the entries of native fetches into one partition of a Kafka response.
#pragma once

#include <span>

#include "broker/kafka/backend.h"
#include "broker/kafka/served_holes.h"
#include "wire/kafka/messages.h"

namespace strandlog::broker {

class FetchedPartition {
 public:
  FetchedPartition(Backend& backend, const GroupId& group, Offset from,
                   kafka::FetchResponse::Partition& response)
      : backend_(backend), group_(group), read_{from, from}, response_(response) {}

  /// Takes the first read. False if the response has an error instead.
  bool begin(const wire::FetchAnswer::Item& item, std::span<const Bytes> runs);
  /// Takes a read from end() on. False if it has added nothing.
  bool add(const wire::FetchAnswer::Item& item, std::span<const Bytes> runs);
  /// It has read something, but perhaps no record from the fetch offset on, and the log continues.
  bool may_lack_record() const;
  Offset end() const { return read_.end; }
  size_t bytes() const { return total_bytes(response_.records.pieces); }
  void finish(int16_t fetch_version);

 private:
  bool add_entries(const Bytes& run);
  void add_hole(const wire::Hole& hole);
  void report_corruption(const wire::FetchAnswer::Item& item);

  Backend& backend_;
  GroupId group_;
  ReadRange read_;
  kafka::FetchResponse::Partition& response_;
  bool has_record_ = false;  ///< for certain, from the fetch offset on
  bool is_recreated_ = false;
};

}  // namespace strandlog::broker
