# A program of every release, as its users could have written it: check.py builds it with this one.
file(GLOB programs CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/program.cc)
foreach(program IN LISTS programs)
  cmake_path(GET program PARENT_PATH folder)
  cmake_path(GET folder FILENAME release)
  add_executable(released_${release} EXCLUDE_FROM_ALL ${program})
  set_target_properties(released_${release} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  target_link_libraries(released_${release} PRIVATE kvd::client)
endforeach()
