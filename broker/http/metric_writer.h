// MetricWriter: collects samples, and writes them in Prometheus's text format.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/metrics.h"

namespace strandlog::http {

/// Every name gets the prefix "strandlog_". A name that ends in "_total" is a counter, and any
/// other a gauge. Label values may hold any bytes.
class MetricWriter {
 public:
  using Labels = std::map<std::string, std::string>;

  MetricWriter();
  ~MetricWriter();

  void add(std::string_view name, std::string_view help, double value, const Labels& labels = {});
  void add(std::string_view name, std::string_view help, uint64_t value,
           const Labels& labels = {}) {
    add(name, help, static_cast<double>(value), labels);
  }
  /// Writes it in seconds.
  void add(std::string_view name, std::string_view help, const Histogram& micros,
           const Labels& labels = {});
  std::string text() const;

 private:
  struct Families;
  std::unique_ptr<Families> families_;
};

}  // namespace strandlog::http
