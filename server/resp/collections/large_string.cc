#include "server/resp/collections/large_string.h"

#include <algorithm>
#include <vector>

namespace kvd::resp {

size_t LengthOf(const Collection& string) {
  return string.elements.bytes() - string.size() * collection::kRecordHeadBytes;
}

std::string ReadPieces(const Collection& string, size_t offset, size_t count) {
  const size_t piece_bytes = string.piece_bytes();
  const Ranks ranks{offset / piece_bytes, (offset + count + piece_bytes - 1) / piece_bytes};
  const std::vector<Element> pieces = string.elements.Read(ranks);
  std::string bytes;
  if (pieces.size() < ranks.size()) return bytes;
  bytes.reserve(count);
  size_t skipped = offset % piece_bytes;
  for (const auto& [key, piece] : pieces) {
    bytes += piece.substr(std::min(skipped, piece.size()), count - bytes.size());
    skipped = 0;
  }
  return bytes;
}

void WritePieces(Collection& string, size_t offset, std::string_view bytes) {
  const size_t piece_bytes = string.piece_bytes();
  const size_t end = offset + bytes.size();
  Sequence& pieces = string.elements;
  std::string piece;
  for (size_t rank = std::min(offset, LengthOf(string)) / piece_bytes; rank * piece_bytes < end;
       ++rank) {
    const size_t begin = rank * piece_bytes;
    piece = pieces.At(rank).value;
    piece.resize(std::max(piece.size(), std::min(piece_bytes, end - begin)));
    if (const size_t kept = offset - std::min(offset, begin); kept < piece.size()) {
      bytes.copy(&piece[kept], piece.size() - kept, begin + kept - offset);
    }
    rank < pieces.size() ? pieces.Replace(rank, {.value = piece})
                         : pieces.Insert(rank, {.value = piece});
  }
}

}  // namespace kvd::resp
