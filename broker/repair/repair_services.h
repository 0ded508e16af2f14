// RepairServices: the parts that find and repair corrupt entries.
#pragma once

#include "broker/repair/cut_logs.h"
#include "broker/repair/journal_repair.h"
#include "broker/repair/mending.h"
#include "broker/repair/read_back.h"
#include "broker/repair/scrub.h"
#include "broker/view/service.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

/// Per thread.
struct RepairServices : Service {
  explicit RepairServices(const ShardContext& context)
      : scrub(context.config, context.self, context.turn, context.store, context.reporter,
              context.replicas.new_ticket()),
        cut_logs(context),
        mending(context.turn, context.store, context.replicas, context.peers, context.catalog,
                context.health, context.metrics, context.reporter),
        journal_repair(context),
        read_back(context) {}

  void on_read(const store::ReadDone& event) override {
    scrub.on_read(event);
    mending.on_read(event);
    read_back.on_read(event);
  }
  void tick() override { read_back.tick(); }
  void poll() override {
    scrub.tick();
    cut_logs.tick();
    mending.tick();
    journal_repair.tick();
  }

  Scrub scrub;
  CutLogs cut_logs;
  Mending mending;
  JournalRepair journal_repair;
  ReadBackReader read_back;
};

}  // namespace strandlog::broker
