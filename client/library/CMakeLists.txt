# The installed C++ library: libkvd.a, its headers, and what find_package(kvd) and pkg-config read.
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

# Static: a program goes on running whatever becomes of the classes in a later version.
add_library(kvd_library STATIC
  $<TARGET_OBJECTS:kvd_client> $<TARGET_OBJECTS:kvd_common> $<TARGET_OBJECTS:kvd_common_machine>
  $<TARGET_OBJECTS:kvd_proto>
  # Of the module config only this: the rest reads YAML.
  ${PROJECT_SOURCE_DIR}/config/host_port.cc ${PROJECT_SOURCE_DIR}/config/units.cc)
set_target_properties(kvd_library PROPERTIES OUTPUT_NAME kvd EXPORT_NAME client)
target_compile_features(kvd_library PUBLIC cxx_std_20)
target_link_libraries(kvd_library
  PUBLIC absl::any_invocable
  PRIVATE $<BUILD_INTERFACE:kvd_options> gRPC::grpc++ protobuf::libprotobuf absl::flat_hash_map
          absl::status absl::statusor absl::strings absl::synchronization absl::time fmt::fmt
          OpenSSL::SSL OpenSSL::Crypto Threads::Threads xxhash)

# What programs include, and what that includes.
set(headers
  client/activity.h client/admin.h client/answers.h client/change.h client/client.h client/error.h client/expiry.h
  client/attempt.h client/lock.h client/mirror.h client/partition_reader.h client/pipeline.h
  client/event_log.h client/parts.h client/request_id.h client/session.h client/snapshot.h
  client/result.h client/scan.h client/transaction.h client/verification.h client/watch.h
  common/check.h common/clock.h common/copy_claim.h common/hash.h common/key_placement.h
  common/log.h common/parts.h common/random.h common/refusal.h common/types.h common/uuid.h
  common/compression.h common/incident.h common/owner_preference.h common/slowness.h
  common/standby.h config/access.h config/choices.h)
list(TRANSFORM headers PREPEND ${PROJECT_SOURCE_DIR}/)
target_sources(kvd_library
  PUBLIC FILE_SET HEADERS BASE_DIRS ${PROJECT_SOURCE_DIR} FILES ${headers})

install(TARGETS kvd_library EXPORT kvd
  ARCHIVE COMPONENT library
  FILE_SET HEADERS DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/kvd COMPONENT library)

set(config ${CMAKE_INSTALL_LIBDIR}/cmake/kvd)
install(EXPORT kvd NAMESPACE kvd:: FILE kvdTargets.cmake DESTINATION ${config} COMPONENT library)
write_basic_package_version_file(kvdConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES kvdConfig.cmake ${CMAKE_CURRENT_BINARY_DIR}/kvdConfigVersion.cmake
  DESTINATION ${config} COMPONENT library)

# kvd.pc finds the rest from where it lies itself, so that --prefix may be said when it is installed.
set(pkgconfig ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
file(RELATIVE_PATH prefix /prefix/${pkgconfig} /prefix)
configure_file(kvd.pc.in kvd.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/kvd.pc DESTINATION ${pkgconfig} COMPONENT library)
