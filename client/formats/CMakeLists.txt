kvd_module(client/formats
  SOURCES cell_guard.cc cursor.cc encoding.cc env_records.cc gzip.cc import_input.cc json.cc
          json_records.cc part_sequence.cc record.cc table.cc table_records.cc words.cc
  DEPS kvd::client kvd::common kvd::unicode
  PRIVATE absl::strings fmt::fmt PkgConfig::ZLIB)
