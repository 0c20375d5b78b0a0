#include "client/kvctl/keys/atomic_deletion.h"

#include <fmt/format.h>

#include "client/api/prefix_deletion.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/transaction.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kTooManyKeys = "BATCH_TOO_LARGE";

}  // namespace

Result<> AtomicDeletion::CheckSize() const {
  const auto page = session_.cluster().List(range_, client::kMaxBatchItems + 1,
                                            {.timeout = BulkTimeout(session_),
                                             .want = client::Want::kKeys,
                                             .limit = client::kMaxPageEntries,
                                             .atomic = false});
  if (!page.ok()) return BulkFailure(session_, page.error());
  const auto keys = KeysOf(page->entries);
  return keys.ok() ? Ok() : keys.status();
}

Result<std::set<std::string>> AtomicDeletion::KeysOf(
    const std::vector<client::ScanEntry>& entries) const {
  std::set<std::string> keys;
  for (const client::ScanEntry& entry : entries) {
    if (is_meant_(entry.key)) keys.insert(entry.key);
  }
  if (keys.size() <= client::kMaxBatchItems) return keys;
  return Failure{.exit_code = ExitCode::kLimit,
                 .reason = std::string(kTooManyKeys),
                 .message = fmt::format("del: the prefix has more than {} keys, the limit of "
                                        "--atomic; nothing was deleted. Leave that option out",
                                        client::kMaxBatchItems),
                 .metadata = {{"limit", std::to_string(client::kMaxBatchItems)}}};
}

// A key is saved after the scan that the commit checks, so what is saved is what is deleted.
Result<> AtomicDeletion::Prepare(client::Transaction& transaction, UndoRecorder& recorder) {
  const auto entries = transaction.Scan(range_, {.keys_only = true});
  if (!entries.ok()) return Ok();  // The transaction ends with this error.
  KVD_ASSIGN_OR_RETURN(keys_, KeysOf(*entries));
  saved_.insert(keys_.begin(), keys_.end());
  std::vector<PlannedChange> changes;
  for (const std::string& key : keys_) changes.push_back({.key = key});
  if (const auto saved = recorder.Save(changes); !saved.ok()) return saved.status();
  for (const std::string& key : keys_) transaction.Delete(key);
  return Ok();
}

Result<uint64_t> AtomicDeletion::Run(UndoRecorder& recorder) {
  KVD_ASSIGN_OR_RETURN(const auto deleted, Delete(recorder, /*may_give_up=*/false));
  return *deleted;
}

// The size is checked first, because the transaction would scan up to 10,000 keys to find out.
Result<std::optional<uint64_t>> AtomicDeletion::Try(UndoRecorder& recorder) {
  if (const Result<> fits = CheckSize(); !fits.ok()) {
    if (fits.status().reason != kTooManyKeys) return fits.status();
    return std::optional<uint64_t>();
  }
  return Delete(recorder, /*may_give_up=*/true);
}

Result<std::optional<uint64_t>> AtomicDeletion::Delete(UndoRecorder& recorder, bool may_give_up) {
  Result<> prepared = Ok();
  int runs = 0;
  bool has_kept_changing = false;
  const auto answer = session_.cluster().Transact(
      [&](client::Transaction& transaction) {
        has_kept_changing = may_give_up && ++runs > client::kPrefixDeletionTransactions;
        if (prepared.ok() && !has_kept_changing) prepared = Prepare(transaction, recorder);
      },
      {.timeout = BulkTimeout(session_)});
  if (prepared.ok() && !answer.ok() && answer.error().kind == client::ErrorKind::kOutcomeUnknown) {
    client::Error unknown = answer.error();
    unknown.message = "no answer in time; all keys or none are deleted, run it again to be sure";
    return BulkFailure(session_, unknown);
  }
  const bool is_deleted = prepared.ok() && answer.ok() && !has_kept_changing;
  for (const std::string& key : saved_) {
    client::PutAnswer outcome;
    if (!is_deleted || !keys_.contains(key)) outcome.actual_version = 0;
    recorder.OnAnswer(key, outcome);
  }
  if (is_deleted) return std::optional<uint64_t>(keys_.size());
  if (!prepared.ok()) {
    if (!may_give_up || prepared.status().reason != kTooManyKeys) return prepared.status();
  } else if (!answer.ok() && (!may_give_up || !client::MayDeleteInBatchesAfter(answer.error()))) {
    return BulkFailure(session_, answer.error());
  }
  return std::optional<uint64_t>();
}

}  // namespace kvd::kvctl
