kvd_module(server/storage/segments
  SOURCES batch.cc changes.cc log_index.cc recover_log.cc segment_file.cc segment_log.cc segment_supply.cc
          verify_segment.cc
  DEPS kvd::common kvd::storage
  PRIVATE kvd::machine fmt::fmt absl::flat_hash_map)
