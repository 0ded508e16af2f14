// The metric families, and where their values come from.
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "base/printable.h"
#include "base/version.h"
#include "broker/common/counters.h"
#include "broker/http/cluster_reader.h"
#include "broker/http/metric_writer.h"
#include "broker/http/monitoring.h"

namespace strandlog::http {
namespace {

constexpr std::chrono::milliseconds kOwnStatusTimeout{3000};
// A scrape does not wait longer for another broker.
constexpr std::chrono::milliseconds kLagTimeout{400};
// Series with a topic or a group in their labels. The smaller ones are summed under kOther.
constexpr size_t kMaxTopicSeries = 100;
constexpr size_t kMaxLagSeries = 200;
constexpr const char* kOther = "__other";

void add_status(MetricWriter& out, std::map<std::string, uint64_t> counters) {
  for (const auto& [counter, name, help] : broker::kStatusMetrics) {
    const double per_unit = std::string_view(counter).ends_with("_us") ? 1e6 : 1;
    out.add(name, help, static_cast<double>(counters[counter]) / per_unit);
  }
  out.add("clock_skew_seconds",
          "How far this broker's clock is from the cluster's, if that exceeds clock.max.skew.",
          static_cast<double>(counters["clock_skew_ms"]) / 1000);
  out.add(
      "event_loop_busy_seconds_total",
      "Time in which the event loop did not wait. At a rate near 1, the loop limits the broker.",
      static_cast<double>(counters["loop_busy_us_total"]) / 1e6);
  constexpr std::string_view kPrefix = "events_", kSuffix = "_total";
  for (const auto& [name, count] : counters) {
    if (!name.starts_with(kPrefix)) continue;
    std::string event = name.substr(kPrefix.size(), name.size() - kPrefix.size() - kSuffix.size());
    std::ranges::replace(event, '_', '-');
    out.add("events_total", "Events since the broker started, by name.", count, {{"event", event}});
  }
}

void add_conditions(MetricWriter& out, const std::vector<Condition>& current) {
  for (const ConditionKind& kind : kConditionKinds) {
    const Condition one = Condition::of(kind, "");
    out.add("condition", "1 while the broker has this lasting fault.",
            static_cast<double>(std::ranges::count(current, one.name, &Condition::name)),
            {{"condition", one.name}, {"runbook", one.runbook}});
  }
}

void add_durations(MetricWriter& out, Metrics& metrics) {
  for (const auto& [key, requests] : metrics.requests) {
    const MetricWriter::Labels labels = {{"protocol", std::string(key.first)},
                                         {"request", std::string(key.second)}};
    out.add("requests_total", "Requests that have ended, by protocol and type.",
            requests.duration_us.count(), labels);
    out.add("request_duration_seconds",
            "Time from a request to its response. A fetch includes its wait for records.",
            requests.duration_us, labels);
    if (key.first != "native") continue;
    out.add("request_failures_total", "Native requests that failed as a whole, by type.",
            requests.failures, labels);
  }
  out.add("flush_duration_seconds", "Time to write and flush one group commit.",
          metrics.histograms[broker::kJournalWriteHistogram]);
}

void add_cluster(MetricWriter& out, const BrokerSurvey& survey, std::atomic<bool>& was_ready) {
  const auto& [facts, found] = survey;
  out.add("info", "Always 1. The labels describe the broker.", 1.0,
          {{"broker", std::to_string(facts.broker.value)},
           {"rack", facts.rack},
           {"version", kVersion}});
  out.add("ready", "1 while /health/ready succeeds.",
          check_readiness(survey, was_ready) == broker::Readiness::kReady ? 1.0 : 0.0);
  out.add("controller", "1 on the broker that is the controller.", facts.is_controller ? 1.0 : 0.0);
  out.add("balancing_paused", "1 while balancing is paused.",
          facts.is_balancing_paused ? 1.0 : 0.0);
  out.add("brokers", "Brokers in the cluster.", facts.brokers);
  out.add("brokers_reachable", "Brokers that this broker can reach, including itself.",
          facts.reachable_brokers);
  out.add("topics", "Topics in the cluster.", facts.topics);
  out.add("partitions", "Partitions in the cluster.", facts.partitions);
  out.add("offline_partitions", "Partitions of the cluster whose leader this broker cannot reach.",
          found.offline);
  out.add("under_replicated_partitions",
          "Partitions led by this broker with a replica that is missing or not in sync.",
          found.under_replicated);
  out.add("replicas_lagging", "Replicas on this broker that are catching up.", found.lagging);
  out.add("replicas_rebuilding", "Replicas that this broker has lost and is rebuilding.",
          found.rebuilding);
  out.add("rebuild_size_bytes", "Size of the partitions that this broker is copying to others.",
          found.move_bytes);
  out.add("rebuild_remaining_bytes", "Bytes that this broker still has to copy to others.",
          found.move_bytes_left);
  out.add("log_bytes", "Size of all replicas on this broker.", found.log_bytes);
}

/// Keeps the `limit` largest values, and adds the others to the key `other`. A higher `priority`
/// comes first.
template <class Key>
std::map<Key, uint64_t> limited(const std::map<Key, uint64_t>& values, size_t limit,
                                const Key& other, std::map<Key, int64_t> priority = {}) {
  std::vector<std::pair<Key, uint64_t>> ranked(values.begin(), values.end());
  std::ranges::stable_sort(ranked, std::greater(), [&](const auto& one) {
    return std::pair(priority[one.first], one.second);
  });
  std::map<Key, uint64_t> kept;
  for (size_t i = 0; i < ranked.size(); ++i)
    kept[i < limit ? ranked[i].first : other] += ranked[i].second;
  return kept;
}

void add_topic_sizes(MetricWriter& out, const broker::PartitionSurvey& found) {
  for (const auto& [topic, bytes] :
       limited<std::string>(found.topic_bytes, kMaxTopicSeries, kOther)) {
    out.add("topic_bytes", "Size of the topic's partitions that this broker leads.", bytes,
            {{"topic", topic}});
  }
  for (const auto& [topic, bytes] :
       limited<std::string>(found.topic_remote_bytes, kMaxTopicSeries, kOther)) {
    out.add("topic_remote_bytes",
            "Size in the archive of the tiered partitions that this broker leads.", bytes,
            {{"topic", topic}});
  }
}

void add_lag(MetricWriter& out, Gateway& gateway, const BrokerSurvey& survey) {
  Coordinators coordinated;
  for (const wire::TopicPartition& partition : survey.partitions.coordinated)
    coordinated[partition] = survey.facts.broker;
  bool is_complete = true;
  auto read = ClusterReader(gateway, kLagTimeout).groups(coordinated, is_complete);
  is_complete = is_complete && read.ok();
  const auto groups = read.ok() ? std::move(*read) : std::vector<GroupDetails>();
  using GroupTopic = std::pair<std::string, std::string>;
  std::map<GroupTopic, uint64_t> lags;
  std::map<GroupTopic, int64_t> last_used;  // consumers that have just crashed matter too
  uint64_t members = 0;
  for (const GroupDetails& group : groups) {
    members += group.state.members.size();
    const std::string name = printable(group.state.name);  // two names must not become one series
    for (const auto& position : group.positions) {
      lags[{name, position.topic}] += position.lag;
      last_used[{name, position.topic}] =
          group.state.members.empty() ? group.state.used_ms : INT64_MAX;
      is_complete = is_complete && position.end;
    }
  }
  out.add("groups", "Consumer groups that this broker coordinates.", uint64_t{groups.size()});
  out.add("group_members", "Members of those groups.", members);
  out.add("group_lag_complete", "0 if a broker did not respond, so that some lag is missing.",
          is_complete ? 1.0 : 0.0);
  for (const auto& [key, lag] :
       limited<GroupTopic>(lags, kMaxLagSeries, {kOther, kOther}, std::move(last_used))) {
    out.add("group_lag_records", "Records of the topic that the group has not committed.", lag,
            {{"group", key.first}, {"topic", key.second}});
  }
}

void add_queues(MetricWriter& out, const Metrics& metrics) {
  constexpr size_t kMaxQueueSeries = 500;
  std::map<std::string, QueueCounts> shown;
  std::vector<std::pair<std::string, QueueCounts>> ranked(metrics.queues.begin(),
                                                          metrics.queues.end());
  std::ranges::stable_sort(ranked, std::greater(), [](const auto& queue) {
    return std::pair(queue.second.in_flight > 0, queue.second.unfinished());
  });
  for (const auto& [name, counts] : ranked)
    shown[shown.size() < kMaxQueueSeries ? printable(name) : kOther].add(counts);
  for (const auto& [name, counts] : shown) {
    for (const auto& [state, records] :
         {std::pair("waiting", counts.waiting), std::pair("in_flight", counts.in_flight),
          std::pair("delayed", counts.delayed), std::pair("dying", counts.dying),
          std::pair("dead", counts.dead)}) {
      out.add("queue_records", "Records of the queue in the partitions that this broker leads.",
              records, {{"queue", name}, {"state", state}});
    }
    out.add("queue_revivable_records", "Dead ones of them that wait for a redrive.",
            counts.revivable, {{"queue", name}});
    out.add("queue_oldest_age_seconds",
            "Age of the oldest of them that is unfinished and not delayed.",
            static_cast<double>(counts.oldest_ms) / 1000, {{"queue", name}});
  }
}

void add_links(MetricWriter& out, const Metrics& metrics) {
  for (const auto& [name, counts] : metrics.links) {
    out.add("link_partitions", "Partitions of the link that this broker leads.", counts.partitions,
            {{"link", name}});
    out.add("link_failing_partitions",
            "Partitions of the link that this broker leads and cannot copy now.", counts.failing,
            {{"link", name}});
    out.add("link_lag_offsets",
            "Offsets that this broker has seen at the link's source and not committed yet.",
            counts.lag, {{"link", name}});
    out.add("link_lag_seconds",
            "Time since this broker's slowest partition of the link last had all of the source's "
            "records.",
            static_cast<double>(counts.lag_ms) / 1000, {{"link", name}});
  }
}

void add_process(MetricWriter& out) {
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  out.add("cpu_seconds_total", "User and system CPU time of the broker.",
          seconds(usage.ru_utime) + seconds(usage.ru_stime));
  uint64_t pages = 0, resident_pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> resident_pages;
  out.add("resident_memory_bytes", "Resident memory of the broker.",
          resident_pages * static_cast<uint64_t>(getpagesize()));
}

}  // namespace

Result<std::string> metrics_page(Gateway& gateway, std::atomic<bool>& was_ready) {
  ASSIGN(const BrokerSurvey survey, survey_broker(gateway));
  Metrics metrics;
  TRY(gateway.inspect([&](const broker::Inspector& inspector) { metrics = inspector.metrics(); }));
  ASSIGN(auto status,
         ClusterReader(gateway, kOwnStatusTimeout).call<wire::StatusAnswer>(wire::StatusRequest{}));
  MetricWriter out;
  add_cluster(out, survey, was_ready);
  add_durations(out, metrics);
  add_status(out, std::move(status.counters));
  add_conditions(out, status.conditions);
  add_topic_sizes(out, survey.partitions);
  add_lag(out, gateway, survey);
  add_queues(out, metrics);
  add_links(out, metrics);
  add_process(out);
  return out.text();
}

}  // namespace strandlog::http
