#include "server/rpc/services/activity_call.h"

#include <string>

#include "server/runtime/steady_clock.h"

namespace kvd::rpc {
namespace {

void FillRates(const gateway::ActivityReport::Rates& rates, pb::GetActivityResponse::Rates& out) {
  out.set_reads(rates.reads);
  out.set_writes(rates.writes);
  out.set_bytes(rates.bytes);
  out.set_refused(rates.refused);
}

void FillRow(const gateway::ActivityReport::Row& row, pb::GetActivityResponse::Row& out) {
  out.set_name(row.name);
  FillRates(row.rates, *out.mutable_rates());
  out.set_source(row.source);
  out.set_source_accesses(row.source_accesses);
}

void FillCache(const CacheNeeds& needs, pb::GetActivityResponse::Cache& out) {
  out.set_size_bytes(needs.size_bytes);
  out.set_for_filters_bytes(needs.for_filters_bytes);
  out.set_for_reads_bytes(needs.for_reads_bytes);
}

void FillCertificate(const security::NamedValidity& certificate,
                     pb::GetActivityResponse::Certificate& out) {
  out.set_name(certificate.name);
  out.set_expires_unix_seconds(certificate.validity.expires.time_since_epoch().count());
}

void FillExpiring(const ClientPort& port, const std::string& node,
                  pb::GetActivityResponse::ExpiringCertificates& out) {
  const auto now = gateway::CertificateTime();
  const auto own = port.credentials.current();
  if (own->validity().EndsSoon(now)) FillCertificate({node, own->validity()}, *out.add_nodes());
  for (const auto& each : security::ExpiringAuthorities(*own, now)) {
    FillCertificate(each, *out.add_authorities());
  }
  for (const auto& each : port.gateway.client_certificates().Expiring(*port.gateway.rules(), now)) {
    FillCertificate(each, *out.add_clients());
  }
}

}  // namespace

void GetActivity(ActivityCall& call, ClientPort& port, const AdminService::Tuning& tuning) {
  const Caller caller = port.CallerOf(call.context());
  if (const auto refusal = port.gateway.Admit(caller, {"see who is busy", security::kNeedsAdmin})) {
    return call.Finish(ToGrpc(*refusal));
  }
  const auto report = port.gateway.activity().Report(runtime::SteadyClock().Now());
  const auto rules = port.gateway.rules();
  pb::GetActivityResponse& response = call.response();
  response.set_node(tuning.node);
  FillCache(tuning.cache_needs(), *response.mutable_cache());
  if (port.credentials.has_tls()) {
    FillExpiring(port, tuning.node, *response.mutable_expiring_certificates());
  }
  FillRates(report.total, *response.mutable_total());
  for (const auto& row : report.clients) FillRow(row, *response.add_clients());
  for (const auto& row : report.keys) {
    if (caller && rules->WhyNot(*caller, {"get", security::kNeedsRead, row.name})) {
      response.set_hidden_accesses(response.hidden_accesses() + row.rates.accesses());
    } else {
      FillRow(row, *response.add_keys());
    }
  }
  call.Finish(grpc::Status::OK);
}

}  // namespace kvd::rpc
