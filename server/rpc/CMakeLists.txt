kvd_module(server/rpc
  SOURCES server.cc
          codec/convert_access.cc
          codec/convert_admin.cc codec/convert_client.cc codec/convert_event_log.cc codec/convert_forward.cc
          codec/convert_membership.cc codec/convert_parts.cc codec/convert_peer.cc codec/convert_raft.cc
          codec/convert_repair.cc codec/convert_scan.cc codec/convert_write.cc
          codec/convert_transaction.cc codec/convert_watch.cc codec/errors.cc codec/packed_appends.cc
          peer/bulk_sorter.cc peer/connector.cc peer/directory.cc peer/fragment_assembler.cc
          peer/fragment_window.cc peer/frame_queue.cc peer/hello_client.cc peer/multiplexer.cc
          peer/link.cc peer/links.cc peer/peer_link.cc peer/peer_service.cc peer/probe.cc
          services/admin_service.cc services/cluster_service.cc services/health_service.cc
          services/kv_service.cc services/pipeline_call.cc services/pipeline_flow.cc
          services/activity_call.cc services/answer_encoder.cc services/watch_call.cc
          transport/channel.cc transport/connection_limiter.cc transport/credentials.cc
          transport/event_loop.cc transport/file_budget.cc transport/flood_meter.cc
          transport/decompression.cc transport/event_loops.cc transport/goaway.cc
          transport/handover.cc transport/library_log.cc transport/lingering_close.cc
          transport/receive_quota.cc transport/refusals.cc transport/relay_queue.cc
          transport/response_timeout.cc
  DEPS kvd_proto kvd_health_proto kvd::common kvd::config kvd::driver kvd::gateway kvd::machine
       kvd::node kvd::observability kvd::raft kvd::runtime kvd::partition kvd::security kvd::topology
       absl::flat_hash_map absl::function_ref absl::inlined_vector absl::synchronization
  PRIVATE fmt::fmt gRPC::grpc++_reflection PkgConfig::ZLIB)

# kvd_limit_decompression(<program>): makes gRPC call transport/decompression.cc in place of its
# grpc_msg_decompress(). Current versions have no such function, and stop at their own size limit.
function(kvd_limit_decompression program)
  set(symbol _Z19grpc_msg_decompress26grpc_compression_algorithmP17grpc_slice_bufferS1_)
  if(KVD_GRPC_ARCHIVES)
    set(options --wrap=${symbol},--defsym=__wrap_${symbol})
  else()
    set(options --export-dynamic-symbol=${symbol},--defsym=${symbol})
  endif()
  target_link_options(${program} PRIVATE LINKER:${options}=KvdDecompressMessage)
endfunction()
