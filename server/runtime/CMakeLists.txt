kvd_module(server/runtime
  SOURCES applier_thread.cc appliers.cc collect_view.cc disk_meter.cc flush_schedule.cc
          log_writer.cc reader_pool.cc runtime.cc scan_thread.cc
  DEPS kvd::common kvd::driver kvd::node kvd::partition kvd::raft kvd::storage kvd::topology
       absl::any_invocable absl::synchronization absl::time Threads::Threads)
