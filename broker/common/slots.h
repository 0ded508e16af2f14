// Slots: limits how many coroutines do something at a time.
#pragma once

#include <list>

#include "broker/common/scheduler.h"

namespace strandlog::broker {

/// Slots are given in the order of arrival. This object must outlive its tickets.
class Slots {
 public:
  /// `co_await ticket.granted` waits for a slot. Destroying the ticket frees it.
  class Ticket {
   public:
    explicit Ticket(Slots& slots, bool goes_first = false)
        : granted(slots.scheduler_, Time{INT64_MAX}),
          slots_(slots),
          place_(slots.waiting_.insert(goes_first ? slots.waiting_.begin() : slots.waiting_.end(),
                                       this)) {
      slots_.grant();
    }
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;
    ~Ticket() {
      if (granted.is_over()) {
        ++slots_.free_;
      } else {
        slots_.waiting_.erase(place_);
      }
      slots_.grant();
    }

    Scheduler::Pending<bool> granted;

   private:
    Slots& slots_;
    std::list<Ticket*>::iterator place_;
  };

  Slots(Scheduler& scheduler, size_t count) : scheduler_(scheduler), free_(count) {}

 private:
  void grant() {
    for (; free_ > 0 && !waiting_.empty(); --free_, waiting_.pop_front())
      waiting_.front()->granted.resolver()(true);
  }

  Scheduler& scheduler_;
  size_t free_;
  std::list<Ticket*> waiting_;
};

}  // namespace strandlog::broker
