kvd_module(common/machine EXCEPTIONS
  SOURCES cpus.cc host.cc listen.cc owner.cc user_path.cc
  DEPS kvd::common Threads::Threads
  PRIVATE fmt::fmt)
