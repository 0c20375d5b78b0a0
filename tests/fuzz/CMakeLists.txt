# kvd_fuzz(<name> SOURCES ... DEPS ...): one target per decoder of bytes from the network or the disk.
#
# The source defines LLVMFuzzerTestOneInput. With KVD_FUZZ it becomes a libFuzzer binary; without, a
# test that replays tests/fuzz/corpus/<name>/ and every prefix and one-byte change of its files.
# The target fuzzers makes all of the former, and nothing that they do not need.
if(KVD_FUZZ)
  add_custom_target(fuzzers)
endif()
function(kvd_fuzz name)
  cmake_parse_arguments(FUZZ "" "" "SOURCES;DEPS" ${ARGN})
  set(corpus ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/${name})
  if(KVD_FUZZ)
    add_executable(${name} ${FUZZ_SOURCES})
    target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzzers ${name})
  else()
    add_executable(${name} ${FUZZ_SOURCES} ${PROJECT_SOURCE_DIR}/tests/fuzz/replay.cc)
    add_test(NAME fuzz.${name} COMMAND ${name} ${corpus})
    set_tests_properties(fuzz.${name} PROPERTIES LABELS long)
    kvd_build_for_long_tests(${name})
  endif()
  target_link_libraries(${name} PRIVATE ${FUZZ_DEPS} kvd_options)
endfunction()

# kvd_fuzz_part(<name> OF <module> SOURCES <some of its sources> DEPS ...)
#
# For fuzzing everything is built anew, with sanitizers. Of modules that speak gRPC, which takes longest
# to compile, this is only what decodes. Where the module is built anyway it is the module.
function(kvd_fuzz_part name)
  cmake_parse_arguments(PART "" "OF" "SOURCES;DEPS" ${ARGN})
  if(KVD_FUZZ)
    list(TRANSFORM PART_SOURCES PREPEND ${PROJECT_SOURCE_DIR}/${PART_OF}/)
    add_library(${name} STATIC ${PART_SOURCES})
    target_link_libraries(${name} PUBLIC ${PART_DEPS} kvd_options)
  else()
    string(REPLACE "/" "_" module kvd_${PART_OF})
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE ${module})
  endif()
endfunction()

kvd_fuzz_part(fuzz_convert OF server/rpc
  SOURCES codec/convert_admin.cc codec/convert_client.cc codec/convert_event_log.cc
          codec/convert_forward.cc
          codec/convert_membership.cc codec/convert_peer.cc codec/convert_raft.cc
          codec/convert_scan.cc codec/convert_transaction.cc
          codec/convert_watch.cc codec/convert_write.cc codec/errors.cc
  DEPS kvd_proto kvd::common kvd::node kvd::topology fmt::fmt)
kvd_fuzz_part(fuzz_client OF client
  SOURCES api/answers.cc api/change.cc api/request_id.cc
          codec/decode.cc codec/from_proto.cc codec/op.cc codec/translate.cc
          codec/walk_position.cc
  DEPS kvd_proto kvd::common kvd::config absl::strings fmt::fmt)

foreach(module client config storage node observability resp)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${module}/CMakeLists.txt)
    add_subdirectory(${module})
  endif()
endforeach()
