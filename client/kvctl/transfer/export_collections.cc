#include "client/kvctl/transfer/export_collections.h"

#include <fmt/format.h>

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/cli/render_entry.h"

namespace kvd::kvctl {
namespace {

// Since the scan, the key may have become one value, or may have gone.
std::string LinesOfPage(const std::string& key, const client::PartsPage& page,
                        const ExportFormat& format) {
  if (page.root.parts > 0) return format.Encode(key, page);
  const auto entry = EntryOfRoot(key, page.root);
  return entry ? format.Encode(std::span(&*entry, 1), /*is_first=*/false) : "";
}

std::vector<WholeKeyReader::Request> FirstCollections(std::span<const client::ScanEntry> entries) {
  std::vector<WholeKeyReader::Request> requests;
  for (const client::ScanEntry& entry : entries) {
    if (entry.has_parts) requests.emplace_back(entry.key, 0);
    if (requests.size() == WholeKeyReader::kKeysAtOnce) break;
  }
  return requests;
}

}  // namespace

Result<uint64_t> ExportCollections(Session& session, const client::ScanPage& page,
                                   const std::string& snapshot, const ExportFormat& format,
                                   const CollectionOutput& output) {
  uint64_t keys = page.entries.size();
  WholeKeyReader reader = BulkKeyReader(session);
  reader.UseSnapshot(snapshot);
  for (size_t i = 0, begun = 0; i < page.entries.size(); ++i) {
    const client::ScanEntry& entry = page.entries[i];
    if (!entry.has_parts) continue;
    if (format.delimiter) {
      return Failure{.reason = "LARGE_COLLECTION",
                     .message = fmt::format("key {} is a large collection, which no table can "
                                            "hold; export JSON lines, or another --prefix",
                                            ShowKey(entry.key))};
    }
    if (begun++ % WholeKeyReader::kKeysAtOnce == 0) {
      reader.Prefetch(FirstCollections(std::span(page.entries).subspan(i)));
    }
    const auto write = [&](const client::PartsPage& parts) -> Result<bool> {
      if (parts.is_first) KVD_RETURN_IF_ERROR(FromLocal(output.begin()));
      KVD_RETURN_IF_ERROR(FromLocal(output.write(LinesOfPage(entry.key, parts, format))));
      return true;
    };
    KVD_ASSIGN_OR_RETURN(const client::KeyRoot root, reader.Read(entry.key, /*since=*/0, write));
    KVD_RETURN_IF_ERROR(output.end());
    if (root.version == 0) --keys;
  }
  return keys;
}

}  // namespace kvd::kvctl
