# kvd_link(<program> <module>...): links the program with modules and all that they need.
#
# gRPC consists of 50 shared libraries. To load them takes longer than a get, and calls between them
# cost CPU time in every message. So gRPC, Protocol Buffers, abseil and what only they need are
# linked statically. All other libraries are shared: OpenSSL and zstd above all, which get the
# system's security fixes.
#
# It is all or nothing: a program with a static and a shared copy of protobuf or abseil has their
# globals twice. If a trial link fails, everything is shared. With sanitizers, too: they replace
# functions of shared libraries. The program's property KVD_ARCHIVES lists the archives built in.
set(KVD_PARTS_OF_GRPC "^(absl_.*|address_sorting|cares|gpr|grpc|grpc\\+\\+.*|protobuf|re2|upb.*|utf8_.*)$")

# Sets KVD_GRPC_ARCHIVES to gRPC's static libraries and KVD_GRPC_SHARED to the others that it needs.
# Sets neither if a program does not link with them.
function(kvd_find_static_grpc)
  set(found "")
  set(others "")
  get_target_property(folder gRPC::grpc++ LOCATION)
  cmake_path(GET folder PARENT_PATH folder)
  # gRPC does not name the parts of abseil that RE2 needs. One query takes seconds, and
  # pkg_check_modules() would make dozens.
  execute_process(OUTPUT_VARIABLE names ERROR_QUIET
    COMMAND ${CMAKE_COMMAND} -E env --modify PKG_CONFIG_PATH=path_list_append:${folder}/pkgconfig
    ${PKG_CONFIG_EXECUTABLE} --static --libs-only-l grpc++ protobuf re2 absl_failure_signal_handler)
  separate_arguments(names UNIX_COMMAND "${names}")
  list(TRANSFORM names REPLACE "^-l" "")
  list(PREPEND names grpc++_reflection)
  list(REMOVE_DUPLICATES names)
  get_target_property(includes gRPC::grpc++ INTERFACE_INCLUDE_DIRECTORIES)
  foreach(name IN LISTS names)
    if(NOT name MATCHES "${KVD_PARTS_OF_GRPC}")
      list(APPEND others ${name})
      continue()
    endif()
    unset(archive)
    # Only beside the shared library: an archive from elsewhere is of another version.
    find_library(archive lib${name}.a PATHS ${folder} NO_DEFAULT_PATH NO_CACHE)
    if(NOT archive)
      return()
    endif()
    list(APPEND found ${archive})
  endforeach()

  set(trial [[
    #include <google/protobuf/any.pb.h>
    #include <grpcpp/create_channel.h>
    int main() {
      return !grpc::CreateChannel(google::protobuf::Any().DebugString(), grpc::SslCredentials({}));
    }]])
  try_compile(links SOURCE_FROM_VAR trial.cc trial NO_CACHE
    CMAKE_FLAGS "-DINCLUDE_DIRECTORIES=${includes}"
    LINK_LIBRARIES -Wl,--start-group ${found} -Wl,--end-group ${others})
  if(links)
    set(KVD_GRPC_ARCHIVES ${found} PARENT_SCOPE)
    set(KVD_GRPC_SHARED ${others} PARENT_SCOPE)
  endif()
endfunction()

if(KVD_PROGRAMS AND KVD_STATIC_GRPC AND NOT KVD_SANITIZE)
  kvd_find_static_grpc()
endif()

# The modules of kvd that gets and puts pass through, at either port.
set(KVD_HOT_MODULES driver gateway node partition raft resp rocks rpc runtime segments storage)

# kvd_link_first(<program> <name>...): of each template and inline function the linker keeps the
# first copy. That has to be the one of these modules, and not one that is optimized less. As
# options of the linker, their objects precede even the program's own, which in a test are not
# optimized at all. The program must also link the modules' libraries.
function(kvd_link_first program)
  foreach(name IN LISTS ARGN)
    get_target_property(target kvd::${name} ALIASED_TARGET)
    target_link_options(${program} PRIVATE $<TARGET_OBJECTS:${target}>)
  endforeach()
endfunction()

function(kvd_link program)
  set(archives ${KVD_GRPC_ARCHIVES})
  set(shared ${KVD_GRPC_SHARED})
  set_target_properties(${program} PROPERTIES KVD_ARCHIVES "${archives}")
  if(NOT archives)
    message(STATUS "${program} is linked with the shared gRPC")
    target_link_libraries(${program} PRIVATE ${ARGN} kvd_options)
    return()
  endif()

  foreach(module IN LISTS ARGN)
    target_include_directories(${program} SYSTEM PRIVATE
      $<TARGET_PROPERTY:${module},INTERFACE_SYSTEM_INCLUDE_DIRECTORIES>)
  endforeach()
  # The modules below these, as files: as targets they would bring the shared libraries.
  set(waiting ${ARGN})
  set(modules "")
  while(waiting)
    list(POP_FRONT waiting library)
    if(TARGET ${library})
      get_target_property(type ${library} TYPE)
      get_target_property(imported ${library} IMPORTED)
      get_target_property(target ${library} ALIASED_TARGET)
      if(target)
        set(library ${target})
      endif()
    endif()
    if(library IN_LIST modules)
      continue()
    elseif(TARGET ${library} AND type STREQUAL STATIC_LIBRARY AND NOT imported)
      list(APPEND modules ${library})
      get_target_property(needed ${library} LINK_LIBRARIES)
      list(APPEND waiting ${needed})
    elseif(NOT library MATCHES "^(absl|gRPC|protobuf)::|^kvd_.+_options$")
      list(APPEND shared ${library})
    endif()
  endwhile()
  list(REMOVE_DUPLICATES shared)
  list(TRANSFORM modules REPLACE "(.+)" "$<TARGET_FILE:\\1>" OUTPUT_VARIABLE files)
  add_dependencies(${program} ${modules})
  target_link_options(${program} PRIVATE LINKER:--as-needed)
  target_link_libraries(${program}
    PRIVATE -Wl,--start-group ${files} ${archives} -Wl,--end-group ${shared})
endfunction()
