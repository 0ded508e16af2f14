#include "broker/http/routes.h"

#include <algorithm>
#include <thread>

#include "base/option_types.h"
#include "broker/http/api.h"
#include "broker/http/browser_guard.h"
#include "broker/http/console_files.h"
#include "broker/http/monitoring.h"

namespace strandlog::http {
namespace {

using Path = std::vector<std::string>;
using std::chrono::milliseconds;

constexpr milliseconds kApiTimeout{2000};
constexpr milliseconds kActionTimeout{10'000}, kActionLeaderWait{8000};
constexpr milliseconds kProbeLifetime{50};
constexpr milliseconds kPageLifetime{500};
constexpr milliseconds kLongestLifetime{5000};
constexpr size_t kMaxCached = 256;

bool is_api(const Path& path) { return path.size() >= 3 && path[0] == "api" && path[1] == "v1"; }

bool is_session(const Path& path) { return path == Path{"api", "v1", "session"}; }

/// The other endpoints show a caller only what its permissions cover.
bool is_about_cluster(const Path& path) {
  return !is_api(path) ||
         (path[2] != "topics" && path[2] != "groups" && path[2] != "transactions" &&
          path[2] != "queues" && path[2] != "settings");
}

Error needs_tls() { return {Code::kUnsupported, "this page needs TLS: use https://"}; }

/// Such as /api/v1/topics/NAME/records.
bool is_part(const Path& path, const char* collection, const char* part) {
  return is_api(path) && path.size() == 5 && path[2] == collection && path[4] == part;
}

using PostHandler = Result<Json> (*)(ClusterReader&, const std::string& name,
                                     const std::string& body);

bool is_search(const Path& path) { return is_part(path, "topics", "search"); }

/// Null if a POST to the path changes nothing.
PostHandler post_handler_of(const Path& path) {
  if (path == Path{"api", "v1", "topics"})
    return [](ClusterReader& cluster, const std::string&, const std::string& body) {
      return post_topic(cluster, body);
    };
  if (path == Path{"api", "v1", "settings"})
    return [](ClusterReader& cluster, const std::string&, const std::string& body) {
      return post_defaults(cluster, body);
    };
  if (is_part(path, "topics", "settings")) return post_settings;
  if (is_part(path, "topics", "records")) return post_record;
  if (is_part(path, "queues", "configs")) return post_queue_configs;
  if (is_part(path, "queues", "redrive")) return post_redrive;
  if (is_part(path, "queues", "cancel")) return post_cancel;
  if (is_part(path, "queues", "make-due")) return post_make_due;
  if (is_part(path, "queues", "purge")) return post_purge;
  return is_part(path, "groups", "offsets") ? post_offsets : nullptr;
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

Result<Json> call_endpoint(ClusterReader& cluster, decoding::RecordDecoder* decoder,
                           const Target& target) {
  static const std::map<std::string, Result<Json> (*)(ClusterReader&)> kCollections = {
      {"health", get_health},     {"brokers", get_brokers},
      {"topics", get_topics},     {"groups", get_groups},
      {"queues", get_queues},     {"transactions", get_transactions},
      {"rebuilds", get_rebuilds}, {"balance", get_balance},
      {"users", get_users},       {"acls", get_acls},
      {"events", get_events},     {"backups", get_backups},
      {"links", get_links},       {"connections", get_connections},
      {"settings", get_defaults}};
  const Path path(target.path.begin() + 2, target.path.end());
  const auto collection = kCollections.find(path[0]);
  if (path.size() == 1 && collection != kCollections.end()) return collection->second(cluster);
  if (path.size() == 2 && path[0] == "runbooks") return get_runbook(path[1]);
  if (path.size() == 2 && path[0] == "topics") return get_topic(cluster, path[1]);
  if (path.size() == 2 && path[0] == "links") return get_link(cluster, path[1]);
  if (path.size() == 2 && path[0] == "groups") return get_group(cluster, path[1]);
  if (path.size() == 2 && path[0] == "queues") return get_queue(cluster, path[1], "");
  if (path.size() == 4 && path[0] == "queues" && path[2] == "jobs")
    return get_queue(cluster, path[1], path[3]);
  if (is_part(target.path, "topics", "settings")) return get_topic_settings(cluster, path[1]);
  if (is_part(target.path, "topics", "groups")) return get_groups_of_topic(cluster, path[1]);
  if (is_part(target.path, "topics", "records"))
    return get_records(cluster, decoder, path[1], target.query);
  return no_such_page();
}

/// A new leader may not have committed all that the search's cursor covers.
Result<Json> search_patiently(ClusterReader& cluster, decoding::RecordDecoder* decoder,
                              const Request& request) {
  constexpr milliseconds kPause{25};
  for (const auto deadline = Gateway::Clock::now() + ClusterReader::kLeaderWait;;
       std::this_thread::sleep_for(kPause)) {
    auto found = post_search(cluster, decoder, request.target.path[3], request.body);
    if (found.ok() || found.error().code != Code::kStale || Gateway::Clock::now() >= deadline)
      return found;
  }
}

}  // namespace

Queue Routes::queue_of(const Request& request) const {
  const Path& path = request.target.path;
  if (path == Path{"health", "ready"} || path == Path{"health", "retired"}) return Queue::kProbe;
  if (path == Path{"metrics"}) return Queue::kMetrics;
  if (request.method == Method::kPost && post_handler_of(path)) return Queue::kActions;
  return is_api(path) ? Queue::kApi : Queue::kImmediate;
}

Response Routes::handle(const Request& request) {
  const Target& target = request.target;
  const bool is_post =
      request.method == Method::kPost && (post_handler_of(target.path) || is_search(target.path));
  if (request.method != Method::kGet && !is_session(target.path) && !is_post)
    return error_response(wrong_method());
  const Queue queue = queue_of(request);
  if (queue == Queue::kProbe)
    return cached(target, {}, kProbeLifetime,
                  [&] { return target.path.back() == "ready" ? readiness() : retired_brokers(); });
  const bool is_public = target.path == Path{"health", "live"} ||
                         (queue == Queue::kMetrics && policy_.has_open_metrics);
  if (!is_public && !request.client.denial.empty())
    return error_response({Code::kDenied, request.client.denial});
  if (queue != Queue::kImmediate) return protected_page(request);
  if (target.path == Path{"health", "live"}) {
    return gateway_.is_live() ? make_response(200, kPlainText, "live\n")
                              : make_response(503, kPlainText, "the event loop has stalled\n");
  }
  if (!request.client.is_encrypted && !admits_anonymous()) return error_response(needs_tls(), 403);
  return console_file(target.path);
}

Response Routes::protected_page(const Request& request) {
  const Target& target = request.target;
  const auto caller = caller_of(request);
  if (!caller.ok()) {
    static const std::map<Code, unsigned> kStatuses = {
        {Code::kDenied, 401}, {Code::kUnsupported, 403}, {Code::kBusy, 429}};
    const auto status = kStatuses.find(caller.error().code);
    return error_response(caller.error(), status == kStatuses.end() ? 503 : status->second);
  }
  const bool is_anonymous = caller->principal.kind == broker::Principal::Kind::kAnonymous;
  if (is_anonymous) {
    if (const auto named = check_host(request, policy_.allowed_hosts); !named.ok())
      return error_response(named.error());
  }
  if (is_session(target.path)) return session(request, *caller);
  if (request.method == Method::kPost) return post(request, *caller);
  if (!is_about_cluster(target.path)) {
    if (is_part(target.path, "topics", "records"))
      return api(target, caller->principal);  // records depend on the query
    return cached(target, *caller, kPageLifetime, [&] { return api(target, caller->principal); });
  }
  if (!is_anonymous) {
    const auto allowed = ClusterReader(gateway_, kApiTimeout, caller->principal)
                             .require(broker::Access::cluster(security::Operation::kDescribe));
    if (!allowed.ok()) return error_response(allowed.error());
  }
  return cached(target, {}, kPageLifetime, [&] {
    return is_api(target.path) ? api(target, broker::Principal::broker()) : metrics();
  });
}

Result<Caller> Routes::caller_of(const Request& request) {
  const Caller anonymous{broker::Principal::served(security::kAnonymous, request.client.address)};
  const bool has_credentials =
      request.client.is_encrypted &&
      (!request.authorization.empty() || request.client.certificate.was_sent());
  if (admits_anonymous() && !has_credentials) return anonymous;
  if (policy_.has_open_metrics && !is_api(request.target.path)) return anonymous;
  if (!request.client.is_encrypted) return needs_tls();
  return logins_.authenticate(request);
}

bool Routes::may_write(const Caller& caller) const {
  return caller.principal.kind != broker::Principal::Kind::kAnonymous ||
         policy_.allows_anonymous_writes;
}

Response Routes::post(const Request& request, const Caller& caller) {
  const Path& path = request.target.path;
  const bool is_change = !is_search(path);
  if (is_change && !may_write(caller))
    return error_response({Code::kDenied, "changes need a login, or http.anonymous.writes=true"});
  if (const auto same = check_same_origin(request); !same.ok()) return error_response(same.error());
  // Otherwise the waits of queued actions would add up.
  const auto queued =
      std::chrono::duration_cast<milliseconds>(std::chrono::steady_clock::now() - request.arrived);
  const milliseconds leader_wait = std::max(kActionLeaderWait - queued, ClusterReader::kLeaderWait);
  ClusterReader cluster(gateway_, is_change ? kActionTimeout : kApiTimeout, caller.principal,
                        is_change ? leader_wait : ClusterReader::kLeaderWait);
  const auto document =
      is_change ? post_handler_of(path)(cluster, path.size() > 3 ? path[3] : "", request.body)
                : search_patiently(cluster, policy_.decoder, request);
  if (!document.ok()) return error_response(document.error());
  if (is_change) {
    const std::lock_guard lock(mutex_);
    cache_.clear();  // the caller's next page must show the change
  }
  return json_response(*document);
}

Response Routes::session(const Request& request, const Caller& caller) {
  if (caller.principal.kind == broker::Principal::Kind::kAnonymous)
    return json_response({{"user", nullptr}, {"writes", may_write(caller)}});
  Json document = {{"user", caller.principal.name}, {"writes", may_write(caller)}};
  if (request.method == Method::kPost) {
    // A token must not renew itself, or outlive the certificate of its connection.
    if (!lowercase(request.authorization).starts_with("basic "))
      return error_response(
          {Code::kInvalidArgument, "a session begins with a user name and a password"});
    const auto token = logins_.open_session(caller.login);
    if (!token.ok()) return error_response(token.error());
    document["token"] = *token;
  }
  if (request.method == Method::kDelete) {
    if (const auto closed = logins_.close_session(request); !closed.ok())
      return error_response(closed.error());
  }
  return json_response(document);
}

Response Routes::readiness() {
  const auto survey = survey_broker(gateway_);
  if (!survey.ok()) return make_response(503, kPlainText, survey.error().text + "\n");
  const broker::Readiness found = check_readiness(*survey, was_ready_);
  return make_response(found == broker::Readiness::kReady ? 200 : 503, kPlainText,
                       readiness_text(found, *survey) + "\n");
}

// Only a broker that follows a controller knows that nothing has been placed there since.
Response Routes::retired_brokers() {
  broker::BrokerFacts facts;
  const auto done = gateway_.inspect([&](const auto& inspector) { facts = inspector.facts(); });
  if (!done.ok()) return make_response(503, kPlainText, done.error().text + "\n");
  if (facts.stage.phase != BrokerPhase::kReady)
    return make_response(503, kPlainText, facts.stage.text + "\n");
  std::string lines;
  for (const BrokerId broker : facts.retired) lines += std::to_string(broker.value) + "\n";
  return make_response(200, kPlainText, std::move(lines));
}

Response Routes::metrics() {
  auto page = metrics_page(gateway_, was_ready_);
  if (!page.ok()) return error_response(page.error());
  return make_response(200, "text/plain; version=0.0.4; charset=utf-8", std::move(*page));
}

Response Routes::api(const Target& target, const broker::Principal& principal) {
  ClusterReader cluster(gateway_, kApiTimeout, principal);
  const auto document = call_endpoint(cluster, policy_.decoder, target);
  return document.ok() ? json_response(*document) : error_response(document.error());
}

Response Routes::cached(const Target& target, const Caller& caller, milliseconds lifetime,
                        const std::function<Response()>& make) {
  const bool is_user = caller.principal.kind == broker::Principal::Kind::kUser;
  const std::tuple key(target.path, caller.principal.name, is_user ? caller.principal.host : "",
                       caller.access_version);
  const auto began = Gateway::Clock::now();
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(cache_, [&](const auto& entry) { return entry.second.expires <= began; });
    const auto found = cache_.find(key);
    if (found != cache_.end()) return found->second.response;
  }
  Response response = make();
  const auto now = Gateway::Clock::now();
  const auto kept =
      std::clamp<Gateway::Clock::duration>(4 * (now - began), lifetime, kLongestLifetime);
  const std::lock_guard lock(mutex_);
  if (cache_.size() < kMaxCached) cache_[key] = {response, now + kept};
  return response;
}

}  // namespace strandlog::http
