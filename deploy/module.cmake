# kvd_module(<folder> [EXCEPTIONS] [COLD] SOURCES ... [SECOND_UNIT ...] DEPS ... PRIVATE ...)
#
# A module is a folder, a library and an alias of one name: server/ring is kvd_server_ring and
# kvd::ring. DEPS may be included from its headers, PRIVATE only from its sources. Both lists go to
# modules.txt, which tests/tidy compares with the includes. EXCEPTIONS is for modules that catch those
# of a library, and for the C++ client, whose users may throw.
#
# COLD is for modules that serve no request. They are optimized less, and compile in half the time.
#
# A unity build compiles each list of sources as one unit. SECOND_UNIT divides a module that would
# keep one core busy long after the others have finished. The compiler inlines nothing across units,
# and each unit parses the headers again, so a small module is better left whole.
file(WRITE ${PROJECT_BINARY_DIR}/modules.txt "")
function(kvd_module folder)
  cmake_parse_arguments(MODULE "EXCEPTIONS;COLD" "" "SOURCES;SECOND_UNIT;DEPS;PRIVATE" ${ARGN})
  string(REPLACE "/" "_" target kvd_${folder})
  cmake_path(GET folder FILENAME name)
  add_library(${target} STATIC ${MODULE_SOURCES} ${MODULE_SECOND_UNIT})
  add_library(kvd::${name} ALIAS ${target})
  target_include_directories(${target} PUBLIC ${PROJECT_SOURCE_DIR})
  target_compile_features(${target} PUBLIC cxx_std_20)
  target_link_libraries(${target} PUBLIC ${MODULE_DEPS} PRIVATE ${MODULE_PRIVATE} kvd_options)

  if(MODULE_COLD)
    target_compile_options(${target}
      PRIVATE $<$<NOT:$<BOOL:${MODULE_EXCEPTIONS}>>:-fno-exceptions> ${KVD_COLD})
  elseif(NOT MODULE_EXCEPTIONS)
    kvd_compile_as(${target} plain_module)
  endif()

  if(MODULE_SECOND_UNIT)
    set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
    set_source_files_properties(${MODULE_SOURCES} PROPERTIES UNITY_GROUP first)
    set_source_files_properties(${MODULE_SECOND_UNIT} PROPERTIES UNITY_GROUP second)
  endif()

  string(REPLACE ";" " " line "${folder}: ${MODULE_DEPS} | ${MODULE_PRIVATE}")
  file(APPEND ${PROJECT_BINARY_DIR}/modules.txt "${line}\n")
endfunction()
