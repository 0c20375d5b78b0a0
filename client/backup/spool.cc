#include "client/backup/spool.h"

#include <utility>

namespace kvd::backup {

Status Spool::Append(std::string_view bytes) {
  if (!rest_.is_open() && memory_.size() + bytes.size() <= max_memory_) {
    memory_ += bytes;
    return OkStatus();
  }
  const Status opened = rest_.is_open() ? OkStatus() : rest_.OpenTemporary();
  return Annotate(opened.ok() ? rest_.Write(bytes) : opened,
                  "TMPDIR must hold one partition or collection");
}

StatusOr<std::string> Spool::ReadSome() {
  if (!memory_.empty() || !rest_.is_open()) return std::exchange(memory_, {});
  if (!std::exchange(is_rewound_, true)) KVD_RETURN_IF_ERROR(rest_.Rewind());
  return rest_.ReadSome();
}

Status Spool::Drain(const ByteSink& sink) {
  while (true) {
    KVD_ASSIGN_OR_RETURN(const std::string chunk, ReadSome());
    if (chunk.empty()) return OkStatus();
    KVD_RETURN_IF_ERROR(sink(chunk));
  }
}

}  // namespace kvd::backup
