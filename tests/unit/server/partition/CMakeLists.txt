kvd_test(partition_test SOURCES applier_test.cc command_test.cc expiry_test.cc load_replica_test.cc
                               event_batch_test.cc history_test.cc removals_test.cc rescue_test.cc
                               patch_test.cc sessions_test.cc snapshot_test.cc
                               parts_property_test.cc parts_test.cc state_machines_test.cc
                               scan_read_test.cc scan_snapshots_test.cc transactions_test.cc
                               count_read_test.cc read_bound_test.cc unchanged_test.cc
         DEPS kvd::partition kvd::raft kvd::storage kvd_memory_storage)
kvd_link_first(partition_test partition storage)
