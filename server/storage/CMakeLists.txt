kvd_module(server/storage
  SOURCES data_dir.cc disk_check.cc extent.cc files.cc head_table.cc identity.cc index_overlay.cc
          keys.cc merge.cc recent_changes.cc record.cc reserve.cc size_estimate.cc sizing.cc store.cc store_memory.cc
          value_table.cc write_back.cc
  DEPS kvd::common absl::btree absl::flat_hash_set absl::hash absl::synchronization
  PRIVATE kvd::machine fmt::fmt PkgConfig::XXHASH)
add_subdirectory(rocks)
add_subdirectory(segments)
