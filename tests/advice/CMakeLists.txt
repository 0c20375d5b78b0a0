# Not add_library(): a preloaded library must not get the build's sanitizers and libraries.
set(hold_tables_source ${CMAKE_CURRENT_SOURCE_DIR}/hold_tables.c)
add_custom_command(OUTPUT hold_tables.so DEPENDS ${hold_tables_source} VERBATIM
  COMMAND ${CMAKE_C_COMPILER} -shared -fPIC -o hold_tables.so ${hold_tables_source} -ldl)
add_custom_target(kvd_hold_tables ALL DEPENDS hold_tables.so)

kvd_python_test(advice advice_test.py PROPERTIES LABELS long COST 60)
