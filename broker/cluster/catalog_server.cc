#include "broker/cluster/catalog_server.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr uint64_t kServeBytes = 1u << 20;
constexpr uint64_t kLongAnswer = 64u << 10;
constexpr int64_t kServeAgainMs = 2000;
constexpr Index kBeyondTheEnd{};  // who asks has applied more than was ever committed, as it is now
}  // namespace

void CatalogServer::on_fetch(BrokerId from, const wire::CatalogFetch& fetch) {
  const Replica* replica = follower_.own();
  if (!replica || !replica->group) return;
  if (fetch.after > replica->commit && replica->group->committed_in_term()) {
    return peers_.catalog_entries(from, {kBeyondTheEnd, replica->commit, 0}, {});
  }
  if (fetch.after >= replica->commit) return;
  auto served = served_.find(from);
  bool is_on_its_way = served != served_.end() && served->second.after == fetch.after;
  if (is_on_its_way && turn_.now < served->second.again) return;
  const Index start = store_.replicas().at(replica->spec.uid).start.index;
  store::ReadRequest request{replica->spec.uid, std::max(fetch.after, start).plus(1),
                             replica->commit, kServeBytes};
  uint64_t ticket = replicas_.new_ticket();
  store::ReadResult result;
  auto ready = store_.read(request, ticket, result);
  if (!ready.ok()) return;
  const Serving serving{from, fetch.after, replica->commit};
  if (*ready) return serve(serving, result);
  serving_[ticket] = serving;
}

// Over a slow link it takes longer than until it is asked for again.
void CatalogServer::serve(const Serving& serving, const store::ReadResult& result) {
  if (served_.size() >= Peers::kMostPeers) served_.clear();
  const bool is_long = total_bytes(result.pieces) >= kLongAnswer;
  served_[serving.to] = {serving.after, turn_.now.plus_ms(is_long ? kServeAgainMs : 0)};
  peers_.catalog_entries(serving.to, {result.first, serving.commit, 0}, result.pieces);
}

void CatalogServer::on_read(const store::ReadDone& event) {
  const auto serving = serving_.extract(event.ticket);
  if (!serving.empty() && event.result.ok()) serve(serving.mapped(), *event.result);
}

}  // namespace strandlog::broker
