if(NOT KVD_PROGRAMS)  # The client reads no cluster files, and needs no YAML.
  kvd_module(config EXCEPTIONS SOURCES host_port.cc units.cc
    DEPS kvd::common PRIVATE absl::strings fmt::fmt)
  return()
endif()

kvd_module(config EXCEPTIONS COLD
  SOURCES access_rules.cc cluster_id.cc diagnostic.cc facts.cc host_port.cc identity_pattern.cc
          load.cc parse.cc print.cc resolve.cc rule_comparison.cc rules.cc sample.cc
          section.cc suggest.cc units.cc which_node.cc yaml_tree.cc
  DEPS kvd::common
  PRIVATE kvd::unicode absl::cleanup absl::strings fmt::fmt yaml-cpp::yaml-cpp)

# Access rules match identities and keys for every operation.
set_source_files_properties(access_rules.cc identity_pattern.cc PROPERTIES COMPILE_OPTIONS "${KVD_NOT_COLD}")
