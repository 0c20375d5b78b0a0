# Only the programs use this module, so that the client library needs neither utf8proc nor iconv.
kvd_module(common/unicode SOURCES characters.cc utf16.cc width.cc
  DEPS kvd::common
  PRIVATE Iconv::Iconv PkgConfig::UTF8PROC)
