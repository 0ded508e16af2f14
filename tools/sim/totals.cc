// Sums by the names that workers use.
#include "tools/sim/totals.h"

#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <vector>

#include "tests/sim/plan.h"

namespace strandlog::sim {
namespace {

using Json = nlohmann::ordered_json;

// What each must have looked at in a run of so many seeds; none of them needs luck for that.
constexpr uint64_t kSeedsForAllLooks = 20;
constexpr uint64_t kSeedsForAllFaults = 100;
constexpr std::array kLooks = {"promises_checked",  "votes_checked",     "replicas_compared",
                               "entries_compared",  "deletions_checked", "followers_cut_off",
                               "catalogs_compared", "resources_checked", "admissions_checked",
                               "marks_checked",     "votes_seen",        "ends_seen",
                               "records_read",      "fetches_checked"};
// One seed in ten draws no faults, one in seven retention by time, one in four a group of
// consumers: a hundred without one of these are one chance in 37 000.
constexpr uint64_t kSeedsForRareLooks = 100;
constexpr std::array kRareLooks = {"undisturbed", "commits_seen", "trims_seen", "repeats_checked",
                                   "kafka_checked"};

void add_all(const Json& line, const char* part, std::map<std::string, uint64_t>& into) {
  if (!line.contains(part)) return;
  for (const auto& [name, value] : line[part].items()) into[name] += value.get<uint64_t>();
}

}  // namespace

void Totals::add(const Json& line) {
  ++seeds_;
  ahead_.insert(line["seed"].get<uint64_t>());
  while (ahead_.erase(next_) > 0) ++next_;
  broken_ += line["violations"].empty() ? 0 : 1;
  for (const auto& [name, value] : line.items()) {
    bool is_sum = name != "seed" && name != "memory_kept" && value.is_number_unsigned();
    if (is_sum) sums_[name] += value.get<uint64_t>();
  }
  if (line.contains("memory_kept")) {
    least_kept_ = std::min(least_kept_, line["memory_kept"].get<uint64_t>());
    most_kept_ = std::max(most_kept_, line["memory_kept"].get<uint64_t>());
  }
  add_all(line, "marks", marks_);
  add_all(line, "faults", faults_);
  add_all(line, "effects", effects_);
}

uint64_t Totals::of(const std::string& name) const {
  auto found = sums_.find(name);
  return found == sums_.end() ? 0 : found->second;
}

double Totals::speed(double seconds, unsigned jobs) const {
  return static_cast<double>(of("virtual_ms")) / 1000 / seconds / jobs;
}

void Totals::print_json(double seconds, unsigned jobs) const {
  Json all = {{"seeds", seeds_}, {"broken", broken_}};
  all["seeds_per_minute"] = static_cast<double>(seeds_) * 60 / seconds;
  all["virtual_seconds_per_second_and_job"] = speed(seconds, jobs);
  all["next_seed"] = next_;
  for (const auto& [name, value] : sums_) all[name] = value;
  all["faults"] = faults_;
  all["effects"] = effects_;
  all["marks"] = marks_;
  std::printf("%s\n", all.dump().c_str());
}

void Totals::print(double seconds, unsigned jobs, uint64_t last) const {
  std::printf("%" PRIu64 " seeds, %" PRIu64 " broke a promise; %" PRIu64
              " records acknowledged, %" PRIu64 " failed\n",
              seeds_, broken_, of("acked"), of("failed"));
  std::printf("%" PRIu64 " acknowledgements and %" PRIu64 " votes looked up on the disks, %" PRIu64
              " replicas compared, %" PRIu64 " ends asked for, %" PRIu64 " operations\n",
              of("promises_checked"), of("votes_checked"), of("replicas_compared"), of("ends_seen"),
              of("operations"));
  std::printf("%" PRIu64 " catalogs compared, %" PRIu64 " ends told to clients, %" PRIu64
              " times looked who is admitted, %" PRIu64 " times what is used\n",
              of("catalogs_compared"), of("marks_checked"), of("admissions_checked"),
              of("resources_checked"));
  std::printf("%" PRIu64 " records read, %" PRIu64 " commits of groups, %" PRIu64
              " starts on full disks excused\n",
              of("records_read"), of("commits_seen"), of("full_disks_not_started_on"));
  std::printf("%" PRIu64 " batches acknowledged again, %" PRIu64
              " fetches behind an acknowledgement\n",
              of("repeats_checked"), of("fetches_checked"));
  for (Fault fault : all_faults()) {
    auto found = faults_.find(name_of(fault));
    if (found == faults_.end()) {
      std::printf("  %-12s not drawn\n", name_of(fault));
    } else {
      std::printf("  %-12s %" PRIu64 "\n", name_of(fault), found->second);
    }
  }
  std::printf("what they did:");
  for (const auto& [name, count] : effects_) std::printf(" %s=%" PRIu64, name.c_str(), count);
  std::printf("\n");
  if (most_kept_ > 0) {
    std::printf("memory in use between two seeds: %" PRIu64 " to %" PRIu64 " KiB\n",
                least_kept_ >> 10, most_kept_ >> 10);
  }
  print_marks(marks_);
  print_what_is_left(last);
  std::printf("%.0f seeds a minute, %.0f virtual seconds a second and job\n",
              static_cast<double>(seeds_) * 60 / seconds, speed(seconds, jobs));
}

void Totals::print_what_is_left(uint64_t last) const {
  if (next_ > last) return;
  if (next_ == first_) return (void)std::printf("seed %" PRIu64 " did not run\n", next_);
  std::printf("all up to %" PRIu64 " ran; go on with --from %" PRIu64 "\n", next_ - 1, next_);
}

size_t Totals::report_idle() const {
  if (seeds_ < kSeedsForAllLooks) return 0;
  std::vector<const char*> looks(kLooks.begin(), kLooks.end());
  if (seeds_ >= kSeedsForRareLooks) looks.insert(looks.end(), kRareLooks.begin(), kRareLooks.end());
  size_t idle = 0;
  for (const char* look : looks) {
    if (of(look) > 0) continue;
    std::fprintf(stderr, "%s is 0 over %" PRIu64 " seeds: a checker does not look any more\n", look,
                 seeds_);
    ++idle;
  }
  if (seeds_ < kSeedsForAllFaults) return idle;
  for (const std::string& nothing : without_effect(faults_, effects_)) {
    std::fprintf(stderr, "%s over %" PRIu64 " seeds\n", nothing.c_str(), seeds_);
    ++idle;
  }
  return idle;
}

size_t Totals::report_wrong_marks() const {
  std::vector<std::string> wrong = wrong_marks(marks_);
  for (const std::string& line : wrong) std::fprintf(stderr, "%s\n", line.c_str());
  return wrong.size();
}

}  // namespace strandlog::sim
