kvd_module(common/machine EXCEPTIONS COLD
  SOURCES cgroup.cc cpus.cc host.cc listen.cc memory.cc owner.cc user_path.cc
  DEPS kvd::common Threads::Threads
  PRIVATE fmt::fmt)
