# Installs the compiler's libstdc++ with the programs, for machines whose own is older.
#
# It is a shared library, because RocksDB and others load libstdc++.so.6 too, and a process must have
# only one. The loader finds the programs' copy first, and then uses it for these libraries as well.
option(KVD_BUNDLE_RUNTIME "Install the compiler's libstdc++ with kvd and kvctl" OFF)
if(NOT KVD_BUNDLE_RUNTIME)
  return()
endif()

find_file(runtime libstdc++.so PATHS ${CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES}
  NO_DEFAULT_PATH NO_CACHE REQUIRED)
file(REAL_PATH ${runtime} runtime)
# Any nearer to lib, CPack would take it for a public library, and have the package run ldconfig.
install(FILES ${runtime} RENAME libstdc++.so.6 DESTINATION lib/kvd/runtime COMPONENT programs)

cmake_path(GET runtime FILENAME runtime_name)
configure_file(libstdc++.copyright.in ${PROJECT_BINARY_DIR}/libstdc++.copyright @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/libstdc++.copyright
  DESTINATION /usr/share/doc/kvd/built-in COMPONENT service EXCLUDE_FROM_ALL)

set(search_path "$ORIGIN/../lib/kvd/runtime" ${CMAKE_INSTALL_RPATH})
set_target_properties(kvd kvctl PROPERTIES INSTALL_RPATH "${search_path}")
list(JOIN search_path : search_path)
# conda-forge's GCC appends its own folder to the search path, and install(TARGETS) keeps that.
install(CODE "
  set(prefix \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}\")
  foreach(program kvd kvctl)
    file(RPATH_SET FILE \"\${prefix}/bin/\${program}\" NEW_RPATH [[${search_path}]])
  endforeach()
  execute_process(COMMAND_ERROR_IS_FATAL ANY
    COMMAND [[${CMAKE_STRIP}]] --strip-unneeded \"\${prefix}/lib/kvd/runtime/libstdc++.so.6\")"
  COMPONENT programs)
