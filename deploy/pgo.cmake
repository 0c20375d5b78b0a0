# Profile-guided and link-time optimization of the modules that operations pass through, with GCC.
# ./deploy/build-packages --pgo builds both stages in one folder, and runs deploy/train between them.
set(KVD_PGO "" CACHE STRING "generate: kvd writes a profile when it stops; use: it is built by that")
if(NOT KVD_PGO)
  return()
endif()
if(NOT KVD_PGO MATCHES "^(generate|use)$" OR NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU OR KVD_TESTS)
  message(FATAL_ERROR "KVD_PGO is generate or use, and needs GCC and -DKVD_TESTS=OFF")
endif()

if(KVD_PGO STREQUAL generate)
  set(flags -fprofile-generate)
  target_compile_definitions(kvd_server_daemon PRIVATE KVD_WRITES_PROFILE)
else()
  # Threads race for the counters. What the training has not run is optimized as usual. Warnings
  # depend on what is inlined, and so on the profile.
  set(flags -fprofile-use -fprofile-correction -fprofile-partial-training -flto=auto -w)
  target_link_options(kvd PRIVATE -fuse-ld=bfd)  # lld cannot read GCC's intermediate code.
endif()
target_link_options(kvd PRIVATE ${flags})
foreach(module ${KVD_HOT_MODULES})
  get_target_property(target kvd::${module} ALIASED_TARGET)
  target_compile_options(${target} PRIVATE ${flags})
  set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "")
endforeach()
