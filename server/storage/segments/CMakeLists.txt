kvd_module(server/storage/segments
  SOURCES batch.cc changes.cc entry_table.cc index_file.cc log_index.cc old_segment.cc
          read_entries.cc recover_log.cc segment_file.cc segment_log.cc segment_set.cc
          segment_supply.cc verify_segment.cc
  DEPS kvd::common kvd::storage
  PRIVATE kvd::machine fmt::fmt absl::flat_hash_map)
