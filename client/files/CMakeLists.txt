kvd_module(client/files
  SOURCES file.cc
  DEPS kvd::common)
