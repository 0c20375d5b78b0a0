// Writes and reads a backup as one byte stream, for pipes. Reading takes one pass and no temporary
// file. The writer buffers each partition until it is complete, because the copy has to start over
// if the node loses its snapshot, and bytes that were written to a pipe cannot be taken back.
//
// Threading: confined to one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "client/backup/copy.h"
#include "client/backup/format.h"
#include "client/backup/read.h"
#include "client/backup/spool.h"
#include "common/status.h"

namespace kvd::backup {

// Writes a backup to `sink`. `manifest` has no partitions yet; the returned copy has them all.
[[nodiscard]] StatusOr<Manifest> WriteStream(Source& source, Manifest manifest,
                                             const ByteSink& sink, PieceSizes sizes = {});

// Returns the next bytes; empty at the end of the input.
using ByteSource = std::function<StatusOr<std::string>()>;

// Receives the manifest without its partitions. Returning an error stops the reading.
using HeadVisitor = std::function<Status(const Manifest&)>;

// Reads a backup that WriteStream() wrote. Errors name the byte offset of the damaged frame.
class StreamReader {
 public:
  StreamReader(std::string name, ByteSource input)
      : name_(std::move(name)), input_(std::move(input)) {}

  // Visits every key once. Succeeds only if the stream is complete and nothing follows it.
  [[nodiscard]] StatusOr<Manifest> ReadAll(const Visitor& visit, const HeadVisitor& on_head = {});

  [[nodiscard]] uint64_t bytes_read() const { return offset_; }

 private:
  [[nodiscard]] Status ReadMagic();
  [[nodiscard]] StatusOr<Manifest> ReadFrames(const Visitor& visit, const HeadVisitor& on_head);
  [[nodiscard]] StatusOr<PartitionRecord> ReadPartition(const Manifest& so_far,
                                                        const Visitor& visit);
  [[nodiscard]] StatusOr<std::string> ReadFrame(size_t limit);
  [[nodiscard]] StatusOr<std::string> ReadUpTo(size_t size);

  const std::string name_;
  const ByteSource input_;
  std::string ahead_;
  uint64_t offset_ = 0;
  uint64_t frame_offset_ = 0;
};

}  // namespace kvd::backup
