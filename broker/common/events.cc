// A queue bounded in bytes; see events.h.
#include "broker/common/events.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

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

std::string counter_name(const EventKind& kind) {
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
  bytes_ += weight_of(event);
  kept_.push_back(std::move(event));
  for (; bytes_ > kMostBytes; kept_.pop_front()) bytes_ -= weight_of(kept_.front());
  ++told_;
  ++counters_[counter_name(kind)];
  if (kind.level < log_level()) return;
  fields.push_back(kv("event", kind.name));
  log_event(kind.level, kind.text, fields);
}

wire::EventsAnswer Events::answer(const wire::EventsRequest& request) const {
  const uint64_t known = request.series == series_ ? std::min(request.after, told_) : 0;
  const uint64_t given = std::min<uint64_t>(told_ - known, kept_.size());
  return {.broker = {},
          .series = series_,
          .last = told_,
          .missed = told_ - known - given,
          .events = {kept_.end() - static_cast<ptrdiff_t>(given), kept_.end()}};
}

}  // namespace strandlog::broker
