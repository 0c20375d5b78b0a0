kvd_room(server/rpc
  SOURCES admin_service.cc authorizer.cc calls.cc channel.cc cluster_service.cc
          connection_limiter.cc connector.cc convert_admin.cc convert_client.cc convert_forward.cc
          convert_membership.cc convert_peer.cc convert_raft.cc convert_released_forward.cc
          convert_scan.cc convert_write.cc credentials.cc directory.cc errors.cc event_loop.cc
          file_room.cc frame_queue.cc goaway.cc handover.cc health_service.cc hello_client.cc
          kv_service.cc library_log.cc link.cc links.cc peer_link.cc peer_service.cc pipeline_call.cc
          pipeline_flow.cc probe.cc refusals.cc request_metrics.cc response_timeout.cc server.cc
  DEPS kvd_proto kvd_health_proto kvd::common kvd::config kvd::machine kvd::node kvd::observability kvd::raft kvd::runtime
       kvd::partition kvd::security kvd::topology absl::flat_hash_map absl::function_ref
       absl::synchronization
  PRIVATE fmt::fmt gRPC::grpc++_reflection)
