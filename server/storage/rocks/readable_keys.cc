#include "server/storage/rocks/readable_keys.h"

#include <rocksdb/sst_file_reader.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace kvd::storage {
namespace {

// Adds 2^`bit` to `key` as a big-endian number. Returns `limit` if the sum is above that.
std::string AddBit(std::string key, size_t bit, const std::string& limit) {
  unsigned carry = 1U << bit % 8;
  for (size_t at = key.size() - bit / 8; at > 0 && carry != 0; --at) {
    carry += static_cast<uint8_t>(key[at - 1]);
    key[at - 1] = static_cast<char>(carry % 256);
    carry /= 256;
  }
  return carry != 0 ? limit : std::min(key, limit);
}

std::unique_ptr<rocksdb::Iterator> SeekIn(rocksdb::SstFileReader& file, const std::string& key) {
  std::unique_ptr<rocksdb::Iterator> it(file.NewIterator({}));
  it->Seek(key);
  return it;
}

// An iterator cannot step over a damaged block. This finds where seeks succeed again behind `bad`,
// by steps that double and then halve.
std::string EndOfDamage(rocksdb::SstFileReader& file, std::string bad, const std::string& to) {
  constexpr size_t kFurtherBytes = 64;
  bad.append(kFurtherBytes, '\0');
  const auto step_if_bad = [&](size_t bit) {
    std::string next = AddBit(bad, bit, to);
    const bool is_bad = next < to && !SeekIn(file, next)->status().ok();
    if (is_bad) bad = std::move(next);
    return is_bad;
  };
  size_t bit = 0;
  while (step_if_bad(bit)) ++bit;
  while (bit > 0) step_if_bad(--bit);
  return AddBit(bad, 0, to);
}

}  // namespace

StatusOr<std::string> VisitReadableKeys(const Database::File& file,
                                        const std::function<Status(std::string_view)>& visit) {
  const std::string end = file.last_key + '\0';
  rocksdb::SstFileReader reader((rocksdb::Options()));
  if (!reader.Open(file.path).ok()) return end;
  std::string hidden_below;
  for (std::string from = file.first_key; from < end;) {
    const auto it = SeekIn(reader, from);
    for (; it->Valid(); it->Next()) {
      KVD_RETURN_IF_ERROR(visit(it->key().ToStringView()));
      from = it->key().ToString() + '\0';
    }
    if (it->status().ok()) break;
    hidden_below = from = EndOfDamage(reader, from, end);
  }
  return hidden_below;
}

}  // namespace kvd::storage
