kvd_module(common EXCEPTIONS
  SOURCES bytes.cc check.cc collection_format.cc event_log.cc hash.cc key_placement.cc
          manual_page.cc names.cc refusal.cc release.cc sabotage.cc text.cc uuid.cc
  DEPS absl::node_hash_map absl::status absl::statusor
  PRIVATE absl::strings absl::time fmt::fmt PkgConfig::XXHASH)
target_compile_definitions(kvd_common PRIVATE KVD_VERSION="${PROJECT_VERSION}")

add_subdirectory(machine)
if(KVD_PROGRAMS)
  add_subdirectory(unicode)
  add_subdirectory(version)
endif()
