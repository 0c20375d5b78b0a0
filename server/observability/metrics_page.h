// Builds the response to one scrape by Prometheus.
//
// Threading: confined to the thread that serves the scrape.
#pragma once

#include <prometheus/metric_family.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/durations.h"

namespace kvd::observability {

// Metrics appear in the order in which they are added. Samples with the same name form one family,
// which has the help text of the first sample.
class MetricsPage {
 public:
  using Labels = std::vector<std::pair<std::string, std::string>>;

  // REQUIRES: `name` is a valid Prometheus metric name. All samples of one name are added by the
  // same method and have different labels. `value` is a number of any type.
  void AddCounter(std::string_view name, std::string_view help, auto value,
                  const Labels& labels = {}) {
    Add(name, help, prometheus::MetricType::Counter, labels).counter.value =
        static_cast<double>(value);
  }
  void AddGauge(std::string_view name, std::string_view help, auto value,
                const Labels& labels = {}) {
    Add(name, help, prometheus::MetricType::Gauge, labels).gauge.value = static_cast<double>(value);
  }
  void AddHistogram(std::string_view name, std::string_view help, const Durations& durations,
                    const Labels& labels = {});

  // Text() returns the page in Prometheus' text format, which has this content type.
  static constexpr std::string_view kContentType = "text/plain; version=0.0.4; charset=utf-8";
  [[nodiscard]] std::string Text() const;

 private:
  [[nodiscard]] prometheus::ClientMetric& Add(std::string_view name, std::string_view help,
                                              prometheus::MetricType type, const Labels& labels);

  std::vector<prometheus::MetricFamily> families_;
};

[[nodiscard]] double Seconds(Duration duration);

}  // namespace kvd::observability
