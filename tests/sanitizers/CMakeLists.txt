# The root makes kvd_witness and links it to everything that ThreadSanitizer looks at.
if(TARGET kvd_witness)
  kvd_test(witness_test SOURCES witness_test.cc DEPS gRPC::grpc++ absl::synchronization)
  set_tests_properties(witness_test PROPERTIES LABELS threaded_unit)
  add_dependencies(threaded_unit_tests witness_test)
endif()
