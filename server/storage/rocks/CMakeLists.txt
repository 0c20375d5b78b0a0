# The headers of current versions of RocksDB do not compile without exceptions.
kvd_module(server/storage/rocks EXCEPTIONS
  SOURCES bulk_loader.cc database.cc database_reads.cc external_file.cc first_blocks.cc
          key_filters.cc key_index.cc manifest.cc owned_files.cc range_deletions.cc readable_keys.cc
          reclaimer.cc rocks_range.cc rocks_store.cc scrubber.cc watched_reads.cc
  DEPS kvd::common kvd::storage absl::synchronization
  PRIVATE kvd::machine RocksDB::rocksdb-shared fmt::fmt absl::time)
