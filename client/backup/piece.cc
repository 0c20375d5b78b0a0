#include "client/backup/piece.h"

#include <openssl/evp.h>
#include <zstd.h>

#include <thread>

#include "absl/strings/escaping.h"
#include "common/check.h"
#include "common/compat.h"

namespace kvd::backup {
namespace {

constexpr int kZstdLevel = 1;  // Fast, because a backup often shares its CPUs with a kvd node.

}  // namespace

Digest DigestOf(std::string_view bytes) {
  Digest digest(kDigestBytes, '\0');
  const int done =
      EVP_Digest(bytes.data(), bytes.size(), reinterpret_cast<unsigned char*>(digest.data()),
                 nullptr, EVP_sha256(), nullptr);
  KVD_CHECK(done == 1, "OpenSSL computes SHA-256");
  return digest;
}

std::string DigestToHex(const Digest& digest) {
  return absl::BytesToHexString(digest);
}

std::optional<Digest> DigestFromHex(const std::string& hex) {
  if (hex.size() != 2 * kDigestBytes) return std::nullopt;
  if (hex.find_first_not_of("0123456789abcdef") != std::string::npos) return std::nullopt;
  return compat::HexToBytes(hex);
}

std::string Compress(std::string_view content) {
  std::string bytes(ZSTD_compressBound(content.size()), char{});
  const size_t size =
      ZSTD_compress(bytes.data(), bytes.size(), content.data(), content.size(), kZstdLevel);
  KVD_CHECK(ZSTD_isError(size) == 0, "zstd compresses within its own bound");
  bytes.resize(size);
  return bytes;
}

// Compressing and hashing each take up to 1 ms per MB. The thread yields between the steps, so that
// it does not delay a kvd node on the same machine.
Piece Pack(std::string_view content) {
  std::this_thread::yield();
  Piece piece{.bytes = Compress(content)};
  KVD_CHECK(content.size() <= kMaxPieceBytes && piece.bytes.size() <= kMaxPieceBytes,
            "a piece is never too large to be read");
  std::this_thread::yield();
  piece.digest = DigestOf(piece.bytes);
  std::this_thread::yield();
  return piece;
}

Status CheckDigest(const Piece& piece) {
  return DigestOf(piece.bytes) == piece.digest ? OkStatus() : Damaged("wrong SHA-256");
}

StatusOr<std::string> Unpack(const Piece& piece) {
  KVD_RETURN_IF_ERROR(CheckDigest(piece));
  const auto size = ZSTD_getFrameContentSize(piece.bytes.data(), piece.bytes.size());
  if (size > kMaxPieceBytes) return Damaged("bad zstd header");  // Also catches zstd's error codes.
  std::string content(size, '\0');
  if (ZSTD_decompress(content.data(), size, piece.bytes.data(), piece.bytes.size()) != size) {
    return Damaged("bad zstd frame");
  }
  return content;
}

Status Damaged(std::string_view how) {
  return MakeStatus(StatusCode::kDataLoss, "damaged (" + std::string(how) + ")");
}

bool IsDamage(const Status& status) {
  return status.code() == StatusCode::kDataLoss;
}

}  // namespace kvd::backup
