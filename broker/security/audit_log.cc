#include "broker/security/audit_log.h"

#include <utility>

#include "broker/common/counters.h"

namespace strandlog::broker {

void AuditLog::login_failed(const char* port, const std::string& host, const std::string& user,
                            const std::string& why) {
  ++metrics_.counters[counter_name("logins_failed_total")];
  report_refusal(logins_, events::kLoginFailed,
                 {kv("port", port), kv("host", host), kv("user", user), kv("why", why)});
}

void AuditLog::denied(const Principal& principal, const std::string& operation,
                      const std::string& resource) {
  ++metrics_.counters[counter_name("requests_denied_total")];
  report_refusal(denials_, events::kAccessDenied,
                 {kv("user", principal.name), kv("host", principal.host),
                  kv("operation", operation), kv("resource", resource)});
}

void AuditLog::changed(const Principal& principal, const std::string& change,
                       std::string_view result) {
  reporter_.tell(events::kAdminChange, {kv("user", principal.name), kv("host", principal.host),
                                        kv("change", change), kv("result", result)});
}

void AuditLog::report_refusal(Limit& limit, const EventKind& kind, std::vector<LogField> fields) {
  const Time now = turn_.now;
  std::string identity;
  for (const LogField& field : fields) identity += field.value + '\n';
  const auto earlier = limit.reported.find(identity);
  if ((earlier != limit.reported.end() && now < earlier->second) ||
      limit.bucket.level(now, kRefusalsReported) < 1) {
    ++limit.left_out;
    return;
  }
  limit.bucket.take(now, kRefusalsReported, 1);
  std::erase_if(limit.reported, [now](const auto& entry) { return entry.second <= now; });
  limit.reported[identity] = now.plus_ms(kRepeatMs);
  if (limit.left_out > 0) fields.push_back(kv("left_out", std::exchange(limit.left_out, 0)));
  reporter_.tell(kind, std::move(fields));
}

}  // namespace strandlog::broker
