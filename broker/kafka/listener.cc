#include "broker/kafka/listener.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "broker/common/counters.h"

namespace strandlog::broker {
namespace {
// Bounds on one turn's work, so that Raft's heartbeats leave in time.
constexpr size_t kConnectionsPerTurn = 512;
constexpr size_t kBytesPerTurn = 8u << 20;
constexpr size_t kRequestsPerVisit = 64;
constexpr size_t kBytesPerVisit = 2u << 20;

constexpr int64_t kSweepConnectionsMs = 1000;
constexpr int64_t kStalledReaderMs = 5000;
constexpr int64_t kLogClosedMs = 1000;
}  // namespace

void KafkaListener::receive() {
  if (!port_.server) return;
  port_.server->poll(events_);
  if (port_.passwords) port_.passwords->poll();
  for (const StreamEvent& event : events_) {
    const StreamId stream = event.stream;
    if (event.kind == StreamEvent::Kind::kOpened) open(event);
    const auto entry = connections_.find(stream);
    if (entry == connections_.end()) continue;
    entry->second.connection->on_event(event.kind);
    if (event.kind == StreamEvent::Kind::kWritable && entry->second.counted.unsent > 0)
      responding_.insert(stream);
    enqueue(stream);
  }
  events_.clear();
  if (std::exchange(was_ready_, backend_.is_ready()) != backend_.is_ready()) {
    for (const auto& [stream, entry] : connections_) enqueue(stream);
  }
  if (backend_.now() >= next_sweep_) sweep();
  size_t bytes = 0;
  size_t left = std::min(queue_.size(), kConnectionsPerTurn);
  // Responses leave at the end of a turn. After a full turn, the next has only small requests, so
  // that those which arrived meanwhile do not wait for a second large one.
  const size_t budget = was_full_ ? 0 : kBytesPerTurn;
  for (; left > 0 && bytes < budget; --left) {
    const StreamId stream = queue_.front();
    queue_.pop_front();
    bytes += start_requests(stream);
    shed_slow_senders();
  }
  was_full_ = bytes >= kBytesPerTurn;
  // The others keep their places. A small request need not wait for the large ones before it.
  for (size_t i = 0; i < left; ++i) start_small_request(queue_[i]);
}

void KafkaListener::close_all() {
  if (!port_.server) return;
  port_.server->poll(events_);
  for (const StreamEvent& event : std::exchange(events_, {})) {
    if (event.kind == StreamEvent::Kind::kOpened) port_.server->close(event.stream);
  }
  while (!connections_.empty())
    close(connections_.begin()->first, {Code::kClosed, "the broker is stopping"});
}

void KafkaListener::open(const StreamEvent& event) {
  const StreamId stream = event.stream;
  auto& connection = connections_[stream].connection;
  connection = std::make_unique<KafkaConnection>(backend_, port_, event,
                                                 [this, stream] { responding_.insert(stream); });
  if (++connections_by_host_[connection->host()] <= backend_.config().kafka.max_connections_per_ip)
    return;
  conditions_.raise(condition_kind("connections-refused"),
                    "refuses Kafka connections from " + connection->host() +
                        ", which has reached max.connections.per.ip");
  close(stream, {Code::kBusy, "its address has reached max.connections.per.ip"});
}

void KafkaListener::report_refusals() {
  const uint64_t refusals =
      backend_.metrics().counters[counter_name("kafka_connections_refused_total")];
  if (std::exchange(refusals_reported_, refusals) == refusals) return;
  std::string cause =
      "refuses Kafka connections: it has reached max.connections or its open-file limit";
  const auto most = std::ranges::max_element(connections_by_host_, {},
                                             [](const auto& host) { return host.second; });
  if (most != connections_by_host_.end())
    cause += ", and " + most->first + " holds " + std::to_string(most->second) + " of them";
  conditions_.raise(condition_kind("connections-refused"), cause);
}

void KafkaListener::start_small_request(StreamId stream) {
  const auto found = connections_.find(stream);
  if (found == connections_.end() || found->second.counted.receiving > 0) return;
  KafkaConnection::Allowance allowed = allowance();
  allowed.may_pipeline = allowed.may_read_large = allowed.may_decode_large = false;
  const auto started = found->second.connection->start_next(allowed);
  if (!started.ok()) return close(stream, started.error());
  recount(found->second, found->second.connection->usage());
  if (*started) ++requests_total_;
}

// Requests that may wait for minutes get only half of the memory, so that others need not wait for
// them.
KafkaConnection::Allowance KafkaListener::allowance() const {
  const uint64_t limit = backend_.config().kafka.max_in_flight_bytes;
  return {.may_pipeline = total_.in_flight < kMaxPipelinedBytes,
          .is_short_of_memory = has_too_much_unsent(),
          .may_read_large = total_.waiting + total_.in_flight < limit,
          .may_decode_large = total_.decoded < limit,
          .may_wait_long = total_.decoded < limit / 2};
}

void KafkaListener::wake_starved() {
  if (starved_.empty()) return;
  const KafkaConnection::Allowance allowed = allowance();
  std::erase_if(starved_, [&](StreamId stream) {
    const auto entry = connections_.find(stream);
    if (entry == connections_.end()) return true;
    if (!(entry->second.counted.waiting > 0 ? allowed.may_decode_large : allowed.may_read_large))
      return false;
    entry->second.is_starved = false;
    enqueue(stream);
    return true;
  });
}

void KafkaListener::enqueue(StreamId stream) {
  if (!std::exchange(connections_.at(stream).is_queued, true)) queue_.push_back(stream);
}

size_t KafkaListener::start_requests(StreamId stream) {
  const auto found = connections_.find(stream);
  if (found == connections_.end()) return 0;
  Entry& entry = found->second;
  entry.is_queued = false;
  size_t bytes = 0;
  for (size_t count = 0; count < kRequestsPerVisit && bytes < kBytesPerVisit; ++count) {
    const auto started = entry.connection->start_next(allowance());
    if (!started.ok()) {
      close(stream, started.error());
      return bytes;
    }
    recount(entry, entry.connection->usage());
    if (entry.connection->waits_for_memory() && !std::exchange(entry.is_starved, true))
      starved_.push_back(stream);
    if (!*started) return bytes;
    ++requests_total_;
    bytes += **started;
  }
  enqueue(stream);
  return bytes;
}

void KafkaListener::respond() {
  if (!port_.server) return;
  backend_.scheduler().run(backend_.now());
  for (const StreamId stream : std::exchange(responding_, {})) {
    const auto found = connections_.find(stream);
    if (found == connections_.end()) continue;
    Entry& entry = found->second;
    if (const auto flushed = entry.connection->flush(); !flushed.ok()) {
      close(stream, flushed.error());
      continue;
    }
    recount(entry, entry.connection->usage());
    if (entry.connection->has_input()) enqueue(stream);
    shed_slow_readers();
  }
  wake_starved();
}

Time KafkaListener::next_deadline() const {
  return queue_.empty() && responding_.empty() ? backend_.scheduler().next_deadline() : Time{};
}

uint64_t KafkaListener::list_connections(uint64_t after,
                                         std::vector<wire::Connection>& page) const {
  for (auto next = connections_.upper_bound({after}); next != connections_.end(); ++next) {
    page.push_back(next->second.connection->describe());
    if (page.size() == wire::ListConnectionsAnswer::kPage) return next->first.value;
  }
  return 0;
}

void KafkaListener::recount(Entry& entry, KafkaConnection::Usage usage) {
  total_.receiving += usage.receiving - entry.counted.receiving;
  total_.waiting += usage.waiting - entry.counted.waiting;
  total_.decoded += usage.decoded - entry.counted.decoded;
  total_.unsent_copies += usage.unsent_copies - entry.counted.unsent_copies;
  total_.in_flight += usage.in_flight - entry.counted.in_flight;
  total_.unsent += usage.unsent - entry.counted.unsent;
  entry.counted = usage;
}

void KafkaListener::close(StreamId stream, const Error& why) {
  Entry& entry = connections_.at(stream);
  if (why.code != Code::kClosed) {
    ++backend_.metrics().counters[counter_name("kafka_connections_dropped_total")];
    if (backend_.now() >= next_log_) {
      next_log_ = backend_.now().plus_ms(kLogClosedMs);
      LOG(kWarn, "closing a Kafka connection", kv("client", entry.connection->host()),
          kv("why", why.text));
    }
  }
  recount(entry, {});
  if (--connections_by_host_.at(entry.connection->host()) == 0)
    connections_by_host_.erase(entry.connection->host());
  connections_.erase(stream);
}

// A well-behaved client sends a request at once, so it is never the one that has taken longest.
void KafkaListener::shed_slow_senders() {
  const KafkaConfig& config = backend_.config().kafka;
  const size_t limit = 2 * std::max(config.max_in_flight_bytes, config.max_request_bytes);
  while (total_.receiving + total_.waiting > limit) {
    const auto slowest = std::ranges::min_element(connections_, {}, [](const auto& entry) {
      const KafkaConnection::Usage& usage = entry.second.counted;
      return usage.receiving + usage.waiting > 0 ? entry.second.connection->receiving_since()
                                                 : Time{INT64_MAX};
    });
    close(slowest->first,
          {Code::kBusy, "incomplete requests use too much memory, and this one is the oldest"});
  }
}

// A small request can have a large response. The client that has read least recently loses its own.
void KafkaListener::shed_slow_readers() {
  while (total_.unsent_copies > 2 * backend_.config().kafka.max_unsent_bytes) {
    const auto slowest = std::ranges::min_element(connections_, {}, [](const auto& entry) {
      return entry.second.counted.unsent_copies > 0 ? entry.second.connection->written_at()
                                                    : Time{INT64_MAX};
    });
    if (slowest->second.counted.unsent_copies == total_.unsent_copies) return;
    close(slowest->first,
          {Code::kBusy, "unsent responses use too much memory, and this client is the slowest"});
  }
}

void KafkaListener::sweep() {
  next_sweep_ = backend_.now().plus_ms(kSweepConnectionsMs);
  report_refusals();
  for (auto next = connections_.begin(); next != connections_.end();) {
    const auto& [stream, entry] = *next++;
    const bool is_stalled =
        entry.counted.unsent > 0 &&
        backend_.now() >= entry.connection->written_at().plus_ms(kStalledReaderMs);
    if (is_stalled && has_too_much_unsent()) {
      close(stream,
            {Code::kBusy, "unsent responses use too much memory, and this client is not reading"});
    } else if (const auto in_time = entry.connection->check_timeouts(); !in_time.ok()) {
      close(stream, in_time.error());
    }
  }
  backend_.metrics().counters[counter_name("kafka_connections")] = connections_.size();
  backend_.metrics().counters[counter_name("kafka_buffered_bytes")] =
      total_.receiving + total_.waiting + total_.in_flight + total_.unsent;
}

}  // namespace strandlog::broker
