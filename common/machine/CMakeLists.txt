kvd_module(common/machine EXCEPTIONS
  SOURCES cgroup.cc cpus.cc host.cc listen.cc memory.cc owner.cc user_path.cc
  DEPS kvd::common Threads::Threads
  PRIVATE fmt::fmt)
target_compile_options(kvd_common_machine PRIVATE ${KVD_COLD})
