// Decides where a node keeps its NoteFile.
//
// The port's thread writes that file, so a disk that freezes would stop every client of the port.
// The file therefore belongs on a tmpfs, which outlives the process just as well. The data
// directory is the fallback, because a port without notes would lose jobs at a crash.
//
// Threading: no shared state. Several processes may use one folder.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "common/log.h"
#include "common/uuid.h"
#include "server/resp/port/note_file.h"

namespace kvd::resp {

struct NoteLocation {
  // The value of KVD_NOTES_DIR. If it is empty, the user's own folder in /dev/shm is used. "."
  // stands for the data directory.
  std::string folder;
  // The file in the folder is named after the node.
  Uuid node;
  // As in NoteMemory::Origin.
  uint64_t starts = 0;
  // The file in the data directory.
  std::string fallback_path;
};

// Creates the folder and the file if they are missing. A fallback file that still has notes is
// used for this run too, so that they are settled. Removes what other nodes have abandoned.
[[nodiscard]] std::unique_ptr<NoteFile> OpenNoteFile(const NoteLocation& location,
                                                     const std::function<void(LogLine)>& log);

// Call when the port has stopped. Removes the file, and moves its notes to the data directory if
// there are any, because the tmpfs of a pod ends with the pod.
void CloseNoteFile(const NoteLocation& location, NoteFile& file);

}  // namespace kvd::resp
