kvd_module(client/files COLD
  SOURCES file.cc
  DEPS kvd::common
  PRIVATE kvd::machine)
