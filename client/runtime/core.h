// Core: the client without threads: messages and time in, messages and completions out.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "base/env.h"
#include "client/consumer/consumer_core.h"
#include "client/consumer/group_core.h"
#include "client/producer/producer_core.h"
#include "client/rpc/any_broker.h"
#include "client/rpc/core_part.h"
#include "client/rpc/request_table.h"
#include "client/rpc/router.h"

namespace strandlog::client {

struct CoreConfig {
  std::vector<std::string> servers;
  std::string client_id;
  int64_t connect_timeout_ms = 5000;
};

/// Producers, say. Callbacks run in turn(), and may add and remove some.
template <class Part>
class Parts {
 public:
  void add(Part& part) { parts_.push_back(&part); }
  void remove(const Part& part) {
    for (Part*& one : parts_) {
      if (one == &part) one = nullptr;
    }
  }
  void turn(Time now) {
    for (size_t i = 0; i < parts_.size(); ++i) {
      if (parts_[i]) parts_[i]->turn(now);
    }
    std::erase(parts_, nullptr);
  }
  Time next_deadline() const {
    Time next = kNoDeadline;
    for (const Part* part : parts_) {
      if (part) next = std::min(next, part->next_deadline());
    }
    return next;
  }

 private:
  std::vector<Part*> parts_;  ///< nullptr: removed since the last turn
};

/// One thread calls it: handle() for each event, then turn(), again at the latest by
/// next_deadline(). Producers and consumers are added after they are made from its parts and
/// removed before they end.
class Core {
 public:
  Core(Transport& transport, const CoreConfig& config);
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  RequestTable& requests() { return requests_; }
  AnyBroker& any() { return any_; }
  Router& router() { return router_; }

  void add(ProducerCore& producer) { producers_.add(producer); }
  void remove(ProducerCore& producer) { producers_.remove(producer); }
  void add(ConsumerCore& consumer) { consumers_.add(consumer); }
  void remove(ConsumerCore& consumer) { consumers_.remove(consumer); }
  void add(GroupCore& group) { groups_.add(group); }
  void remove(GroupCore& group) { groups_.remove(group); }
  void add(CorePart& part) { others_.add(part); }
  void remove(CorePart& part) { others_.remove(part); }

  void handle(Time now, NetEvent event) { requests_.handle(now, std::move(event)); }
  void turn(Time now);
  Time next_deadline() const;

 private:
  RequestTable requests_;
  AnyBroker any_;
  Router router_;
  Parts<ProducerCore> producers_;
  Parts<ConsumerCore> consumers_;
  Parts<GroupCore> groups_;
  Parts<CorePart> others_;
};

}  // namespace strandlog::client
