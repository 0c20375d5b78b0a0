kvd_test(gateway_test
  SOURCES activity_test.cc audit_test.cc fair_queue_test.cc
          authorizer_test.cc request_budget_test.cc request_metrics_test.cc response_budget_test.cc
          client_certificates_test.cc
  DEPS kvd::gateway)
