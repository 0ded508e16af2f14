// BackupContext: what the coroutines of backups and restores use, and how they wait.
#pragma once

#include <list>
#include <memory>

#include "broker/catalog/backup_rows.h"
#include "broker/common/task.h"
#include "broker/view/shard_context.h"
#include "store/archive/restore_point.h"

// TRY and ASSIGN for coroutines. The AWAIT forms name their Task first; see broker/common/task.h.
#define CO_TRY(expression)                                                                     \
  do {                                                                                         \
    if (const auto& try_result = (expression); !try_result.ok()) co_return try_result.error(); \
  } while (false)
#define CO_ASSIGN(target, ...)                              \
  auto STRANDLOG_CONCAT(assign_, __LINE__) = (__VA_ARGS__); \
  if (!STRANDLOG_CONCAT(assign_, __LINE__).ok())            \
    co_return STRANDLOG_CONCAT(assign_, __LINE__).error();  \
  target = std::move(STRANDLOG_CONCAT(assign_, __LINE__)).value()
#define AWAIT_TRY(...)                            \
  do {                                            \
    auto awaited_task = (__VA_ARGS__);            \
    const auto awaited = co_await awaited_task;   \
    if (!awaited.ok()) co_return awaited.error(); \
  } while (false)
#define AWAIT_ASSIGN(target, ...)                         \
  auto STRANDLOG_CONCAT(task_, __LINE__) = (__VA_ARGS__); \
  CO_ASSIGN(target, co_await STRANDLOG_CONCAT(task_, __LINE__))

namespace strandlog::broker {

template <class T = void>
using Async = Task<Result<T>>;

/// Suspended coroutines. Their conditions are polled, so there must be few.
class Waiters {
 public:
  /// Resumes coroutines until no condition holds.
  void resume();

  class Wait {
   public:
    Wait(Waiters& all, std::function<bool()> is_over) : all_(all), is_over_(std::move(is_over)) {}
    Wait(const Wait&) = delete;
    Wait& operator=(const Wait&) = delete;
    ~Wait() { std::erase(all_.waits_, this); }

    struct Awaiter : std::suspend_always {
      void await_suspend(std::coroutine_handle<> handle) const {
        wait->handle_ = handle;
        wait->all_.waits_.push_back(wait);
      }
      Wait* wait;
    };
    Awaiter operator co_await() { return {{}, this}; }

   private:
    friend class Waiters;
    Waiters& all_;
    std::function<bool()> is_over_;
    std::coroutine_handle<> handle_;
  };

 private:
  std::vector<Wait*> waits_;
};

/// A coroutine that uses a Replica belongs to one of its terms as leader. Its owner destroys it
/// when led() fails, before the waiters resume.
struct BackupContext : ShardContext {
  using Page = std::function<void(const std::vector<std::string>&)>;

  BackupContext(const ShardContext& context, store::ObjectStore* seam)
      : ShardContext(context), objects(seam) {}

  /// Null unless the replica leads in this term.
  Replica* led(Uid uid, Term term) const;
  /// Its ID is empty while there is none.
  store::Archive archive() const;
  /// Keeps the entries that a restore point needs, until they are uploaded or `ms` have passed.
  void hold_log(const Replica& replica, int64_t ms);
  void release_log(const Replica& replica);

  /// kTimeout. Deadlines are noticed within a tick.
  Async<> until(std::function<bool()> condition, Time deadline = Time{INT64_MAX});
  /// Always until a later turn.
  Async<> pause(int64_t ms);
  /// An upload's body counts in `uploading_bytes` until it ends, even if its coroutine is
  /// destroyed.
  Async<store::ObjectResponse> send(store::ObjectRequest request);
  Async<> list(std::string url, std::string after, Page on_page);
  Async<std::vector<store::PointName>> list_points(std::string url);
  Async<store::ArchivedLog> list_log(std::string folder, Index start);
  Async<store::RestorePoint> load(store::PointName name);
  /// Brings at least one entry.
  Async<store::ReadResult> read(store::ReadRequest request);
  /// By default to this broker. So a deposed controller changes nothing in the catalog.
  Async<wire::AnswerBody> call(wire::RequestBody body, BrokerId broker = {});
  /// Sends each item to its leader, and returns them in their order. Each has its own error.
  Async<std::vector<wire::BackupItem>> ask_leaders(wire::BackupStepRequest request);

  store::ObjectStore* objects;
  Waiters waiters;
  uint64_t requests = 0, uploading_bytes = 0;
  std::map<uint64_t, std::function<void(Result<store::ReadResult>)>> reads;
  uint64_t last_ticket = kBackupTickets;
  /// The earliest end of a pause.
  Time wake_at{INT64_MAX};
};

inline wire::WireError to_wire_error(const Error& error) {
  return {error.code, error.text, {}, {}};
}

}  // namespace strandlog::broker
