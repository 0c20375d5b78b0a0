#include "client/backup/piece_writer.h"

#include <utility>

namespace kvd::backup {
namespace {

constexpr uint64_t kBytesWorthAThread = uint64_t{256} << 10U;

}  // namespace

Status PieceWriter::Add(Piece piece) {
  KVD_RETURN_IF_ERROR(folder_.RequireSpace(writing_bytes_ + waiting_bytes_ + piece.bytes.size()));
  waiting_bytes_ += piece.bytes.size();
  waiting_.push_back(std::move(piece));
  if (waiting_bytes_ < kBytesWorthAThread) return written_;
  KVD_RETURN_IF_ERROR(AwaitWriting());
  writing_bytes_ = std::exchange(waiting_bytes_, 0);
  // If no thread can be started, AwaitWriting() writes them.
  writing_ = std::async(std::launch::async | std::launch::deferred, &PieceWriter::Write, this,
                        std::exchange(waiting_, {}));
  return OkStatus();
}

Status PieceWriter::Flush() {
  KVD_RETURN_IF_ERROR(AwaitWriting());
  waiting_bytes_ = 0;
  written_ = Write(std::exchange(waiting_, {}));
  return written_;
}

Status PieceWriter::AwaitWriting() {
  if (writing_.valid()) written_ = writing_.get();
  writing_bytes_ = 0;
  return written_;
}

Status PieceWriter::Write(const std::vector<Piece>& pieces) {
  for (const Piece& piece : pieces) KVD_RETURN_IF_ERROR(folder_.WritePiece(piece));
  return OkStatus();
}

}  // namespace kvd::backup
