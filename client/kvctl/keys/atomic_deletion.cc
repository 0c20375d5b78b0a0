#include "client/kvctl/keys/atomic_deletion.h"

#include <fmt/format.h>

#include "client/kvctl/bulk/bulk.h"
#include "client/transaction.h"

namespace kvd::kvctl {

Result<> AtomicDeletion::CheckSize() const {
  const auto page =
      session_.cluster().List(range_, client::kMaxBatchItems + 1,
                              {.timeout = BulkTimeout(session_), .want = client::Want::kKeys});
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
                 .reason = "BATCH_TOO_LARGE",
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
  Result<> prepared = Ok();
  const auto answer = session_.cluster().Transact(
      [&](client::Transaction& transaction) {
        if (prepared.ok()) prepared = Prepare(transaction, recorder);
      },
      {.timeout = BulkTimeout(session_)});
  if (prepared.ok() && !answer.ok() && answer.error().kind == client::ErrorKind::kOutcomeUnknown) {
    client::Error unknown = answer.error();
    unknown.message = "no answer in time; all keys or none are deleted, run it again to be sure";
    return BulkFailure(session_, unknown);
  }
  for (const std::string& key : saved_) {
    client::PutAnswer outcome;
    if (!prepared.ok() || !answer.ok() || !keys_.contains(key)) outcome.actual_version = 0;
    recorder.OnAnswer(key, outcome);
  }
  if (!prepared.ok()) return prepared.status();
  if (!answer.ok()) return BulkFailure(session_, answer.error());
  return keys_.size();
}

}  // namespace kvd::kvctl
