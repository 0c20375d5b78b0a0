kvd_module(server/storage/rocks
  SOURCES database.cc first_blocks.cc key_filters.cc key_index.cc owned_files.cc reclaimer.cc
          rocks_range.cc rocks_store.cc
  DEPS kvd::common kvd::storage absl::synchronization
  PRIVATE kvd::machine RocksDB::rocksdb-shared fmt::fmt absl::time)
