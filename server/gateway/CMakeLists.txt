kvd_module(server/gateway
  SOURCES authorizer.cc gateway.cc port_watches.cc request_metrics.cc watch_gateway.cc
  DEPS kvd::common kvd::config kvd::node kvd::observability kvd::runtime kvd::security
       absl::synchronization
  PRIVATE fmt::fmt)
