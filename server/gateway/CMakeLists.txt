kvd_module(server/gateway
  SOURCES activity.cc audit.cc authorizer.cc client_certificates.cc fair_limit.cc fair_queue.cc
          gateway.cc port_watches.cc recorder.cc request_metrics.cc watch_gateway.cc
  DEPS kvd::common kvd::config kvd::node kvd::observability kvd::runtime kvd::security
       absl::any_invocable absl::flat_hash_map absl::synchronization
  PRIVATE fmt::fmt)
