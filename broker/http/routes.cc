#include "broker/http/routes.h"

#include <algorithm>

#include "broker/http/api.h"
#include "broker/http/console_files.h"
#include "broker/http/monitoring.h"
#include "wire/host_address.h"

namespace strandlog::http {
namespace {

using Path = std::vector<std::string>;
using std::chrono::milliseconds;

constexpr milliseconds kApiTimeout{2000};
constexpr milliseconds kProbeLifetime{50};
constexpr milliseconds kPageLifetime{500};
constexpr milliseconds kLongestLifetime{5000};
constexpr size_t kMaxCached = 256;

bool is_api(const Path& path) { return path.size() >= 3 && path[0] == "api" && path[1] == "v1"; }

bool names_this_machine(const std::string& host) {
  const auto parsed = wire::parse_host_port(host);
  const std::string& name = parsed.ok() ? parsed->host : host;
  return name.empty() || name == "localhost" || wire::is_ip_address(name);
}

Error no_such_page() {
  return {Code::kNotFound, "no such page: see /, /api/v1/topics, /metrics or /health/ready"};
}

Response console_file(const Path& path) {
  static const std::map<std::string_view, const char*> kTypes = {
      {"html", "text/html; charset=utf-8"},
      {"js", "text/javascript; charset=utf-8"},
      {"css", "text/css; charset=utf-8"},
      {"svg", "image/svg+xml"}};
  const auto file = console_files().find(path.empty() ? "index.html" : path.front());
  if (path.size() > 1 || file == console_files().end()) return error_response(no_such_page());
  const auto& [name, content] = *file;
  return make_response(200, kTypes.at(name.substr(name.rfind('.') + 1)), std::string(content));
}

Result<Json> call_endpoint(ClusterReader& cluster, const Target& target) {
  static const std::map<std::string, Result<Json> (*)(ClusterReader&)> kCollections = {
      {"health", get_health}, {"brokers", get_brokers},   {"topics", get_topics},
      {"groups", get_groups}, {"rebuilds", get_rebuilds}, {"balance", get_balance},
      {"events", get_events}};
  const Path path(target.path.begin() + 2, target.path.end());
  const auto collection = kCollections.find(path[0]);
  if (path.size() == 1 && collection != kCollections.end()) return collection->second(cluster);
  if (path.size() == 2 && path[0] == "topics") return get_topic(cluster, path[1]);
  if (path.size() == 2 && path[0] == "groups") return get_group(cluster, path[1]);
  if (path.size() == 3 && path[0] == "topics" && path[2] == "records")
    return get_records(cluster, path[1], target.query);
  return no_such_page();
}

}  // namespace

Queue Routes::queue_of(const Request& request) const {
  const Path& path = request.target.path;
  if (path == Path{"health", "ready"}) return Queue::kProbe;
  if (path == Path{"metrics"}) return Queue::kMetrics;
  return is_api(path) ? Queue::kApi : Queue::kImmediate;
}

Response Routes::handle(const Request& request) {
  const Target& target = request.target;
  const Queue queue = queue_of(request);
  const bool shows_names = queue == Queue::kApi || queue == Queue::kMetrics;
  if (shows_names && is_loopback_ && !names_this_machine(request.host)) {
    return error_response(
        {Code::kDenied,
         "on a loopback address, the Host header must be localhost or an IP address"});
  }
  switch (queue) {
    case Queue::kProbe:
      return cached(target, kProbeLifetime, [this] { return readiness(); });
    case Queue::kMetrics:
      return cached(target, kPageLifetime, [this] { return metrics(); });
    case Queue::kApi:
      if (target.path.size() == 5) return api(target);  // records depend on the query
      return cached(target, kPageLifetime, [&] { return api(target); });
    case Queue::kImmediate:
      break;
  }
  if (target.path != Path{"health", "live"}) return console_file(target.path);
  return gateway_.is_live() ? make_response(200, kPlainText, "live\n")
                            : make_response(503, kPlainText, "the event loop has stalled\n");
}

Response Routes::readiness() {
  const auto survey = survey_broker(gateway_);
  const std::string why = survey.ok() ? why_not_ready(*survey, was_ready_) : survey.error().text;
  if (!why.empty()) return make_response(503, kPlainText, why + "\n");
  return make_response(200, kPlainText, "ready\n");
}

Response Routes::metrics() {
  auto page = metrics_page(gateway_, was_ready_);
  if (!page.ok()) return error_response(page.error());
  return make_response(200, "text/plain; version=0.0.4; charset=utf-8", std::move(*page));
}

Response Routes::api(const Target& target) {
  ClusterReader cluster(gateway_, kApiTimeout);
  const auto document = call_endpoint(cluster, target);
  return document.ok() ? json_response(*document) : error_response(document.error());
}

Response Routes::cached(const Target& target, milliseconds lifetime,
                        const std::function<Response()>& make) {
  const auto began = Gateway::Clock::now();
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(cache_, [&](const auto& entry) { return entry.second.expires <= began; });
    const auto found = cache_.find(target.path);
    if (found != cache_.end()) return found->second.response;
  }
  Response response = make();
  const auto now = Gateway::Clock::now();
  const auto kept =
      std::clamp<Gateway::Clock::duration>(4 * (now - began), lifetime, kLongestLifetime);
  const std::lock_guard lock(mutex_);
  if (cache_.size() < kMaxCached) cache_[target.path] = {response, now + kept};
  return response;
}

}  // namespace strandlog::http
