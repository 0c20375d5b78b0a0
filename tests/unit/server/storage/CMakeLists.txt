# Appends to a log until it is killed: see segments/segment_log_crash_test.cc.
add_executable(storage_crash_writer segments/crash_writer.cc)
target_link_libraries(storage_crash_writer PRIVATE kvd::segments kvd_options)

kvd_test(storage_test EXCEPTIONS
  SOURCES data_dir_test.cc files_test.cc identity_test.cc keys_test.cc log_contract_test.cc
          memory_log_test.cc memory_store_test.cc merge_test.cc range_reader_test.cc record_test.cc
          reserve_test.cc rocks/reclaimer_test.cc rocks/damage_test.cc rocks/key_index_test.cc
          rocks/key_filters_test.cc rocks/rocks_store_test.cc segments/batch_test.cc
          rocks/bulk_loader_test.cc segments/long_log_test.cc
          segments/segment_log_crash_test.cc segments/segment_log_damage_test.cc
          segments/segment_log_test.cc size_estimate_test.cc sizing_test.cc store_contract_test.cc
          write_back_test.cc
  DEPS kvd::storage kvd::rocks kvd::segments kvd_memory_storage RocksDB::rocksdb-shared
       kvd_test_support fmt::fmt)
target_compile_definitions(storage_test PRIVATE
  KVD_CRASH_WRITER="$<TARGET_FILE:storage_crash_writer>")
add_dependencies(storage_test storage_crash_writer)
kvd_link_first(storage_test storage rocks segments)
