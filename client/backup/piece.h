// A piece is a backup's storage unit: a zstd frame, named by the SHA-256 of its compressed bytes.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"

namespace kvd::backup {

// The maximum size of a piece, both before and after compression.
inline constexpr size_t kMaxPieceBytes = size_t{16} << 20U;

using Digest = std::string;
inline constexpr size_t kDigestBytes = 32;

[[nodiscard]] Digest DigestOf(std::string_view bytes);

[[nodiscard]] std::string DigestToHex(const Digest& digest);
[[nodiscard]] std::optional<Digest> DigestFromHex(const std::string& hex);

struct Piece {
  Digest digest{};
  std::string bytes{};  // Compressed.
};

[[nodiscard]] std::string Compress(std::string_view content);
[[nodiscard]] Piece Pack(std::string_view content);

// Both fail with Damaged() unless the bytes match the digest.
[[nodiscard]] Status CheckDigest(const Piece& piece);
[[nodiscard]] StatusOr<std::string> Unpack(const Piece& piece);

// Returns a kDataLoss status. The caller prefixes the file name.
[[nodiscard]] Status Damaged(std::string_view how);
[[nodiscard]] bool IsDamage(const Status& status);

}  // namespace kvd::backup
