// JobIndex: its rows in the state store. store/format.md, "State", has their bytes.
#include <algorithm>
#include <array>

#include "base/endian.h"
#include "broker/queue/job_index.h"

namespace strandlog::broker {
namespace {

constexpr std::string_view kJobMachinePrefix = "j-";
constexpr std::string_view kJobHeadRow = "h";
constexpr char kJobPageRow = 'p', kJobKeyRow = 'k';
constexpr size_t kJobRowKeyBytes = 9;
constexpr size_t kJobsLoadedBytes = 256u << 10;
constexpr size_t kPagesSavedPerStep = 64, kPagesErasedPerStep = 16;
constexpr size_t kRecentJobPages = 4;

std::string job_row(char kind, uint64_t number) {
  std::array<uint8_t, kJobRowKeyBytes> key{static_cast<uint8_t>(kind)};
  store_be(key.data() + 1, number);
  return std::string(text_of(key));
}

void put_job_page(store::StateBatch& batch, Offset first, std::span<const ScheduledJob> jobs) {
  if (jobs.empty()) return batch.erase(job_row(kJobPageRow, first.value));
  batch.put(job_row(kJobPageRow, first.value), encode_job_page(jobs));
}

Error malformed_job_row() {
  return {Code::kCorruption, "a row of the index is missing or malformed"};
}

}  // namespace

std::map<std::string, JobIndexHead> JobIndex::find_saved(store::StateStore& store) {
  std::map<std::string, JobIndexHead> saved;
  const auto machines = store.machines();
  if (!machines.ok()) return saved;
  for (const std::string& machine : *machines) {
    if (!machine.starts_with(kJobMachinePrefix)) continue;
    const auto row = store.get(machine, kJobHeadRow);
    if (auto head = row.ok() && *row ? JobIndexHead::decode(**row) : std::nullopt) {
      saved.emplace(machine, std::move(*head));
    } else {
      store.discard(machine);
    }
  }
  return saved;
}

void JobIndex::open(std::string machine, JobIndexHead head) {
  discard();
  machine_ = std::move(machine);
  head_ = std::move(head);
  end_ = head_.end;
  loaded_to_.emplace();
}

bool JobIndex::load() {
  if (!loaded_to_) return false;
  const auto rows = store_.scan(machine_, {&kJobPageRow, 1}, *loaded_to_, kJobsLoadedBytes);
  if (!rows.ok()) {
    fail(rows.error());
    return false;
  }
  for (const auto& [key, value] : rows->rows) {
    const auto jobs = decode_job_page(value);
    if (!jobs || key.size() != kJobRowKeyBytes) {
      fail(malformed_job_row());
      return false;
    }
    Page& page = pages_[Offset{load_be<uint64_t>(view_of(key).data() + 1)}];
    summarize(page, *jobs);
    if (leads_) set_bounds(page, page.first_due, page.first_due, 0);
    loaded_to_ = key;
  }
  if (!rows->more) loaded_to_.reset();
  return rows->more;
}

void JobIndex::discard() {
  if (!machine_.empty()) store_.discard(std::exchange(machine_, {}));
  head_ = {head_.replica, head_.queue};
  loaded_to_.reset();
  end_ = erased_to_ = {};
  pages_.clear();
  jobs_ = unsaved_ = due_jobs_ = 0;
  unsaved_keys_ = {};
  recent_.clear();
  next_.clear();
  swept_pages_.clear();
  uncounted_.clear();
}

void JobIndex::fail(const Error& error) {
  failure_ = error;
  discard();
}

const JobIndex::Jobs& JobIndex::read(Pages::const_iterator page) {
  static const Jobs kNone;
  if (!page->second.unsaved.empty()) return page->second.unsaved;
  for (const auto& [first, jobs] : recent_) {
    if (first == page->first) return jobs;
  }
  const auto row = store_.get(machine_, job_row(kJobPageRow, page->first.value));
  auto jobs = row.ok() && *row ? decode_job_page(**row) : std::nullopt;
  if (!jobs) {
    fail(row.ok() ? malformed_job_row() : row.error());
    return kNone;
  }
  if (recent_.size() == kRecentJobPages) recent_.pop_front();
  return recent_.emplace_back(page->first, std::move(*jobs)).second;
}

std::optional<ScheduledJob> JobIndex::read_last_of(uint64_t key) {
  if (machine_.empty()) return std::nullopt;
  const auto row = store_.get(machine_, job_row(kJobKeyRow, key));
  if (row.ok() && !*row) return std::nullopt;
  const auto jobs = row.ok() ? decode_job_page(**row) : std::nullopt;
  if (jobs) return jobs->front();
  fail(row.ok() ? malformed_job_row() : row.error());
  return std::nullopt;
}

Result<void> JobIndex::write(store::StateBatch& batch, const JobIndexHead& head) {
  if (!batch.changes().empty() || !machine_.empty()) {
    const std::string machine =
        machine_.empty() ? std::string(kJobMachinePrefix) + std::to_string(new_id_()) : machine_;
    batch.put(std::string(kJobHeadRow), head.encode());
    const Result<Index> writes = store_.applied(machine);
    const Result<void> written =
        writes.ok() ? store_.apply(machine, writes->plus(1), batch) : writes.error();
    cannot_save_ = !written.ok() && written.error().code != Code::kBusy;
    if (!written.ok()) return written.error();
    machine_ = machine;
  }
  head_ = head;
  return {};
}

Result<bool> JobIndex::save(const Schedule& committed, Index entry) {
  if (loaded_to_ || committed.id != head_.schedule) return false;
  JobIndexHead head = head_;
  head.entry = entry;
  head.begin = committed.begin;
  head.released = committed.released;
  head.sweep = committed.sweep;
  ASSIGN(const bool has_new_jobs, save_new_jobs(committed, head));
  head.end = head_.end;
  ASSIGN(const bool has_released, erase_released(committed, head));
  return has_new_jobs || has_released;
}

// Most jobs with a short delay are released by now, and never get a row.
Result<bool> JobIndex::save_new_jobs(const Schedule& committed, JobIndexHead head) {
  const Offset from = head_.end, end = std::min(end_, committed.end);
  if (end <= from) return false;
  head.end = end;
  store::StateBatch batch;
  std::map<uint64_t, ScheduledJob> keys;  // sorted rows are written faster
  std::vector<std::pair<Pages::iterator, Jobs>> changed;
  size_t saved = 0;
  for (auto page = page_from(from); page != pages_.end() && page->first < head.end; ++page) {
    if (changed.size() == kPagesSavedPerStep) {
      head.end = page->first;
      break;
    }
    Jobs kept;
    for (const ScheduledJob& job : page->second.unsaved) {
      const bool is_new = job.offset >= from && job.offset < end;
      saved += is_new ? 1 : 0;
      if (is_new && job.is_last_of_key) keys.insert_or_assign(job.key, job);
      if (!is_new || job.is_parked_in(committed)) kept.push_back(job);
    }
    const std::span stored(kept.begin(),
                           std::ranges::lower_bound(kept, end, {}, &ScheduledJob::offset));
    if (!stored.empty()) put_job_page(batch, page->first, stored);
    changed.emplace_back(page, std::move(kept));
  }
  for (auto [key, job] : keys) {
    job.key = 0;
    if (job.is_parked_in(committed))
      batch.put(job_row(kJobKeyRow, key), encode_job_page({&job, 1}));
  }
  TRY(write(batch, head));
  unsaved_ -= saved;
  for (auto& [page, jobs] : changed) replace(page, std::move(jobs));
  for (const auto& [key, job] : keys) {
    if (unsaved_keys_.at(key).offset == job.offset) unsaved_keys_.erase(key);
  }
  if (unsaved_keys_.empty()) unsaved_keys_ = {};
  return head.end < end;
}

Result<bool> JobIndex::erase_released(const Schedule& committed, const JobIndexHead& head) {
  store::StateBatch batch;
  std::vector<std::pair<Pages::iterator, Jobs>> changed;
  size_t examined = 0;
  auto page = pages_.lower_bound(erased_to_);
  for (; page != pages_.end() && examined < kPagesErasedPerStep; ++page) {
    const Page& summary = page->second;
    if (!summary.unsaved.empty() ||
        (summary.last >= committed.begin && summary.half_due > committed.released))
      continue;
    ++examined;
    const Jobs jobs = read(page);
    Jobs kept;
    for (const ScheduledJob& job : jobs) {
      if (job.is_parked_in(committed)) {
        kept.push_back(job);
      } else if (const auto last = job.key != 0 ? read_last_of(job.key) : std::nullopt;
                 last && last->offset == job.offset) {
        batch.erase(job_row(kJobKeyRow, job.key));
      }
    }
    if (pages_.empty()) return false;  // a read has failed
    if (kept.size() == jobs.size()) continue;
    put_job_page(batch, page->first, kept);
    changed.emplace_back(page, std::move(kept));
  }
  const bool has_more = page != pages_.end();
  if (!changed.empty()) TRY(write(batch, head));
  erased_to_ = has_more ? page->first : Offset{};
  for (auto& [one, jobs] : changed) replace(one, std::move(jobs));
  return has_more;
}

}  // namespace strandlog::broker
