#include "client/api/prefix_deletion.h"

#include <fmt/format.h>

#include <future>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/api/submit.h"
#include "client/client.h"
#include "client/codec/own_errors.h"
#include "client/engine/core.h"
#include "client/scan.h"
#include "client/transaction.h"
#include "common/event_log.h"
#include "common/key_placement.h"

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

struct ScannedKey {
  std::string key;
  std::optional<Version> if_version{};
};

// Holds back the keys of a pass that may be counters of event logs.
//
// A log that loses its counter but keeps an event begins again at 1, and then refuses appends. So a
// counter is deleted after its events, and only if no append has changed it since the scan.
class HeldCounters {
 public:
  // Returns the keys of the page that can be deleted at once.
  std::vector<ScannedKey> HoldBack(const ScanPage& page) {
    std::vector<ScannedKey> others;
    for (const ScanEntry& entry : page.entries) {
      if (KeyTagOf(entry.key) && !ParseEventKey(entry.key)) {
        held_.push_back({entry.key, entry.version});
      } else {
        others.push_back({entry.key});
      }
    }
    return others;
  }

  // Returns the held keys whose events cannot come after `last_key`.
  std::vector<ScannedKey> TakeDue(const std::string& last_key) {
    std::vector<ScannedKey> due;
    for (ScannedKey& each : TakeAll()) {
      const bool is_passed = last_key >= each.key + "/99999999999999999999";
      (is_passed ? due : held_).push_back(std::move(each));
    }
    return due;
  }

  std::vector<ScannedKey> TakeAll() { return std::exchange(held_, {}); }

 private:
  // Between pages, these keys are prefixes of the last scanned key, so they are few.
  std::vector<ScannedKey> held_;
};

// Deletes the keys concurrently, and adds the applied deletions to `deleted`. Returns the first
// error, if there is one.
std::optional<Error> DeleteAndCount(Core& core, const std::vector<ScannedKey>& keys,
                                    CallOptions options, uint64_t& deleted) {
  std::vector<std::future<Result<DeleteAnswer>>> futures;
  futures.reserve(keys.size());
  for (const ScannedKey& each : keys) {
    const WriteOptions write{.timeout = options.timeout, .if_version = each.if_version};
    futures.push_back(SubmitForFuture<DeleteAnswer>(core, Op::Delete(each.key, write)));
  }
  std::optional<Error> error;
  for (auto& future : futures) {
    const auto answer = future.get();
    if (answer.ok() && answer->version) ++deleted;
    if (!answer.ok() && !error) error = answer.error();
  }
  return error;
}

// Deletes the keys that one plain scan finds, and adds those that existed to `deleted`. Returns
// whether the scan has found any key.
Result<bool> DeleteScannedKeys(const Client& client, Core& core, const KeyRange& range,
                               CallOptions options, uint64_t& deleted) {
  ScanIterator scan(client, range,
                    {.timeout = options.timeout, .want = Want::kHeads, .atomic = false});
  const auto remove = [&](const std::vector<ScannedKey>& keys) {
    return DeleteAndCount(core, keys, options, deleted);
  };
  HeldCounters counters;
  bool has_found = false;
  while (true) {
    const auto page = scan.NextPage();
    if (!page.ok()) return page.error();
    if (!*page) break;
    if ((*page)->entries.empty()) continue;
    has_found = true;
    if (auto error = remove(counters.HoldBack(**page))) return *std::move(error);
    if (auto error = remove(counters.TakeDue((*page)->entries.back().key)))
      return *std::move(error);
  }
  if (auto error = remove(counters.TakeAll())) return *std::move(error);
  return has_found;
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
    const auto has_found = DeleteScannedKeys(*this, *core_, range, {options.timeout}, deleted);
    if (!has_found.ok()) return PartlyDeleted(has_found.error(), deleted);
    if (!*has_found) break;
  }
  return deleted;
}

}  // namespace kvd::client
