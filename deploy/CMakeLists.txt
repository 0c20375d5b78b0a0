# What `cmake --install` puts where, and the Debian packages: ./deploy/build-packages
include(GNUInstallDirs)

install(TARGETS kvd kvctl RUNTIME COMPONENT programs)
include(runtime.cmake)
install(PROGRAMS kvd-redis-copy TYPE BIN COMPONENT programs)
install(FILES kvd-redis-copy.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT programs)
# Made by the target `man`, where there is one.
install(FILES ${PROJECT_BINARY_DIR}/completion/kvctl.bash RENAME kvctl
  DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT programs OPTIONAL)
install(FILES ${PROJECT_BINARY_DIR}/completion/_kvctl
  DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions COMPONENT programs OPTIONAL)
install(FILES ${PROJECT_BINARY_DIR}/completion/kvctl.fish
  DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d COMPONENT programs OPTIONAL)
foreach(page kvctl.1 kvd.8 kvd.yaml.5)
  string(REGEX MATCH "[0-9]$" section ${page})
  install(FILES ${PROJECT_BINARY_DIR}/man/${page}
    DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section} COMPONENT programs OPTIONAL)
endforeach()

function(kvd_install_manual package)
  install(CODE "execute_process(COMMAND_ERROR_IS_FATAL ANY COMMAND
    \"${CMAKE_CURRENT_SOURCE_DIR}/copy-manual\" ${package} \"\$ENV{DESTDIR}/usr/share/doc/${package}\")"
    ${ARGN})
endfunction()

# The rest belongs to the system and names absolute paths: only the package brings it.
set(service COMPONENT service EXCLUDE_FROM_ALL)
install(FILES systemd/kvd@.service systemd/kvd-backup.service systemd/kvd-backup.timer
  systemd/kvd-backup-frequent.service systemd/kvd-backup-frequent.timer
  systemd/kvd-replicate.service
  DESTINATION /usr/lib/systemd/system ${service})
install(FILES systemd/kvd.sysusers RENAME kvd.conf DESTINATION /usr/lib/sysusers.d ${service})
install(FILES systemd/kvd.tmpfiles RENAME kvd.conf DESTINATION /usr/lib/tmpfiles.d ${service})
# The package owns no file in /etc: debian/postinst copies these there, and says why.
install(FILES systemd/cluster.yaml systemd/kvd.default systemd/kvd-backup.default
  systemd/kvd-replicate.default debian/needrestart.conf DESTINATION /usr/share/kvd ${service})
install(DIRECTORY DESTINATION /etc/default ${service})
install(DIRECTORY DESTINATION /etc/kvd ${service})
install(FILES debian/copyright DESTINATION /usr/share/doc/kvd ${service})
kvd_install_manual(kvd ${service})
foreach(package libabsl-dev libc-ares-dev libgrpc-dev libprotobuf-dev libre2-dev)
  file(REAL_PATH /usr/share/doc/${package}/copyright terms)
  install(FILES ${terms} RENAME ${package}.copyright
    DESTINATION /usr/share/doc/kvd/built-in ${service} OPTIONAL)
endforeach()
configure_file(debian/changelog.in changelog @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/changelog DESTINATION /usr/share/doc/kvd ${service})
install(SCRIPT debian/compress.cmake ${service})

# What client/library installs is a package of its own, with the same papers.
set(library COMPONENT library_page EXCLUDE_FROM_ALL)
install(FILES debian/copyright ${CMAKE_CURRENT_BINARY_DIR}/changelog
  DESTINATION /usr/share/doc/libkvd-dev ${library})
kvd_install_manual(libkvd-dev ${library})
install(SCRIPT debian/compress.cmake ${library})

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME kvd)
set(CPACK_PACKAGE_CONTACT "kvd maintainers <maintainers@kvd.example.org>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "distributed key-value store")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION
"An acknowledged write is on disk on a majority of its replicas, and a read
answers the latest write, while nodes fail, join and leave. This package has
the daemon, kvd, the client, kvctl, and a service for each node of this
machine.")
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "systemd | systemd-standalone-sysusers")
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS python3)  # For kvd-redis-copy.
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
foreach(file postinst prerm postrm)
  list(APPEND CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/debian/${file})
endforeach()
# What a debugger needs goes into a package of its own. It is found by a build ID, which not every
# compiler asks the linker for.
set(CPACK_DEBIAN_DEBUGINFO_PACKAGE ON)
foreach(program kvd kvctl)
  target_link_options(${program} PRIVATE LINKER:--build-id=sha1)
endforeach()
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS
  OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_INSTALL_CMAKE_PROJECTS
  "${PROJECT_BINARY_DIR};kvd;programs;/;${PROJECT_BINARY_DIR};kvd;service;/")
# A file of each library that is built into the programs.
get_target_property(CPACK_KVD_BUILT_IN kvd KVD_ARCHIVES)
list(APPEND CPACK_KVD_BUILT_IN ${CLI11_CONFIG} ${nlohmann_json_CONFIG})
list(JOIN CPACK_KVD_BUILT_IN "\n" built_in)
file(WRITE ${PROJECT_BINARY_DIR}/built-in.txt "${built_in}\n")  # For build-archive.
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_SOURCE_DIR}/debian/built_using.cmake)
set(CPACK_VERBATIM_VARIABLES ON)
include(CPack)
configure_file(debian/libkvd-dev.cmake.in ${PROJECT_BINARY_DIR}/libkvd-dev.cmake @ONLY)

add_custom_target(deb
  COMMAND ${CMAKE_CPACK_COMMAND} -G DEB
  COMMAND ${CMAKE_CPACK_COMMAND} -G DEB --config libkvd-dev.cmake
  DEPENDS kvd kvctl kvd_library
  WORKING_DIRECTORY ${PROJECT_BINARY_DIR}
  COMMENT "Packaging for Debian"
  USES_TERMINAL VERBATIM)
if(TARGET man)
  add_dependencies(deb man)
endif()
