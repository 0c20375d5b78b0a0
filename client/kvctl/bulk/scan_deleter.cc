#include "client/kvctl/bulk/scan_deleter.h"

#include <string>
#include <utility>

#include "client/kvctl/bulk/whole_key.h"
#include "common/event_log.h"
#include "common/key_placement.h"

namespace kvd::kvctl {

// A counter comes before its events in key order, and looks like any other key with a tag. Each
// such key therefore waits until the page has passed the place of its events. A key whose value is
// known to be no number does not wait, so that large values do not stay in memory.
Result<> ScanDeleter::DeletePage(const std::vector<const client::ScanEntry*>& entries) {
  std::vector<const client::ScanEntry*> waiting;  // Each key begins with the one before it.
  const auto delete_in_order = [this](const std::string& log, const client::ScanEntry& entry) {
    return writer_.DeleteInOrder(log, entry.key, StateOf(entry));
  };
  for (const client::ScanEntry* entry : entries) {
    for (; !waiting.empty() && entry->key >= EventRange(waiting.back()->key).end;
         waiting.pop_back()) {
      KVD_RETURN_IF_ERROR(delete_in_order(waiting.back()->key, *waiting.back()));
    }
    const auto event = ParseEventKey(entry->key);
    const bool may_be_counter = entry->value.empty() || ParseEventCounter(entry->value);
    if (!KeyTagOf(entry->key) || (!event && !may_be_counter)) {
      KVD_RETURN_IF_ERROR(writer_.Delete(entry->key, StateOf(*entry)));
    } else if (event) {
      KVD_RETURN_IF_ERROR(delete_in_order(std::string(event->log), *entry));
    } else {
      waiting.push_back(entry);
    }
  }
  for (const client::ScanEntry* entry : waiting) held_.push_back(*entry);
  return writer_.Flush();
}

Result<> ScanDeleter::Finish() {
  for (const client::ScanEntry& entry : std::exchange(held_, {})) {
    KVD_RETURN_IF_ERROR(writer_.DeleteInOrder(entry.key, entry.key, StateOf(entry)));
  }
  return Ok();
}

}  // namespace kvd::kvctl
