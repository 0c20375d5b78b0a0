kvd_room(client
  SOURCES admin.cc answers.cc bases.cc caller.cc change.cc client.cc connection.cc core.cc
          credentials.cc dial.cc error.cc failover.cc from_proto.cc handshake.cc key_write.cc
          lock.cc lock_keeper.cc page_fetcher.cc partition_reader.cc pipeline.cc pipeline_core.cc
          pipeline_operation.cc pipeline_stream.cc pipeline_streams.cc request_id.cc requests.cc
          retry.cc routes.cc scan.cc translate.cc walk_position.cc write_ids.cc
  DEPS kvd::common kvd::config kvd::machine absl::any_invocable
  PRIVATE fmt::fmt absl::flat_hash_map absl::strings absl::synchronization kvd_proto
          OpenSSL::Crypto OpenSSL::SSL)

if(PROJECT_IS_TOP_LEVEL AND NOT KVD_SANITIZE)
  add_subdirectory(library)
endif()
if(KVD_PROGRAMS)
  add_subdirectory(files)
  add_subdirectory(formats)
  add_subdirectory(backup)
  add_subdirectory(load)
  add_subdirectory(kvctl)
  add_subdirectory(example)
endif()
