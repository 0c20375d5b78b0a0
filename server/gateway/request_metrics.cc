#include "server/gateway/request_metrics.h"

#include <string>
#include <string_view>

#include "server/observability/metrics_page.h"

namespace kvd::gateway {
namespace {

std::string OpOf(size_t kind) {
  return std::string(node::kKindNames.at(kind));
}

}  // namespace

RequestMetrics::Begun RequestMetrics::Begin(const node::Operation& operation, Instant now) {
  const Begun begun{
      .kind = static_cast<size_t>(KindOf(operation)), .bytes = node::SizeOf(operation), .at = now};
  in_flight_.Add(1);
  in_flight_bytes_.Add(begun.bytes);
  return begun;
}

void RequestMetrics::End(const Begun& begun, std::optional<Reason> refused, Instant now) {
  in_flight_.Subtract(1);
  in_flight_bytes_.Subtract(begun.bytes);
  took_.at(begun.kind).Observe(now - begun.at);
  Count(begun.kind, refused);
}

void RequestMetrics::Count(size_t kind, std::optional<Reason> refused) {
  ended_.at(kind).at(refused ? static_cast<size_t>(*refused) : kReasons).Add();
}

Durations RequestMetrics::TookOf(bool writes) const {
  Durations all;
  for (size_t number = 0; number < kKinds; ++number) {
    const auto kind = static_cast<node::Kind>(number);
    const bool is_read =
        kind == node::Kind::kGet || kind == node::Kind::kScan || kind == node::Kind::kRead;
    if (kind != node::Kind::kAdmin && is_read != writes) all.Add(took_.at(number).value());
  }
  return all;
}

// Exports zero counts too, because Prometheus's rate() misses the first event of a new series.
void RequestMetrics::AddTo(observability::MetricsPage& page) const {
  for (size_t kind = 0; kind <= kKinds; ++kind) {
    const std::string op = kind == kMalformed ? "malformed" : OpOf(kind);
    for (size_t reason = 0; reason <= kReasons; ++reason) {
      if (kind == kMalformed && reason == kReasons) continue;
      const std::string_view name =
          reason == kReasons ? "OK" : ReasonName(static_cast<Reason>(reason));
      page.AddCounter("kvd_rpc_requests_total",
                      "Operations of clients that were answered, by the reason for which they were "
                      "refused; OK if they were not.",
                      ended_.at(kind).at(reason).value(),
                      {{"op", op}, {"reason", std::string(name)}});
    }
  }
  uint64_t unknown = 0;
  for (const auto& of_kind : ended_) {
    unknown += of_kind.at(static_cast<size_t>(Reason::kOutcomeUnknown)).value();
  }
  page.AddCounter("kvd_partition_unknown_outcomes_total",
                  "Operations whose clients were told that nobody knows whether they were applied.",
                  unknown);
  for (size_t kind = 0; kind < kKinds; ++kind) {
    page.AddHistogram("kvd_rpc_request_seconds",
                      "Time from an operation's arrival at this node to its answer, wherever its "
                      "owner is; refused ones included.",
                      took_.at(kind).value(), {{"op", OpOf(kind)}});
  }
  page.AddGauge("kvd_rpc_inflight_operations", "Operations of clients that are not answered yet.",
                in_flight_.value());
  page.AddGauge("kvd_rpc_inflight_bytes",
                "Memory held by operations of clients that are not answered yet.",
                in_flight_bytes_.value());
}

}  // namespace kvd::gateway
