kvd_test(runtime_test
  SOURCES applier_thread_test.cc flushing_test.cc log_writer_test.cc mailbox_test.cc usage_ledger_test.cc
          posting_test.cc queue_test.cc reader_pool_test.cc scan_thread_test.cc yielder_test.cc
  DEPS kvd::runtime kvd::partition kvd::storage kvd_memory_storage)
