#include "broker/api/backups.h"

#include "broker/backup/archive_recovery.h"
#include "broker/backup/archive_repair.h"
#include "broker/backup/backup_controller.h"
#include "broker/backup/leader_steps.h"
#include "broker/backup/orphans.h"
#include "broker/backup/recovery_planner.h"
#include "broker/tiering/remote_scrub.h"
#include "broker/tiering/tiering.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxBackupRequests = 8, kMaxBackupSteps = 320;

class BackupService final : public Backups {
 public:
  BackupService(const ShardContext& context, store::ObjectStore* objects, PartitionLog& partitions,
                CoordinatorLogs& logs, TransactionCoordinator& transactions)
      : context_(context, objects),
        scrub_(context_, partitions),
        repair_(context_, partitions),
        steps_(context_, logs, transactions, uploader_, restores_) {}

  void handle(const ReplyTo& to, wire::BackupRequest request) override {
    using enum wire::BackupRequest::Action;
    if (request.action == kCheck || request.action == kRecover || request.action == kPlanRecovery) {
      if (local_requests_.size() >= kMaxBackupRequests)
        return to.fail(Code::kBusy, "the broker is busy: retry");
      if (request.action == kCheck) return local_requests_.push_back({to, check_storage(context_)});
      if (request.action == kPlanRecovery)
        return local_requests_.push_back({to, planner_.serve(std::move(request))});
      return local_requests_.push_back({to, recovery_.serve(std::move(request))});
    }
    follow_leadership();
    const auto located = context_.locator.leading_any(kCatalogPartition);
    if (!located.replica) return to.fail(located.error);
    if (!controller_ || requests_.size() >= kMaxBackupRequests)
      return to.fail(Code::kBusy, "the controller is busy: retry");
    requests_.push_back({to, controller_->serve(std::move(request))});
  }

  void handle(const ReplyTo& to, wire::BackupStepRequest request) override {
    if (step_requests_.size() >= kMaxBackupSteps)
      return to.fail(Code::kBusy, "the leader is busy: retry");
    step_requests_.push_back({to, steps_.serve(std::move(request))});
  }

  void handle(const ReplyTo& to, wire::WriteMarkersRequest request) override {
    if (local_requests_.size() >= kMaxBackupRequests)
      return to.fail(Code::kBusy, "the broker is busy: retry");
    local_requests_.push_back({to, abort_if_orphaned(context_, std::move(request))});
  }

  void on_read(const store::ReadDone& event) override {
    if (const auto read = context_.reads.extract(event.ticket)) read.mapped()(event.result);
  }

  void tick() override {
    follow_leadership();
    if (controller_) controller_->tick();
    steps_.tick();
    uploader_.tick();
    restores_.tick();
    tiering_.tick();
    scrub_.tick();
    repair_.tick();
  }

  void on_event(const ReplicaEvent& event, const Replica* replica) override {
    if (event.kind == ReplicaEvent::Kind::kCommitted && replica) uploader_.on_commit(*replica);
  }

  void run() override {
    if (context_.objects) context_.objects->poll();
  }

  void resume() override {
    drop_deposed_controller();
    run_parts();
    context_.scheduler.run(context_.turn.now);
    run_parts();
    Serving::respond(requests_);
    Serving::respond(step_requests_);
    Serving::respond(local_requests_);
  }

  Time next_deadline() const override { return context_.scheduler.next_deadline(); }

 private:
  void run_parts() {
    if (std::exchange(seen_point_, context_.row().point) != context_.row().point)
      context_.point_seen_at = context_.turn.now;
    context_.identity.run();
    recovery_.run();
    planner_.run();
    uploader_.run();
    restores_.run();
    tiering_.run();
    scrub_.run();
    repair_.run();
  }

  void drop_deposed_controller() {
    if (!controller_ || context_.led(catalog_uid_, catalog_term_)) return;
    for (const Serving& one : requests_)
      one.to.fail(Code::kNoLeader, "the controller has changed: retry");
    requests_.clear();
    controller_.reset();
  }

  void follow_leadership() {
    drop_deposed_controller();
    const Replica* replica = controller_ ? nullptr : context_.led_catalog();
    if (replica == nullptr) return;
    catalog_uid_ = replica->spec.uid;
    catalog_term_ = replica->group->term();
    controller_.emplace(context_);
  }

  BackupContext context_;
  Uploader uploader_{context_};
  PartitionRestores restores_{context_};
  Tiering tiering_{context_, uploader_};
  RemoteScrub scrub_;
  ArchiveRecovery recovery_{context_};
  RecoveryPlanner planner_{context_};
  ArchiveRepair repair_;
  LeaderSteps steps_;
  std::optional<BackupController> controller_;
  Uid catalog_uid_;
  Term catalog_term_;
  uint64_t seen_point_ = 0;
  std::list<Serving> requests_, step_requests_, local_requests_;
};

}  // namespace

std::unique_ptr<Backups> Backups::create(const ShardContext& context, store::ObjectStore* objects,
                                         PartitionLog& partitions, CoordinatorLogs& logs,
                                         TransactionCoordinator& transactions) {
  return std::make_unique<BackupService>(context, objects, partitions, logs, transactions);
}

}  // namespace strandlog::broker
