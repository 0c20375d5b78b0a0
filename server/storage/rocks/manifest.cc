// A MANIFEST has RocksDB's log format: blocks of 32 KiB, filled with these records.
//
//   masked CRC-32C of type and payload u32 | length of the payload u16 | type u8 | payload
//
// RocksDB's own reader would not do, because it takes a damaged end of the file for a torn write.
#include "server/storage/rocks/manifest.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/bytes.h"
#include "server/storage/disk_check.h"

namespace kvd::storage {
namespace {

constexpr uint64_t kManifestBlockBytes = uint64_t{32} << 10U;
constexpr size_t kManifestHeaderBytes = 7;

struct LiveManifest {
  std::string name;
  uint64_t bytes = 0;  // RocksDB may be appending more.
};

StatusOr<LiveManifest> FindManifest(rocksdb::DB& db) {
  std::vector<std::string> names;
  uint64_t bytes = 0;
  const rocksdb::Status listed = db.GetLiveFiles(names, &bytes, /*flush_memtable=*/false);
  for (const std::string& name : names) {
    if (name.starts_with("/MANIFEST-")) return LiveManifest{name.substr(1), bytes};
  }
  return MakeStatus(StatusCode::kUnavailable, "find the MANIFEST: " + listed.ToString());
}

uint32_t MaskedCrc32c(std::string_view bytes) {
  constexpr uint32_t kPolynomial = 0x82f63b78;
  constexpr uint32_t kMask = 0xa282ead8;
  uint32_t crc = ~0U;
  for (const char byte : bytes) {
    crc ^= static_cast<uint8_t>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1U) ^ ((crc & 1U) * kPolynomial);
  }
  return std::rotr(~crc, 15) + kMask;
}

bool HasIntactRecords(std::string_view block) {
  while (block.size() >= kManifestHeaderBytes) {  // A shorter rest is padding.
    ByteReader record(block);
    const auto checksum = record.U32();
    size_t length = record.U8().value_or(0);
    length += size_t{record.U8().value_or(0)} << 8U;
    const auto covered = record.Raw(1 + length);
    if (!covered || checksum != MaskedCrc32c(*covered)) return false;
    block.remove_prefix(kManifestHeaderBytes + length);
  }
  return true;
}

Status VerifyBlocks(const std::string& path, uint64_t bytes) {
  for (uint64_t offset = 0; offset < bytes; offset += kManifestBlockBytes) {
    const uint64_t wanted = std::min(kManifestBlockBytes, bytes - offset);
    KVD_ASSIGN_OR_RETURN(const std::string block, ReadFromDisk(path, offset, wanted));
    if (block.size() == wanted && HasIntactRecords(block)) continue;
    return MakeStatus(StatusCode::kDataLoss,
                      fmt::format("{}: damaged in the block at byte {}", path, offset));
  }
  return OkStatus();
}

// While RocksDB switches to a new MANIFEST, CURRENT names that file before it is the live one.
Status VerifyCurrent(const std::string& folder) {
  const std::string path = folder + "/CURRENT";
  KVD_ASSIGN_OR_RETURN(std::string name, ReadFromDisk(path));
  if (!name.starts_with("MANIFEST-") || !name.ends_with('\n')) {
    return MakeStatus(StatusCode::kDataLoss, path + ": names no MANIFEST");
  }
  name.pop_back();
  return Annotate(ReadFromDisk(folder + "/" + name, 0, 1).status(), path);
}

}  // namespace

Status VerifyManifest(rocksdb::DB& db) {
  while (true) {
    KVD_ASSIGN_OR_RETURN(const LiveManifest live, FindManifest(db));
    Status verified = VerifyBlocks(db.GetName() + "/" + live.name, live.bytes);
    if (verified.ok()) verified = VerifyCurrent(db.GetName());
    KVD_ASSIGN_OR_RETURN(const LiveManifest after, FindManifest(db));
    if (after.name == live.name) return verified;
  }
}

}  // namespace kvd::storage
