kvd_room(client/files
  SOURCES file.cc
  DEPS kvd::common)
