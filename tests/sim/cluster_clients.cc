// Clients: what those that lived through faults must still do once all is well.
#include <algorithm>

#include "client/lookup/coordinator.h"
#include "client/lookup/offset_lookup.h"
#include "tests/sim/cluster.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kGoOnMs = 30'000;
constexpr int64_t kResendProbeMs = 10'000;
constexpr int64_t kCommittedMs = 60'000;

std::string name_of(const Place& where) {
  return where.topic + "/" + std::to_string(where.partition);
}

}  // namespace

void SimCluster::expect_clients_go_on(const std::string& topic) {
  await_calm();
  std::vector<Place> places = places_to_read();
  std::erase_if(places, [&](const Place& where) { return where.topic != topic; });
  await_readers(places);
  if (violations_.empty()) await_probes(places);
}

// A reader that stands still for ever contradicts nothing that it was given before.
void SimCluster::await_readers(const std::vector<Place>& places) {
  auto ends = client::look_up_ends(port_, places, kGoOnMs);
  if (!ends.ok()) return violated("I24: no ends after everything was healed: " + ends.error().text);
  auto read_by = [](const auto& client, const Place& where) { return client->position(where); };
  auto has_read = [&](const auto& client) {
    return std::all_of(places.begin(), places.end(), [&](const Place& where) {
      return read_by(client, where) >= ends->at(where).end;
    });
  };
  if (wait_for(kGoOnMs, [&] { return std::all_of(clients_.begin(), clients_.end(), has_read); })) {
    return;
  }
  for (const auto& client : clients_) {
    for (const Place& where : places) {
      int64_t read = read_by(client, where), end = ends->at(where).end;
      if (read >= end) continue;
      violated("I24: " + client->host() + " read " + name_of(where) + " up to " +
               std::to_string(read) + " of " + std::to_string(end) +
               " and no further within 30 s after everything was healed");
    }
  }
}

// Every client's reader has heard who leads, so that a record without an acknowledgement goes
// there; it is written when the reader is given it. A leader that is busy drops a record with
// acks=0, so such a probe is sent again after 10 s.
void SimCluster::await_probes(const std::vector<Place>& places) {
  struct Probe {
    SimClient* client;
    Place where;
    const Sent* sent;
    size_t seen_before;
  };
  std::vector<Probe> probes;
  const auto send = [&](SimClient& client, const Place& where) -> std::optional<Probe> {
    const size_t before = client.run_of(where).seen.size();
    if (client.produce(where, topics_.at(where.topic).partitions, kProbeBytes))
      return Probe{&client, where, &history_.sent.back(), before};
    violated("I24: " + client.host() + " takes no record to " + name_of(where) +
             " after everything was healed");
    return std::nullopt;
  };
  for (const auto& client : clients_) {
    for (const Place& where : places) {
      if (const auto probe = send(*client, where)) probes.push_back(*probe);
    }
  }
  auto is_read = [](const Probe& probe) {
    // It may be gone again before its reader came to it.
    if (probe.client->position(probe.where) > probe.sent->offset && probe.sent->offset >= 0) {
      return true;
    }
    const Log& seen = probe.client->run_of(probe.where).seen;
    auto from = std::min(probe.seen_before, seen.size());
    return std::any_of(seen.begin() + static_cast<ptrdiff_t>(from), seen.end(),
                       [&](const Seen& one) { return one.value == probe.sent->value; });
  };
  auto is_done = [&](const Probe& probe) {
    return probe.sent->outcome == Sent::Outcome::kAcked && is_read(probe);
  };
  const auto are_done = [&] { return std::all_of(probes.begin(), probes.end(), is_done); };
  if (wait_for(kResendProbeMs, are_done)) return;
  for (Probe& probe : probes) {
    if (probe.sent->acks == client::Acks::kNone && !is_done(probe))
      probe = send(*probe.client, probe.where).value_or(probe);
  }
  if (wait_for(kGoOnMs - kResendProbeMs, are_done)) return;
  for (const Probe& probe : probes) {
    if (is_done(probe)) continue;
    bool acked = probe.sent->outcome == Sent::Outcome::kAcked;
    violated("I24: \"" + probe.sent->value + "\" to " + name_of(probe.where) + " was not " +
             (acked ? "read by who sent it" : "acknowledged") +
             " within 30 s after everything was healed");
  }
}

// A session may have to end first, and a coordinator to be found.
void SimCluster::expect_group_goes_on(const std::string& topic) {
  if (members_.empty()) return;
  std::vector<Place> places = places_to_read();
  std::erase_if(places, [&](const Place& where) { return where.topic != topic; });
  std::optional<int64_t> left;
  for (Time end = schedule_.now().plus_ms(kCommittedMs); schedule_.now() < end && left != 0;) {
    for (const auto& member : members_) member->join();
    run_ms(500);
    left = left_to_commit(places);
  }
  if (left == 0) return;
  violated("I24: the group has " + (left ? std::to_string(*left) : "who knows how many") +
           " records of " + topic + " left to commit 60 s after everything was healed");
}

std::optional<int64_t> SimCluster::left_to_commit(const std::vector<Place>& places) {
  auto ends = client::look_up_ends(port_, places, kGoOnMs);
  auto answer = client::ask_coordinator(
      port_, SimMember::kGroup, wire::DescribeGroupsRequest{0, {SimMember::kGroup}}, kGoOnMs, true);
  if (!ends.ok() || !answer.ok()) return std::nullopt;
  std::map<Place, int64_t> committed;
  for (const wire::GroupState& group : std::get<wire::DescribeGroupsAnswer>(*answer).groups) {
    for (const wire::CommittedOffset& one : group.offsets) {
      const Place where{history_.incarnations.of(one.where.topic.text()),
                        static_cast<int32_t>(one.where.partition)};
      committed[where] = static_cast<int64_t>(one.offset.value);
    }
  }
  int64_t left = 0;
  for (const Place& where : places) {
    left += std::max<int64_t>(ends->at(where).end - committed[in_history(where)], 0);
  }
  return left;
}

}  // namespace strandlog::sim
