kvd_test(observability_test EXCEPTIONS
  SOURCES http_message_test.cc http_server_test.cc line_logger_test.cc line_writer_test.cc metrics_page_test.cc
          metrics_test.cc process_metrics_test.cc
  DEPS kvd::observability kvd_test_support)
