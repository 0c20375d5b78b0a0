#include "client/kvctl/keys/key_deleter.h"

#include <utility>

#include "client/kvctl/bulk/bulk.h"

namespace kvd::kvctl {

Result<> KeyDeleter::Delete(const std::vector<const client::ScanEntry*>& entries) {
  if (entries.empty()) return result_;
  for (const client::ScanEntry* entry : entries) {
    if (!recorder_.is_recording()) break;
    const auto saved = recorder_.Add(entry->key, StateOf(*entry), /*after=*/{});
    if (!saved.ok()) return saved.status();
  }
  KVD_RETURN_IF_ERROR(recorder_.Sync());
  KVD_ASSIGN_OR_RETURN(client::Pipeline* const pipeline, session_.OpenPipeline());
  for (const client::ScanEntry* entry : entries) {
    if (pending_.size() == client::PipelineOptions{}.max_underway) AwaitOldest();
    KVD_RETURN_IF_ERROR(result_);
    const client::WriteOptions options{.timeout = BulkTimeout(session_),
                                       .if_version = entry->version};
    pending_.push_back({entry->key, pipeline->Delete(entry->key, options)});
  }
  return result_;
}

Result<> KeyDeleter::AwaitAll() {
  while (!pending_.empty()) AwaitOldest();
  return result_;
}

void KeyDeleter::AwaitOldest() {
  Pending oldest = std::move(pending_.front());
  pending_.pop_front();
  const auto answer = oldest.answer.get();
  if (!answer.ok()) {
    if (result_.ok()) result_ = BulkFailure(session_, answer.error());
    return;
  }
  recorder_.OnAnswer(oldest.key, AsPutAnswer(*answer));
  if (answer->version) ++deleted_;
  if (answer->actual_version.value_or(0) != 0) ++kept_;
}

}  // namespace kvd::kvctl
