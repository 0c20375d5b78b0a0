#include "client/api/prefix_deletion.h"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/api/submit.h"
#include "client/client.h"
#include "client/codec/own_errors.h"
#include "client/core/core.h"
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
  Version version = 0;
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
      const bool may_be_counter = KeyTagOf(entry.key) && !ParseEventKey(entry.key);
      (may_be_counter ? held_ : others).push_back({entry.key, entry.version});
    }
    return others;
  }

  // Returns the held keys whose events cannot come after this page, which must not be empty.
  std::vector<ScannedKey> TakeDue(const ScanPage& page) {
    if (page.next.empty()) return TakeAll();
    const std::string& last_key = page.entries.back().key;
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

// Keeps the first error, but prefers an unknown outcome: after any other error, the caller may
// conclude that the count of deleted keys is exact.
void KeepErrorToReport(std::optional<Error>& kept, const Error& error) {
  const auto is_unknown = [](const Error& each) { return each.kind == ErrorKind::kOutcomeUnknown; };
  if (!kept || (is_unknown(error) && !is_unknown(*kept))) kept = error;
}

// Deletes scanned keys with one batch for each partition, and counts those that existed.
class ScannedKeyDeleter {
 public:
  using Keys = std::vector<ScannedKey>;

  // What happens to a key that has been written since the scan.
  enum class IfChanged : bool { kDelete, kKeep };

  ScannedKeyDeleter(const Client& client, Core& core, CallOptions options)
      : client_(client), core_(core), options_(options) {}

  std::optional<Error> Delete(Keys keys, IfChanged if_changed) {
    Keys singles;
    const std::vector<Keys> batches = GroupByPartition(std::move(keys), singles);
    if (auto error = DeleteBatches(batches, singles)) return error;
    return DeleteSingles(singles, if_changed);
  }

  [[nodiscard]] uint64_t deleted() const { return deleted_; }

 private:
  // Returns the batches. A key that is alone, or whose partition is unknown, goes to `singles`.
  std::vector<Keys> GroupByPartition(Keys keys, Keys& singles) {
    if (keys.size() > 1 && !std::exchange(has_asked_for_ring_, true)) {
      if (const auto ring = client_.GetRing(options_); ring.ok())
        placement_ = ring->key_placement();
    }
    if (!placement_) {
      singles = std::move(keys);
      return {};
    }
    std::vector<Keys> batches;
    std::map<PartitionId, Keys> unfilled;
    for (ScannedKey& each : keys) {
      Keys& batch = unfilled[placement_->PartitionOf(each.key)];
      batch.push_back(std::move(each));
      if (batch.size() == kMaxBatchItems) batches.push_back(std::exchange(batch, {}));
    }
    for (auto& [partition, batch] : unfilled) {
      if (batch.size() == 1) {
        singles.push_back(std::move(batch.front()));
      } else if (!batch.empty()) {
        batches.push_back(std::move(batch));
      }
    }
    return batches;
  }

  // Adds the keys of each batch that is not written to `singles`. A batch does not say which keys
  // existed, so it checks the version of each key.
  std::optional<Error> DeleteBatches(const std::vector<Keys>& batches, Keys& singles) {
    const auto answers = SubmitForEach<BatchAnswer>(core_, batches, [&](const Keys& batch) {
      std::vector<BatchItem> items;
      items.reserve(batch.size());
      for (const ScannedKey& each : batch) {
        items.push_back({.key = each.key, .if_version = each.version});
      }
      return Op::Batch(items, {.timeout = options_.timeout});
    });
    std::optional<Error> error;
    for (size_t i = 0; i < batches.size(); ++i) {
      const Result<BatchAnswer>& answer = answers[i];
      if (answer.ok() && answer->written()) {
        deleted_ += batches[i].size();
      } else if (answer.ok() ||
                 (answer.error().kind == ErrorKind::kRefused && !IsOutage(answer.error()))) {
        singles.insert(singles.end(), batches[i].begin(), batches[i].end());
      } else {
        KeepErrorToReport(error, answer.error());
      }
    }
    return error;
  }

  std::optional<Error> DeleteSingles(const Keys& keys, IfChanged if_changed) {
    const auto answers = SubmitForEach<DeleteAnswer>(core_, keys, [&](const ScannedKey& each) {
      WriteOptions write{.timeout = options_.timeout};
      if (if_changed == IfChanged::kKeep) write.if_version = each.version;
      return Op::Delete(each.key, write);
    });
    std::optional<Error> error;
    for (const Result<DeleteAnswer>& answer : answers) {
      if (!answer.ok()) {
        KeepErrorToReport(error, answer.error());
      } else if (answer->version) {
        ++deleted_;
      }
    }
    return error;
  }

  const Client& client_;
  Core& core_;
  const CallOptions options_;
  bool has_asked_for_ring_ = false;
  std::optional<KeyPlacement> placement_;
  uint64_t deleted_ = 0;
};

// Deletes the keys that one plain scan finds. Returns whether the scan has found any key.
Result<bool> DeleteScannedKeys(const Client& client, const KeyRange& range, CallOptions options,
                               ScannedKeyDeleter& deleter) {
  using IfChanged = ScannedKeyDeleter::IfChanged;
  // A longer page has more keys for each batch.
  ScanIterator scan(client, range,
                    {.timeout = options.timeout,
                     .want = Want::kHeads,
                     .limit = kMaxPageEntries,
                     .atomic = false});
  HeldCounters counters;
  bool has_found = false;
  while (true) {
    const auto page = scan.NextPage();
    if (!page.ok()) return page.error();
    if (!*page) break;
    if ((*page)->entries.empty()) continue;
    has_found = true;
    auto error = deleter.Delete(counters.HoldBack(**page), IfChanged::kDelete);
    if (error) return *std::move(error);
    error = deleter.Delete(counters.TakeDue(**page), IfChanged::kKeep);
    if (error) return *std::move(error);
  }
  if (auto error = deleter.Delete(counters.TakeAll(), IfChanged::kKeep)) return *std::move(error);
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
  ScannedKeyDeleter deleter(*this, *core_, {options.timeout});
  for (int passes = options.atomic == false ? 1 : kPrefixDeletionPasses; passes > 0; --passes) {
    const auto has_found = DeleteScannedKeys(*this, range, {options.timeout}, deleter);
    if (!has_found.ok()) return PartlyDeleted(has_found.error(), deleter.deleted());
    if (!*has_found) break;
  }
  return deleter.deleted();
}

}  // namespace kvd::client
