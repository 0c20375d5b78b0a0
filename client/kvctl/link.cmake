# kvd_link(<program> <room>): links the program with a room and all that the room needs.
#
# gRPC consists of 50 shared libraries, and to load them takes longer than a get. So gRPC, Protocol
# Buffers, abseil and what only they need are linked statically. All other libraries are shared:
# OpenSSL and zstd above all, which get the system's security fixes.
#
# It is all or nothing: a program with a static and a shared copy of protobuf or abseil has their
# globals twice. If an archive is missing, everything is shared. With sanitizers, too: they replace
# functions of shared libraries.
set(KVD_PARTS_OF_GRPC "^(absl_.*|address_sorting|cares|gpr|grpc|grpc\\+\\+|protobuf|re2|upb)$")

function(kvd_link program room)
  pkg_check_modules(GRPC_CPP QUIET grpc++ protobuf)
  set(archives "")
  set(missing "")
  foreach(name IN LISTS GRPC_CPP_STATIC_LIBRARIES)
    if(NOT name MATCHES "${KVD_PARTS_OF_GRPC}")
      list(APPEND shared ${name})
      continue()
    endif()
    unset(archive)
    find_library(archive lib${name}.a HINTS ${GRPC_CPP_STATIC_LIBRARY_DIRS} NO_CACHE)
    if(archive)
      list(APPEND archives ${archive})
    else()
      list(APPEND missing lib${name}.a)
    endif()
  endforeach()
  if(KVD_SANITIZE OR missing OR NOT archives)
    if(NOT KVD_SANITIZE)
      message(STATUS "${program} is linked with the shared gRPC; missing: ${missing}")
    endif()
    target_link_libraries(${program} PRIVATE ${room} kvd_options)
    return()
  endif()

  # The rooms below this one, as files: as targets they would bring the shared libraries.
  set(waiting ${room})
  set(rooms "")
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
    if(library IN_LIST rooms)
      continue()
    elseif(TARGET ${library} AND type STREQUAL STATIC_LIBRARY AND NOT imported)
      list(APPEND rooms ${library})
      get_target_property(needed ${library} LINK_LIBRARIES)
      list(APPEND waiting ${needed})
    elseif(NOT library MATCHES "^(absl|gRPC|protobuf)::")
      list(APPEND shared ${library})
    endif()
  endwhile()
  list(REMOVE_DUPLICATES archives)
  list(REMOVE_DUPLICATES shared)
  list(TRANSFORM rooms REPLACE "(.+)" "$<TARGET_FILE:\\1>" OUTPUT_VARIABLE files)
  add_dependencies(${program} ${rooms})
  target_link_options(${program} PRIVATE LINKER:--as-needed)
  target_link_libraries(${program}
    PRIVATE -Wl,--start-group ${files} ${archives} -Wl,--end-group ${shared})
endfunction()
