#include "tests/sim/journal_holes.h"

#include <algorithm>

#include "store/journal/end_record.h"
#include "store/journal/journal_scan.h"

namespace strandlog::sim {
namespace {

store::FakeDisk image_of(SimBroker& broker) {
  store::FakeDisk image = broker.disk();
  image.end_process(0);
  return image;
}

store::JournalScan journal_of(SimBroker& broker) {
  store::FakeDisk image = image_of(broker);
  auto scan = store::scan_journal(image, broker.store_id());
  return scan.ok() ? std::move(*scan) : store::JournalScan{};
}

std::string end_text(const LogEnd& end) {
  return "entry " + std::to_string(end.last.value) + " of term " + std::to_string(end.term.value);
}

}  // namespace

RoundNumber newest_commit(SimBroker& broker) { return journal_of(broker).highest; }

void erase_commits(SimBroker& broker, RoundNumber after, RoundNumber last) {
  const store::JournalScan scan = journal_of(broker);
  std::vector<store::ScannedRound> rounds = scan.replaced;
  for (const store::ChainLink& link : scan.chain) {
    if (link.found) rounds.push_back(*link.found);
  }
  for (const auto& one : scan.earlier) rounds.push_back(one.second);
  for (size_t file = 0; file < scan.files.size(); ++file) {
    std::vector<uint8_t> content = broker.disk().bytes_of(scan.files[file].path);
    bool has_changed = false;
    for (const store::ScannedRound& round : rounds) {
      if (round.file != file || round.fixed.number <= after || round.fixed.number > last) continue;
      std::ranges::fill(std::span(content).subspan(round.position, round.fixed.total_bytes), 0);
      has_changed = true;
    }
    if (has_changed) broker.disk().put(scan.files[file].path, content);
  }
  broker.note_rot();
}

bool erase_recent_commits(SimBroker& broker, Dice& dice) {
  const std::vector<store::ChainLink> chain = journal_of(broker).chain;
  store::FakeDisk image = image_of(broker);
  const auto end = store::read_end_record(image, broker.store_id());
  if (!end.ok() || !*end) return false;
  const bool loses_end = dice.percent(40);
  // The last one may be torn, so an intact one must follow a hole.
  const size_t kept = loses_end ? 0 : 2 + dice.below(3);
  const size_t lost = 2 + dice.below(dice.percent(50) ? 6 : 60);
  if (chain.size() <= kept + lost) return false;
  RoundNumber after = chain[chain.size() - 1 - kept - lost].number;
  if (loses_end) after = std::min(after, (*end)->head.fixed.number.previous());
  erase_commits(broker, after, chain[chain.size() - 1 - kept].number);
  return true;
}

void corrupt_all_copies(store::FakeDisk& disk, const std::string& segment, uint64_t position) {
  const std::vector<uint8_t> content = disk.bytes_of(segment);
  // The entry's header has its index and checksums.
  const std::string_view header =
      text_of(content).substr(text_of(content).rfind("SL\x01", position), kEntryHeaderBytes);
  for (const std::string& path : disk.files()) {
    if (!path.ends_with(".jnl")) continue;
    const std::vector<uint8_t> journal = disk.bytes_of(path);
    for (size_t at = text_of(journal).find(header); at != std::string_view::npos;
         at = text_of(journal).find(header, at + 1))
      disk.flip(path, at);
  }
  disk.flip(segment, position);
}

Promises promises_of(SimBroker& broker) {
  store::FakeDisk image = broker.disk();
  image.lose_unflushed();
  Dice dice(1);
  Promises promises{broker.store_id(), {}};
  const auto opened = store::Store::open(broker.config().store, image, dice, promises.store);
  if (!opened.ok()) return promises;
  for (const auto& [uid, state] : (*opened)->replicas()) {
    if (!state.fault) promises.replicas[uid] = store::ReplicaSummary::of(state);
  }
  return promises;
}

std::string broken_promise(const Promises& promises, SimBroker& broker) {
  if (!broker.is_up() || broker.store_id() != promises.store) return {};
  for (const auto& [uid, now] : broker.store().replicas()) {
    const auto found = promises.replicas.find(uid);
    if (found == promises.replicas.end() || now.fault || now.life == store::Life::kDead) continue;
    const store::ReplicaSummary& was = found->second;
    const bool keeps_vote = was.vote == Uid{} || now.vote == was.vote || now.vote == uid;
    // A group commit that was being written may have replaced entries by those of an older term.
    const bool keeps_end = std::max(now.end(), now.had) >= was.end ||
                           (!now.is_short() && now.end().term < was.end.term &&
                            was.end.term < now.term && now.term < was.term.plus(1000));
    if (now.term < was.term || (now.term == was.term && !keeps_vote) || !keeps_end)
      return "I65: replica " + std::to_string(uid.value) + " on " + broker.host() +
             " has forgotten a promise: " +
             (keeps_end ? "a term or a vote"
                        : "it had " + end_text(was.end) + ", and has " + end_text(now.end()));
  }
  return {};
}

}  // namespace strandlog::sim
