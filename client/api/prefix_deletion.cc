#include "client/api/prefix_deletion.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/codec/own_errors.h"
#include "client/scan.h"
#include "client/transaction.h"

namespace kvd::client {
namespace {

// Returns the number of deleted keys, or nullopt if the prefix has kept changing.
Result<std::optional<uint64_t>> DeleteInTransaction(const Client& client, const KeyRange& range,
                                                    const DeletePrefixOptions& options) {
  std::optional<uint64_t> deleted;
  int runs = 0;
  const auto answer = client.Transact(
      [&](Transaction& transaction) {
        deleted.reset();
        if (++runs > kPrefixDeletionTransactions && options.atomic != true) return;
        if (const auto keys = transaction.DeleteRange(range); keys.ok()) deleted = *keys;
      },
      {options.timeout});
  if (!answer.ok()) return answer.error();
  return deleted;
}

// Deletes the keys that one plain scan finds, and adds those that existed to `deleted`. Returns
// whether the scan has found any key.
Result<bool> DeleteScannedKeys(const Client& client, const KeyRange& range, CallOptions options,
                               uint64_t& deleted) {
  ScanIterator scan(client, range,
                    {.timeout = options.timeout, .want = Want::kKeys, .atomic = false});
  for (bool has_found = false;;) {
    const auto page = scan.NextPage();
    if (!page.ok()) return page.error();
    if (!*page) return has_found;
    std::vector<std::string> keys;
    for (const ScanEntry& entry : (*page)->entries) keys.push_back(entry.key);
    has_found |= !keys.empty();
    std::optional<Error> error;
    for (const auto& answer : client.DeleteMany(keys, options)) {
      if (answer.ok() && answer->version) ++deleted;
      if (!answer.ok() && !error) error = answer.error();
    }
    if (error) return *std::move(error);
  }
}

Error PartlyDeleted(Error error, uint64_t deleted) {
  error.metadata.erase("request_id");  // No call of DeletePrefix() could repeat it.
  error.metadata["deleted"] = std::to_string(deleted);
  error.message +=
      fmt::format("; {} keys are known to be deleted, call again for the rest", deleted);
  return error;
}

}  // namespace

Result<uint64_t> Client::DeletePrefixWith(std::string_view prefix,
                                          const DeletePrefixOptions& options) const {
  if (prefix.empty()) {
    return BadRequest("the prefix is empty, which would delete all keys; give at least 1 byte");
  }
  const KeyRange range{.prefix = std::string(prefix)};
  if (options.atomic != false) {
    const auto all = DeleteInTransaction(*this, range, options);
    if (all.ok() && *all) return **all;
    if (!all.ok() && options.atomic == true) return all.error();
    if (!all.ok() && !MayDeleteInBatchesAfter(all.error())) return PartlyDeleted(all.error(), 0);
  }
  uint64_t deleted = 0;
  for (int passes = options.atomic == false ? 1 : kPrefixDeletionPasses; passes > 0; --passes) {
    const auto has_found = DeleteScannedKeys(*this, range, {options.timeout}, deleted);
    if (!has_found.ok()) return PartlyDeleted(has_found.error(), deleted);
    if (!*has_found) break;
  }
  return deleted;
}

}  // namespace kvd::client
