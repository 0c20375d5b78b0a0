kvd_test(gateway_test
  SOURCES authorizer_test.cc request_budget_test.cc request_metrics_test.cc response_budget_test.cc
  DEPS kvd::gateway)
