kvd_module(server/driver
  SOURCES disk_worker.cc host.cc log_batch.cc prefetcher.cc reads.cc report.cc variants.cc
  DEPS kvd::common kvd::node kvd::partition kvd::raft kvd::storage kvd::topology)
