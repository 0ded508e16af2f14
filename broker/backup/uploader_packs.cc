// Uploader: the small tails of many partitions share one object.
#include "broker/backup/uploader.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
// The controller's requests for one restore point arrive within this time.
constexpr int64_t kGatherPackMs = 50;
constexpr int64_t kPackRetryMs = 1000;
// 256 KiB by default. Storing more than that twice for two weeks costs about as much as a request.
constexpr uint64_t kSlicesPerObject = 32;
}  // namespace

std::optional<Result<void>> Uploader::cover_by_pack(const Replica& replica, Log& log,
                                                    store::PartitionPoint& point) {
  const ArchiveRow& row = context_.row();
  if (!log.tail.empty() && log.tail.slices().front().pack.claim < row.first_pack) log.tail = {};
  if (log.position->gap_end || log.wanted > log.position->last.index ||
      log.tail.is_old(row.claim, replica.spec.group))
    return std::nullopt;
  if (const Position reached = *log.reached();
      point.is_covered_by(reached.last.index, reached.end)) {
    point.head = log.position->last;
    point.tail = log.tail.slices();
    std::erase_if(point.tail, [&](const auto& slice) { return slice.last.index <= point.start; });
    context_.release_log(replica);
    return Result<void>();
  }
  const std::optional<Error>& error = log.error ? log.error : pack_error_;
  if (!error) context_.hold_log(replica, kDelayTrimsMs);
  if (to_pack_.empty()) pack_at_ = context_.turn.now.plus_ms(kGatherPackMs);
  to_pack_.insert(replica.spec.uid);
  return Result<void>(error.value_or(Error{Code::kBusy, "it is being uploaded"}));
}

void Uploader::run_packs() {
  if (packing_ && packing_->is_done()) {
    const Result<void> result = packing_->take();
    packing_.reset();
    pack_error_ = result.ok() ? std::nullopt : std::optional(result.error());
    if (pack_error_) pack_at_ = context_.turn.now.plus_ms(kPackRetryMs);
    if (pack_error_ && !to_pack_.empty()) report_failure(*to_pack_.begin(), *pack_error_);
  }
  if (!packing_ && !to_pack_.empty() && context_.turn.now >= pack_at_)
    packing_.emplace(write_pack());
}

// It outlives leaderships, so it keeps no reference to a replica or a Log while it waits.
Async<> Uploader::write_pack() {
  AWAIT_TRY(context_.until([this] { return has_room(); }));
  std::shared_ptr<bool> reader = readers_;
  const store::PackName name{context_.row().claim, context_.random.next()};
  const std::set<Uid> wanted = to_pack_;
  std::vector<uint8_t> body;
  std::vector<Packed> tails;
  for (const Uid uid : wanted) {
    if (body.size() >= context_.config.archive.object_bytes) break;
    AWAIT_ASSIGN(auto packed, read_slice(uid, name, body));
    if (packed) {
      tails.push_back(std::move(*packed));
    } else {
      to_pack_.erase(uid);
    }
  }
  if (tails.empty()) co_return {};
  reader.reset();
  allowance_.take(context_.turn.now, rate(), static_cast<double>(body.size()));
  context_.metrics.counters[counter_name("archive_sent_bytes_total")] += body.size();
  AWAIT_TRY(context_.put(context_.archive().packs() + name.name(),
                         std::vector<Bytes>(1, Bytes::take(std::move(body)))));
  ++context_.metrics.counters[counter_name("archive_uploads_total")];
  for (Packed& one : tails) {
    to_pack_.erase(one.uid);
    const auto found = logs_.find(one.uid);
    if (found == logs_.end()) continue;
    Log& log = found->second;
    if (log.term == one.term && log.position && log.position->last == one.position)
      log.tail = std::move(one.tail);
  }
  co_return {};
}

Async<std::optional<Uploader::Packed>> Uploader::read_slice(Uid uid, store::PackName pack,
                                                            std::vector<uint8_t>& body) {
  const std::optional<Packed> none;
  const Replica* replica = context_.replicas.find(uid);
  Log* log = replica && !replica->stored->fault ? log_of(*replica) : nullptr;
  if (log == nullptr || !log->position || log->reached()->last.index >= replica->commit)
    co_return none;
  follow_start(*replica, *log);
  std::optional<Packed> packed = Packed{uid, log->term, log->position->last, log->tail};
  packed->tail.begin_slice();
  const store::LogLink from =
      packed->tail.empty() ? packed->position : packed->tail.slices().back().last;
  const Index last = replica->commit;
  const GroupId group = replica->spec.group;
  const uint64_t limit = context_.config.archive.object_bytes / kSlicesPerObject;
  store::LogObject object{from, from, {}, false, pack, {body.size(), 0}};
  bool is_busy = false;
  while (object.last.index < last && object.slice.size < limit && context_.led(uid, packed->term)) {
    auto reading = context_.read({uid, object.last.index.plus(1), last, limit});
    const Result<store::ReadResult> run = co_await reading;
    is_busy = !run.ok() && run.error().code == Code::kBusy;
    if (!run.ok() || object.slice.size + run->bytes > limit) break;
    for (const ByteView piece : run->pieces) body.insert(body.end(), piece.begin(), piece.end());
    const EntryHeader header = store::entries_in(run->pieces.back(), group).back().header;
    object.last = {header.index, header.chain};
    object.end = header.next_offset();
    object.slice.size = body.size() - object.slice.offset;
  }
  if (object.last.index == last && object.slice.size > 0) {
    packed->tail.end_slice(object);
    co_return packed;
  }
  body.resize(object.slice.offset);
  if (const auto found = logs_.find(uid); found != logs_.end() && !is_busy)
    found->second.wanted = std::max(found->second.wanted, last);
  co_return none;
}

}  // namespace strandlog::broker
