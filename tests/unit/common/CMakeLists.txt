kvd_test(common_test
  SOURCES bytes_test.cc durations_test.cc hash_test.cc key_placement_test.cc key_range_test.cc
          event_log_test.cc manual_page_test.cc names_test.cc refusal_test.cc uuid_test.cc
  DEPS kvd::common)
