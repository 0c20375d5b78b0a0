kvd_test(config_test EXCEPTIONS
  SOURCES cluster_id_test.cc diagnostic_test.cc facts_test.cc host_port_test.cc load_test.cc node_settings_test.cc
          parse_test.cc print_test.cc rules_test.cc schema_test.cc suggest_test.cc units_test.cc
          which_node_test.cc
  DEPS kvd::config nlohmann_json::nlohmann_json)
target_compile_definitions(config_test PRIVATE CONFIG_DIR="${PROJECT_SOURCE_DIR}/config")
