kvd_module(client/files
  SOURCES file.cc
  DEPS kvd::common
  PRIVATE kvd::machine)
target_compile_options(kvd_client_files PRIVATE ${KVD_COLD})
