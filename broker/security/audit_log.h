// AuditLog: the events about failed logins, denials and administrative changes.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "broker/common/event_reporter.h"
#include "broker/common/principal.h"
#include "broker/common/token_bucket.h"

namespace strandlog::broker {

/// A client must not be able to flood the log or push other events out. So a refusal is reported
/// once in 10 s, and all of one kind are limited together. The counters miss none, and the next
/// event says how many were left out. Changes are never left out.
class AuditLog {
 public:
  static constexpr TokenBucket::Rate kRefusalsReported{2, 100};
  static constexpr int64_t kRepeatMs = 10'000;

  AuditLog(const Turn& turn, Metrics& metrics, EventReporter& reporter)
      : turn_(turn), metrics_(metrics), reporter_(reporter) {}

  /// `user` is empty unless it is the name of a user: people type passwords into the wrong field.
  void login_failed(const char* port, const std::string& host, const std::string& user,
                    const std::string& why);
  void denied(const Principal& principal, const std::string& operation,
              const std::string& resource);
  void changed(const Principal& principal, const std::string& change, std::string_view result);

 private:
  struct Limit {
    TokenBucket bucket;
    std::map<std::string, Time> reported;  ///< until when each refusal is not repeated
    uint64_t left_out = 0;
  };

  void report_refusal(Limit& limit, const EventKind& kind, std::vector<LogField> fields);

  const Turn& turn_;
  Metrics& metrics_;
  EventReporter& reporter_;
  Limit logins_;
  Limit denials_;
};

}  // namespace strandlog::broker
