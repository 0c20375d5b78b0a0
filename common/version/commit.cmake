# Writes the commit of the folder SOURCES to HEADER, unless it stands there already. Runs in every build.
set(commit "$Format:%h$")  # git archive fills it in, see .gitattributes.
if(EXISTS ${SOURCES}/.git)  # Not the commit of a project that has a copy of kvd.
  execute_process(COMMAND git describe --always --dirty --abbrev=7 --exclude=*
    WORKING_DIRECTORY ${SOURCES} OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
if(NOT commit MATCHES "^[0-9a-f]")
  set(commit unknown)
endif()
file(CONFIGURE OUTPUT ${HEADER} CONTENT "#define KVD_COMMIT \"${commit}\"\n")
