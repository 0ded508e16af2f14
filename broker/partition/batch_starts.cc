#include "broker/partition/batch_starts.h"

namespace strandlog::broker {

void BatchStarts::look_up(const Replica& replica, Offset offset) {
  constexpr size_t kMaxReads = 64;
  const auto known = searches_.find(replica.spec.uid);
  if (offset <= replica.stored->start.offset || offset > replica.high_watermark ||
      reads_.size() >= kMaxReads || (known != searches_.end() && known->second.offset == offset))
    return;
  searches_[replica.spec.uid] = {offset};
  read(replica, offset);
}

std::optional<store::LogPoint> BatchStarts::find(const Replica& replica, Offset offset) const {
  if (auto point = store_.point_below(replica.spec.uid, offset, replica.commit)) return point;
  const auto known = searches_.find(replica.spec.uid);
  if (known == searches_.end()) return std::nullopt;
  const std::optional<store::LogPoint>& point = known->second.point;
  return point && point->next_offset <= offset ? point : std::nullopt;
}

// Only the entry's header is needed, so a corrupt body is no obstacle.
void BatchStarts::read(const Replica& replica, const store::ReadFrom& from) {
  const Uid uid = replica.spec.uid;
  store::ReadRequest request{uid, from, replica.commit, 1};
  request.takes_rot = true;
  request.read_class = store::ReadClass::kRebuild;
  const uint64_t ticket = replicas_.new_ticket();
  store::ReadResult result;
  const Result<bool> is_ready = store_.read(request, ticket, result);
  if (!is_ready.ok()) {
    searches_.erase(uid);
  } else if (*is_ready) {
    take(replica, result);
  } else {
    reads_[ticket] = {uid, searches_.at(uid).offset};
  }
}

// The first read finds the entry that has the offset, and the second the one before it.
void BatchStarts::take(const Replica& replica, const store::ReadResult& result) {
  if (result.pieces.empty()) return;
  Search& search = searches_.at(replica.spec.uid);
  const EntryHeader entry = decode_entry_header(result.pieces.front(), replica.spec.group).value();
  if (entry.next_offset() <= search.offset) {
    search.point = {entry.index, entry.term, entry.next_offset(), entry.chain,
                    entry.append_time_ms};
  } else if (entry.base_offset > replica.stored->start.offset) {
    read(replica, entry.index.previous());
  }
}

void BatchStarts::on_read(const store::ReadDone& event) {
  const auto done = reads_.extract(event.ticket);
  if (!done) return;
  const auto [uid, offset] = done.mapped();
  const Replica* replica = replicas_.find(uid);
  const auto search = searches_.find(uid);
  if (search == searches_.end() || search->second.offset != offset) return;
  if (replica != nullptr && replica->leads() && event.result.ok())
    return take(*replica, *event.result);
  searches_.erase(search);
}

void BatchStarts::forget_unused() {
  std::erase_if(searches_, [this](const auto& one) {
    const Replica* replica = replicas_.find(one.first);
    return replica == nullptr || !replica->leads() ||
           replica->stored->start.offset >= one.second.offset;
  });
}

}  // namespace strandlog::broker
