kvd_test(driver_test SOURCES log_batch_test.cc reads_test.cc DEPS kvd::driver kvd_memory_storage)
