#include "server/gateway/activity.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "server/observability/metrics_page.h"

namespace kvd::gateway {
namespace {

constexpr size_t kSampledSeconds = 4;  // With the current one.

// No cluster takes longer keys, but a refused request may have one.
constexpr size_t kLongestSampledKey = 4096;

void AddAccess(const SampledAccess& access, double rate, ActivityReport::Rates& rates) {
  (access.writes ? rates.writes : rates.reads) += rate;
  rates.bytes += rate * static_cast<double>(access.bytes);
  if (access.is_refused) rates.refused += rate;
}

// Sums of accesses by a name. The strings must outlive it.
class Ranking {
 public:
  void Add(std::string_view name, std::string_view source, const SampledAccess& access,
           double rate) {
    Sum& sum = sums_[name];
    AddAccess(access, rate, sum.rates);
    sum.sources[source] += rate;
  }

  [[nodiscard]] std::vector<ActivityReport::Row> Top() const {
    using Row = ActivityReport::Row;
    constexpr size_t kRows = ActivitySampler::kRows;
    std::vector<Row> rows;
    for (const auto& [name, sum] : sums_) {
      const auto source =
          std::ranges::max_element(sum.sources, {}, [](const auto& each) { return each.second; });
      rows.push_back({std::string(name), sum.rates, std::string(source->first), source->second});
    }
    std::ranges::sort(rows, std::greater(), [](const Row& row) { return row.rates.accesses(); });
    if (rows.size() <= 2 * kRows) return rows;
    std::ranges::nth_element(rows.begin() + kRows, rows.begin() + 2 * kRows, rows.end(),
                             std::greater(), [](const Row& row) { return row.rates.bytes; });
    rows.resize(2 * kRows);
    return rows;
  }

 private:
  struct Sum {
    ActivityReport::Rates rates;
    std::map<std::string_view, double> sources;
  };

  absl::flat_hash_map<std::string_view, Sum> sums_;
};

}  // namespace

SampledAccess::SampledAccess(const Origin& origin, std::string_view its_key, uint64_t its_weight)
    : client(origin.client()),
      host(origin.host),
      key(its_key.size() <= kLongestSampledKey ? its_key : ""),
      weight(its_weight) {}

void ActivitySampler::Add(SampledAccess access) {
  const absl::MutexLock lock(&mu_);
  seconds_.back().accesses.push_back(std::move(access));
}

void ActivitySampler::Tick(Instant now) {
  const absl::MutexLock lock(&mu_);
  accesses_ = ((accesses_ >> 32U) + 1) << 32U;
  seconds_.push_back({now, {}});
  if (seconds_.size() > kSampledSeconds) seconds_.pop_front();
}

ActivityReport ActivitySampler::Report(Instant now) {
  std::deque<Second> seconds;
  {
    const absl::MutexLock lock(&mu_);
    seconds = seconds_;
  }
  const double span =
      std::max(std::chrono::duration<double>(now - seconds.front().began).count(), 1.0);
  ActivityReport::Rates total;
  Ranking keys;
  Ranking clients;
  for (const Second& second : seconds) {
    for (const SampledAccess& access : second.accesses) {
      const double rate = static_cast<double>(access.weight) / span;
      AddAccess(access, rate, total);
      clients.Add(access.client, access.host, access, rate);
      if (!access.key.empty()) keys.Add(access.key, access.client, access, rate);
    }
  }
  return {total, keys.Top(), clients.Top()};
}

void ActivitySampler::AddTo(observability::MetricsPage& page, Instant now) {
  const ActivityReport report = Report(now);
  const auto share_of_first = [&](const std::vector<ActivityReport::Row>& rows) {
    return rows.empty() ? 0 : rows.front().rates.accesses() / report.total.accesses();
  };
  page.AddGauge("kvd_rpc_busiest_key_ratio",
                "The busiest key's share of the accesses of the last seconds, from a sample.",
                share_of_first(report.keys));
  page.AddGauge("kvd_rpc_busiest_client_ratio", "The same for the busiest client.",
                share_of_first(report.clients));
}

}  // namespace kvd::gateway
