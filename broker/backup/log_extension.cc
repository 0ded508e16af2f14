#include "broker/backup/log_extension.h"

namespace strandlog::broker {
namespace {

constexpr size_t kRecoveredRunBytes = 1u << 20;

Error replica_refuses() { return {Code::kBusy, "the replica cannot take entries now: retry"}; }

}  // namespace

Async<> LogExtension::run() {
  if (point_.commit > log_.end()) AWAIT_TRY(reach_point());
  AWAIT_TRY(append_later_uploads());
  AWAIT_TRY(context_.until([this] { return log_.durable >= log_.last; }));
  co_return {};
}

bool LogExtension::has_entry(Index index, Term term) const {
  return index <= log_.start.index || replica_.group->term_at(index) == term;
}

Async<uint64_t> LogExtension::chain_at(Index index) {
  if (index == log_.last) co_return log_.chain;
  if (index == log_.start.index) co_return log_.start.chain;
  store::ReadRequest request{replica_.spec.uid, index, index, 1};
  request.takes_rot = true;
  AWAIT_ASSIGN(const store::ReadResult entry, context_.read(request));
  CO_ASSIGN(const EntryHeader header, decode_entry_header(entry.pieces.front(), point_.group));
  co_return header.chain;
}

Async<> LogExtension::reach_point() {
  AWAIT_ASSIGN(const store::ArchivedLog listed, context_.list_log(folder_, point_.start));
  CO_ASSIGN(const std::vector<store::LogObject> objects, point_.objects(listed, folder_));
  // A restore point of format 1 lacks the term of its start.
  const bool knows_start = point_.start_term != Term{};
  if (knows_start && !has_entry(point_.start, point_.start_term)) AWAIT_TRY(replace_log(objects));
  size_t present = objects.size();
  for (; present > 0; --present) {
    const store::LogLink last = objects[present - 1].last;
    if (last.index <= log_.start.index) break;
    if (last.index > log_.last) continue;
    AWAIT_ASSIGN(const uint64_t chain, chain_at(last.index));
    if (chain == last.chain) break;
  }
  for (size_t i = present; i < objects.size(); ++i) {
    AWAIT_ASSIGN(const bool fits, append(objects[i], true));
    if (!fits)
      co_return Error{Code::kCorruption, folder_ +
                                             ": the objects do not continue the surviving replica: "
                                             "see `strandlog backup restore-topic`"};
  }
  co_return {};
}

// What the replica has was deleted, compacted or evicted since. It goes only if the rest is intact.
Async<> LogExtension::replace_log(const std::vector<store::LogObject>& objects) {
  for (const store::RemoteNode& page : point_.remote.nodes)
    AWAIT_TRY(context_.send(store::download_node(point_.remote, page, context_.other_roots())));
  for (size_t i = 0; i < objects.size() && log_.last != Index{}; ++i)
    AWAIT_TRY(context_.send(objects[i].download(folder_, point_.group)));
  store::LogStart start{point_.start, point_.start_term, point_.start_offset, point_.start_chain};
  start.deleted = point_.deleted;
  if (!point_.remote.empty())
    start.remote = std::make_shared<const store::RemoteLog>(point_.remote);
  AWAIT_TRY(context_.until([this] { return context_.store.may_trim(); }));
  if (!context_.replicas.recover_start(replica_, start)) co_return replica_refuses();
  co_return {};
}

// No restore point vouches for these, so they replace nothing.
Async<> LogExtension::append_later_uploads() {
  AWAIT_ASSIGN(const store::ArchivedLog later, context_.list_log(folder_, log_.last));
  for (const auto& one : later.connected()) {
    if (one.second.previous.index <= log_.last && one.first.index > log_.last)
      AWAIT_TRY(append(one.second, false));
  }
  co_return {};
}

Async<bool> LogExtension::append(store::LogObject object, bool may_replace) {
  AWAIT_ASSIGN(const store::ObjectResponse content,
               context_.send(object.download(folder_, point_.group)));
  const std::vector<EntryView> entries = store::entries_in(content.body, point_.group);
  auto next = entries.begin();
  while (next != entries.end() && has_entry(next->header.index, next->header.term)) ++next;
  if (next == entries.end()) co_return true;
  const Index previous = next->header.index.previous();
  if (previous > log_.last || previous < (may_replace ? replica_.commit : log_.last))
    co_return false;
  AWAIT_ASSIGN(const uint64_t chain, chain_at(previous));
  if (chain_after(chain, next->header) != next->header.chain) co_return false;
  while (next != entries.end()) {
    ByteView run = next->whole.first(0);
    for (; next != entries.end() && run.size() < kRecoveredRunBytes; ++next)
      run = {run.data(), run.size() + next->whole.size()};
    const store::Store& disk = context_.store;
    const uint64_t end_chain = log_.chain;
    AWAIT_TRY(context_.until([&] {
      const Result<void> room = disk.room_for(run.size());
      return room.ok() ? !disk.full() && disk.may_settle() : room.error().code != Code::kBusy;
    }));
    CO_TRY(disk.room_for(run.size()));
    if (log_.chain != end_chain ||
        !context_.replicas.recover(replica_, Bytes(content.body.owner(), run), object.is_lost))
      co_return replica_refuses();
  }
  co_return true;
}

}  // namespace strandlog::broker
