#include "broker/link/source_changes.h"

namespace strandlog::broker {

void SourceChanges::note(const SyncRound& round) {
  std::map<LinkSubject, uint64_t> digests;
  for (const auto& [partition, end] : round.source_ends)
    digests[LinkSubject::topic(partition.topic)] += end.value + 1;
  for (const auto& [group, digest] : round.positions) digests[LinkSubject::group(group)] = digest;
  std::erase_if(seen_, [&](const auto& one) { return !digests.contains(one.first); });
  const Time now = round.context.turn.now;
  for (const auto& [subject, digest] : digests) {
    Seen& seen = seen_.try_emplace(subject, Seen{digest, now}).first->second;
    if (seen.digest != digest) seen = {digest, now, true};
  }
}

std::optional<std::string> SourceChanges::since(
    Time since, const std::function<bool(const LinkSubject&)>& matters) const {
  std::optional<std::string> why;
  for (const auto& [subject, seen] : seen_) {
    if (seen.at <= since || !matters(subject)) continue;
    if (seen.has_changed)
      return subject.text() + (subject.kind == LinkSubject::Kind::kTopic
                                   ? " was just written at the source: stop its producers"
                                   : " has just committed at the source: stop its consumers");
    why = "the source has not been watched for long enough";
  }
  return why;
}

}  // namespace strandlog::broker
