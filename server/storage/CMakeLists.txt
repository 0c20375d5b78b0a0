kvd_room(server/storage
  SOURCES data_dir.cc extent.cc files.cc identity.cc keys.cc merge.cc record.cc reserve.cc
          size_estimate.cc sizing.cc store.cc write_back.cc write_back_range.cc
  DEPS kvd::common absl::flat_hash_map absl::hash absl::synchronization
  PRIVATE kvd::machine fmt::fmt)
add_subdirectory(rocks)
add_subdirectory(segments)
