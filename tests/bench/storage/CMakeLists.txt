kvd_bench(storage_bench SOURCES storage_bench.cc DEPS kvd::storage kvd::rocks kvd::segments)
kvd_bench(long_log_bench SOURCES long_log_bench.cc DEPS kvd::storage kvd::segments)
