# How far code is optimized. Sets KVD_COLD to the options of code that serves no request, and
# KVD_NOT_COLD to those that undo them for one source.
#
# Most of GCC's time goes into its passes over the small functions of the standard library's
# templates. The passes that are turned off here take much of that time, and gain little in code
# that mostly moves strings and looks up keys. After a change, run tests/bench/instructions/check.
set(KVD_COLD "")
if(KVD_SANITIZE AND NOT KVD_FUZZ)
  set(KVD_COLD -O0)
elseif(PROJECT_IS_TOP_LEVEL AND CMAKE_BUILD_TYPE MATCHES "^(Release|RelWithDebInfo)$")
  set(KVD_COLD -Og)
  # Whoever asks for a build by profile has the time for all passes.
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND NOT KVD_PGO)
    add_compile_options(-fno-gcse -fno-ipa-bit-cp -fno-ipa-icf -fno-ipa-modref -fno-ipa-vrp
      -fno-rerun-cse-after-loop -fno-schedule-insns2 -fno-tree-pta -fno-tree-tail-merge
      -fno-tree-vrp)
    list(APPEND KVD_COLD -fno-cprop-registers -fno-forward-propagate -fno-guess-branch-probability
      -fno-ipa-pure-const -fno-ipa-reference -fno-shrink-wrap -fno-thread-jumps -fno-tree-copy-prop
      -fno-tree-fre)
  endif()
endif()
string(REPLACE -Og -O2 KVD_NOT_COLD "${KVD_COLD}")
list(TRANSFORM KVD_NOT_COLD REPLACE ^-fno- -f)
