kvd_test(driver_test SOURCES log_batch_test.cc DEPS kvd::driver)
