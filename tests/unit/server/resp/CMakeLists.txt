kvd_test(resp_test
  SOURCES codec_test.cc commands_test.cc failover_test.cc fake_backend.cc sandbox_test.cc
          large_values_test.cc long_work_test.cc script_store_test.cc script_test.cc
          listing_test.cc long_reply_test.cc
          hyperloglog_test.cc pause_test.cc recent_commits_test.cc retry_test.cc
          flush_test.cc group_commit_test.cc pop_notes_test.cc
          round_test.cc session_test.cc settler_test.cc wait_test.cc waiters_test.cc
          collection_test.cc pages_test.cc tree_test.cc types_test.cc groups_test.cc
          database_test.cc info_test.cc keyspace_events_test.cc pubsub_test.cc slow_commands_test.cc
  DEPS kvd::resp absl::strings)
kvd_link_first(resp_test resp)

kvd_test(resp_socket_test
  SOURCES polled_socket_test.cc
  DEPS kvd::resp kvd::machine kvd_test_support OpenSSL::SSL)
