# Run by cpack. Names the source packages that are built into the programs, so that their security
# fixes can be traced to kvd.
set(files "")
foreach(file IN LISTS CPACK_KVD_BUILT_IN)
  file(REAL_PATH ${file} file)
  list(APPEND files ${file})
endforeach()
execute_process(COMMAND dpkg-query --search ${files} OUTPUT_VARIABLE owners
  COMMAND_ERROR_IS_FATAL ANY)
string(REGEX REPLACE ": [^\n]*\n" ";" owners "${owners}")
execute_process(
  COMMAND dpkg-query --show [[--showformat=${source:Package} (= ${source:Version})\n]] ${owners}
  OUTPUT_VARIABLE sources OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
string(REPLACE "\n" ";" sources "${sources}")
list(REMOVE_DUPLICATES sources)
list(SORT sources)
list(JOIN sources ", " sources)

# CPack has no variable for this field, so it follows another one.
string(APPEND CPACK_DEBIAN_PACKAGE_SECTION "\nStatic-Built-Using: ${sources}")
