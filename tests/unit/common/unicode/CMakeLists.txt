kvd_test(unicode_test
  SOURCES utf16_test.cc width_test.cc
  DEPS kvd::unicode)
