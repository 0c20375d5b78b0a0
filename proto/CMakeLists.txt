# kvd_proto(<target> <file>...): messages and services as one library.
set(KVD_GENERATED ${PROJECT_BINARY_DIR}/proto)
file(MAKE_DIRECTORY ${KVD_GENERATED})
function(kvd_proto target)
  set(root ${CMAKE_CURRENT_SOURCE_DIR})
  add_library(${target} STATIC)
  set(services "")
  foreach(file IN LISTS ARGN)
    string(REGEX REPLACE "\\.proto$" "" stem ${file})
    set(out ${KVD_GENERATED}/${stem}.pb.cc ${KVD_GENERATED}/${stem}.pb.h
            ${KVD_GENERATED}/${stem}.grpc.pb.cc ${KVD_GENERATED}/${stem}.grpc.pb.h)
    add_custom_command(OUTPUT ${out}
      COMMAND protobuf::protoc -I ${root} --cpp_out=${KVD_GENERATED} --grpc_out=${KVD_GENERATED}
              --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> ${file}
      DEPENDS ${root}/${file} protobuf::protoc gRPC::grpc_cpp_plugin VERBATIM)
    target_sources(${target} PRIVATE ${out})
    set_source_files_properties(${KVD_GENERATED}/${stem}.grpc.pb.cc PROPERTIES HEADER_FILE_ONLY ON)
    string(APPEND services "#include \"${stem}.grpc.pb.cc\"\n")
  endforeach()
  # The services are compiled as one. CMake's unity file would name the build folder, so that the
  # demo and the tests could not share it in ccache. Two files of messages say the same names.
  file(CONFIGURE OUTPUT ${KVD_GENERATED}/${target}_services.cc CONTENT "${services}")
  target_sources(${target} PRIVATE ${KVD_GENERATED}/${target}_services.cc)
  set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  target_include_directories(${target} SYSTEM PUBLIC ${KVD_GENERATED})
  target_link_libraries(${target} PUBLIC gRPC::grpc++ protobuf::libprotobuf)
  # With this macro, protobuf's headers add members to map fields that the installed library lacks.
  if(KVD_SANITIZE MATCHES thread)
    target_compile_options(${target} PUBLIC -U__SANITIZE_THREAD__)
  endif()
endfunction()

set(public google/rpc/status.proto google/rpc/error_details.proto
  kvd/v1/kv.proto kvd/v1/cluster.proto kvd/v1/admin.proto)
if(NOT KVD_PROGRAMS)
  kvd_proto(kvd_proto ${public})
  return()
endif()
kvd_proto(kvd_proto ${public} kvd/peer/v1/peer.proto)

kvd_proto(kvd_health_proto grpc/health/v1/health.proto)

target_compile_options(kvd_health_proto PRIVATE ${KVD_COLD})
foreach(stem google/rpc/error_details.pb kvd/v1/admin.pb kvd/v1/cluster.pb kvd_proto_services)
  set_source_files_properties(${KVD_GENERATED}/${stem}.cc PROPERTIES COMPILE_OPTIONS "${KVD_COLD}")
endforeach()

# For clients in other languages, which generate theirs.
include(GNUInstallDirs)
foreach(file IN LISTS public)
  cmake_path(GET file PARENT_PATH folder)
  install(FILES ${file} DESTINATION ${CMAKE_INSTALL_DATADIR}/kvd/proto/${folder} COMPONENT programs)
endforeach()
