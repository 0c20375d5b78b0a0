kvd_test(rpc_test
  SOURCES connection_limiter_test.cc connections_test.cc convert_client_test.cc
          convert_forward_test.cc convert_membership_test.cc convert_peer_test.cc
          convert_raft_test.cc convert_ranges_test.cc
          convert_scan_test.cc convert_transaction_test.cc
          convert_parts_test.cc convert_watch_test.cc convert_write_test.cc decompression_test.cc
          errors_test.cc event_loop_test.cc far_wire.cc file_budget_test.cc flood_meter_test.cc
          fragment_window_test.cc frame_queue_test.cc goaway_test.cc multiplexer_test.cc
          handover_test.cc health_service_test.cc library_log_test.cc lingering_close_test.cc
          links_test.cc links_world.cc
          pipeline_flow_test.cc read_ahead_test.cc refusals_test.cc response_timeout_test.cc
  DEPS kvd::rpc kvd::storage kvd_memory_storage kvd_test_support PkgConfig::ZLIB)
target_link_options(rpc_test PRIVATE LINKER:--wrap=accept4)  # See connection_limiter_test.cc.
