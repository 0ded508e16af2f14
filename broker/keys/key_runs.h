// Searches and merges in the runs of an index of keys. Any thread can run them.
#pragma once

#include <shared_mutex>
#include <span>

#include "broker/keys/key_head.h"
#include "broker/keys/key_page.h"
#include "store/state/state_store.h"

namespace strandlog::broker {

/// Lets jobs read the state store, although they may outlive it.
class SharedStateReader {
 public:
  explicit SharedStateReader(const store::StateStore& store) : store_(&store) {}

  Result<std::optional<Bytes>> get(std::string_view machine, std::string_view key) const;
  /// Waits for the running reads. Later ones get kClosed.
  void close();

 private:
  mutable std::shared_mutex mutex_;
  const store::StateStore* store_;
};

/// The rows of one index.
struct KeyRows {
  static constexpr uint32_t kFencesRow = UINT32_MAX;  ///< instead of a page's number

  std::shared_ptr<const SharedStateReader> reader;
  std::string machine;

  static std::string row_key(uint64_t run, uint32_t page);
  /// kCorruption if it is missing. For a job, that may only mean that its run was replaced.
  Result<Bytes> read(uint64_t run, uint32_t page) const;
};

/// Reads the postings of a run in order, without those below its `begin`.
class RunCursor {
 public:
  RunCursor(const KeyRows& rows, const KeyRun& run, uint32_t first_page = 0)
      : rows_(&rows), run_(&run), next_page_(first_page) {}

  /// False at the end.
  Result<bool> next();
  /// Valid until the next call.
  const Posting& posting() const { return page_.posting(); }

 private:
  const KeyRows* rows_;
  const KeyRun* run_;
  uint32_t next_page_;
  PageReader page_;
};

/// The last record with this name below `to`. It skips the runs without an ID from `since_ms` on.
Result<std::optional<KeyHit>> find_last(const KeyRows& rows, std::span<const KeyRun> runs,
                                        const KeyName& name, Offset to, int64_t since_ms = 0);
/// Appends the offsets of its records in [from, to), until `found` has `limit`.
Result<void> find_all(const KeyRows& rows, std::span<const KeyRun> runs, const KeyName& name,
                      Offset from, Offset to, size_t limit, std::vector<Offset>& found);

/// Merges adjacent runs, in steps.
class RunMerge {
 public:
  RunMerge(KeyRows rows, std::vector<KeyRun> runs)
      : rows_(std::move(rows)), runs_(std::move(runs)) {}
  RunMerge(const RunMerge&) = delete;
  RunMerge& operator=(const RunMerge&) = delete;
  ~RunMerge() = default;

  /// Adds about so many bytes of pages. False when it has added the last one.
  Result<bool> step(uint64_t bytes);
  PageWriter& output() { return output_; }

 private:
  const KeyRows rows_;
  const std::vector<KeyRun> runs_;
  std::vector<RunCursor> cursors_;
  /// A heap of the cursors that have a posting. Each has its hash above its position in cursors_.
  std::vector<uint64_t> heap_;
  PageWriter output_;
};

/// The runs that are worth merging next, as positions [first, second); empty if there are none.
/// No range spans `boundary`.
std::pair<size_t, size_t> choose_merge(std::span<const KeyRun> runs, Offset boundary);

}  // namespace strandlog::broker
