#include "tests/sim/backup_checker.h"

#include "store/archive/verifier.h"
#include "tests/sim/bank_workload.h"

namespace strandlog::sim {

BackupChecker::BackupChecker(SimCluster& cluster, SimBucket& bucket, std::string topic)
    : cluster_(cluster), bucket_(bucket), topic_(std::move(topic)) {
  bucket.on_new_object = [this](const std::string& url) { on_new_object(url); };
}

void BackupChecker::on_new_object(const std::string& url) {
  if (url.find("/owners/") != std::string::npos)
    claimed_at_.try_emplace(url, cluster_.schedule().now());
  const auto name = store::PointName::parse(url);
  if (!name) return;
  points_.push_back({*name, claimed_at_[name->archive.owners() + store::sortable(name->number - 1)],
                     bucket_.objects});
  verify_bucket();
}

void BackupChecker::verify_bucket() {
  store::ArchiveVerifier verifier(bucket_);
  for (const auto& name :
       store::parse_point_names(bucket_.list(store::points_url(kUrl, "").value()).value()))
    CHECK(verifier.verify(name).ok());
  for (const std::string& problem : verifier.totals().problems)
    cluster_.violated("I45: " + problem);
}

void BackupChecker::create_point() {
  bucket_.fault_percent = 0;
  bucket_.is_down = false;
  const Time requested = cluster_.schedule().now();
  client::BackupDescription last;
  const bool is_created = cluster_.wait_for(120'000, [&] {
    cluster_.run_ms(100);
    const auto now = cluster_.admin().backup({wire::BackupRequest::Action::kCreate, last.wanted});
    if (now.ok()) last = *now;
    if (last.is_created() && !last.old.empty()) last = {};
    return last.is_created();
  });
  if (!is_created)
    return cluster_.violated("I24: no restore point after healing: " +
                             last.error.value_or(client::Error{}).text);
  for (Point& point : points_) {
    if (point.name.number == last.points.back().number) point.begun_after = requested;
  }
}

void BackupChecker::restore_all(uint64_t seed) {
  verify_bucket();
  Dice dice(seed);
  for (size_t i = 0; i < points_.size() && cluster_.violations().empty(); ++i) {
    Restored restored = restore_and_read(points_[i].objects, points_[i].name, dice.fork());
    const auto stored =
        store::RestorePoint::decode(points_[i].objects.at(points_[i].name.url())).value();
    if (restored.problems.empty()) compare(points_[i], stored, restored);
    if (restored.problems.empty() && stored.describe_old(0).empty()) BankWorkload::audit(restored);
    for (const std::string& problem : restored.problems)
      cluster_.violated("I44: restore point " + std::to_string(points_[i].name.number) + ": " +
                        problem);
  }
}

int64_t BackupChecker::start_of(const Place& where) const {
  Offset highest;
  for (const auto& broker : cluster_.brokers()) {
    if (!broker->is_up()) continue;
    for (const auto& [uid, log] : broker->store().replicas()) {
      if (Place{log.spec.topic_name, static_cast<int32_t>(log.spec.partition)} != where) continue;
      highest = std::max({highest, log.start.first_readable(),
                          log.trims.empty() ? Offset{} : log.trims.back().start.first_readable()});
    }
  }
  return static_cast<int64_t>(highest.value);
}

void BackupChecker::compare(const Point& point, const store::RestorePoint& stored,
                            Restored& restored) const {
  // An old partition must have what the restore point of its time had.
  std::map<Place, Time> old;
  for (const store::TopicPoint& topic : stored.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (!topic.partitions[i].old_ms) continue;
      Time& due = old[{topic.name, static_cast<int32_t>(i)}];
      for (const Point& earlier : points_) {
        if (earlier.name.time_ms == topic.partitions[i].old_ms) due = earlier.begun_after;
      }
    }
  }
  for (const auto& [where, partition] : restored.partitions) {
    if (partition.end < static_cast<int64_t>(kLossMarkerOffsets))
      restored.problems.push_back(where.topic +
                                  " would use offsets again, or has an open transaction");
    if (where.topic == topic_ && partition.start > start_of(where))
      restored.problems.push_back(topic_ + " starts later than its source ever did");
  }
  for (const Sent& sent : cluster_.history().sent) {
    if (sent.where.topic != topic_ || sent.outcome != Sent::Outcome::kAcked ||
        sent.acks != client::Acks::kAll)
      continue;
    const Restored::Partition& partition = restored.partitions[sent.where];
    const auto next = partition.records.lower_bound(sent.offset);
    const Time begun_after = old.contains(sent.where) ? old[sent.where] : point.begun_after;
    const bool is_due = sent.completed < begun_after || next != partition.records.end();
    if (!is_due || sent.offset < partition.start) continue;
    if (next == partition.records.end() || next->first != sent.offset ||
        brief(next->second.value.value_or("")) != sent.value)
      return restored.problems.push_back("it lacks the record at offset " +
                                         std::to_string(sent.offset));
  }
}

}  // namespace strandlog::sim
