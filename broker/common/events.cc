// A queue bounded in bytes; see events.h.
#include "broker/common/events.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

/// Of a full buffer.
constexpr size_t kBytesForRefusals = Events::kMostBytes / 4;

/// In memory, about; less on the wire.
size_t weight_of(const wire::Event& event) {
  constexpr size_t kMapNode = 96;
  size_t bytes = sizeof event + event.name.size() + event.text.size();
  for (const auto& [key, value] : event.fields) bytes += kMapNode + key.size() + value.size();
  return bytes;
}

std::string level_name(LogLevel level) {
  if (level == LogLevel::kError) return "error";
  return level == LogLevel::kWarn ? "warn" : "info";
}

std::string counter_of_event(const EventKind& kind) {
  std::string name = "events_" + std::string(kind.name) + "_total";
  std::replace(name.begin(), name.end(), '-', '_');
  return name;
}

}  // namespace

void Events::tell(int64_t wall_ms, const EventKind& kind, std::vector<LogField> fields) {
  wire::Event event{
      wall_ms, level_name(kind.level), std::string(kind.name), std::string(kind.text), {}};
  for (const LogField& one : fields)
    event.fields.emplace(one.key, one.value.substr(0, kLongestValue));
  const bool is_refusal =
      kind.name == events::kLoginFailed.name || kind.name == events::kAccessDenied.name;
  Queue& queue = is_refusal ? refusals_ : others_;
  queue.bytes += weight_of(event);
  queue.events.emplace_back(++told_, std::move(event));
  while (refusals_.bytes + others_.bytes > kMostBytes) {
    Queue& shrinking = refusals_.bytes > kBytesForRefusals ? refusals_ : others_;
    shrinking.bytes -= weight_of(shrinking.events.front().second);
    shrinking.events.pop_front();
  }
  ++counters_[counter_of_event(kind)];
  if (kind.level < log_level()) return;
  fields.push_back(kv("event", kind.name));
  log_event(kind.level, kind.text, fields);
}

wire::EventsAnswer Events::answer(const wire::EventsRequest& request) const {
  const uint64_t known = request.series == series_ ? std::min(request.after, told_) : 0;
  std::map<uint64_t, const wire::Event*> newer;
  for (const Queue* queue : {&refusals_, &others_}) {
    for (auto one = queue->events.rbegin(); one != queue->events.rend() && one->first > known;
         ++one)
      newer[one->first] = &one->second;
  }
  wire::EventsAnswer answer{{}, series_, told_, told_ - known - newer.size(), {}};
  for (const auto& [number, event] : newer) answer.events.push_back(*event);
  return answer;
}

}  // namespace strandlog::broker
