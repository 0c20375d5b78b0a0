kvd_fuzz(http_fuzz SOURCES http_fuzz.cc DEPS kvd::observability kvd::common)
