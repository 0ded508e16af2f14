#include "broker/http/metric_writer.h"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <array>
#include <limits>
#include <vector>

#include "base/printable.h"

namespace strandlog::http {
namespace {

constexpr std::array<uint64_t, 14> kBucketsUs = {250,     500,       1000,      2500,      5000,
                                                 10'000,  25'000,    50'000,    100'000,   250'000,
                                                 500'000, 1'000'000, 2'500'000, 10'000'000};

double seconds(uint64_t micros) { return static_cast<double>(micros) / 1e6; }

}  // namespace

struct MetricWriter::Families {
  prometheus::ClientMetric& add(std::string_view name, std::string_view help,
                                prometheus::MetricType type, const Labels& labels) {
    const auto [place, is_new] = places.try_emplace(std::string(name), all.size());
    if (is_new) all.push_back({"strandlog_" + place->first, std::string(help), type, {}});
    prometheus::ClientMetric& sample = all[place->second].metric.emplace_back();
    for (const auto& [label, value] : labels) sample.label.push_back({label, printable(value)});
    return sample;
  }

  std::vector<prometheus::MetricFamily> all;
  std::map<std::string, size_t> places;
};

MetricWriter::MetricWriter() : families_(std::make_unique<Families>()) {}

MetricWriter::~MetricWriter() = default;

void MetricWriter::add(std::string_view name, std::string_view help, double value,
                       const Labels& labels) {
  if (name.ends_with("_total")) {
    families_->add(name, help, prometheus::MetricType::Counter, labels).counter.value = value;
  } else {
    families_->add(name, help, prometheus::MetricType::Gauge, labels).gauge.value = value;
  }
}

void MetricWriter::add(std::string_view name, std::string_view help, const Histogram& micros,
                       const Labels& labels) {
  auto& histogram = families_->add(name, help, prometheus::MetricType::Histogram, labels).histogram;
  histogram.sample_count = micros.count();
  histogram.sample_sum = seconds(micros.sum());
  for (const uint64_t limit : kBucketsUs)
    histogram.bucket.push_back({micros.count_up_to(limit), seconds(limit)});
  histogram.bucket.push_back({micros.count(), std::numeric_limits<double>::infinity()});
}

std::string MetricWriter::text() const {
  return prometheus::TextSerializer().Serialize(families_->all);
}

}  // namespace strandlog::http
