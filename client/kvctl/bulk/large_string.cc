#include "client/kvctl/bulk/large_string.h"

#include <fmt/format.h>

#include <utility>

#include "client/kvctl/cli/render_entry.h"
#include "common/collection_format.h"

namespace kvd::kvctl {

Result<std::optional<client::KeyRoot>> ReadLargeString(WholeKeyReader& reader,
                                                       const std::string& key) {
  std::string value;
  const auto append = [&](const client::PartsPage& page) -> Result<bool> {
    if (page.is_first) value.clear();
    for (const Part& part : page.parts) value += collection::PieceIn(part.value.value_or(""));
    return collection::LengthOfLargeString(page.root.value).has_value();
  };
  KVD_ASSIGN_OR_RETURN(const client::KeyRoot root, reader.Read(key, /*since=*/0, append));
  const auto length = collection::LengthOfLargeString(root.value);
  if (!length) return std::optional<client::KeyRoot>();
  if (*length != value.size()) {
    return Failure{.reason = "LARGE_COLLECTION",
                   .message = fmt::format("key {} is damaged; restore or delete it", ShowKey(key))};
  }
  return std::optional(client::KeyRoot{
      .version = root.version, .value = std::move(value), .expires_at = root.expires_at});
}

Result<client::KeyRoot> ReadListedString(WholeKeyReader& reader, const std::string& key,
                                         std::optional<Version> version) {
  KVD_ASSIGN_OR_RETURN(std::optional<client::KeyRoot> whole, ReadLargeString(reader, key));
  if (whole && (!version || whole->version == *version)) return *std::move(whole);
  return Failure{
      .reason = "LARGE_COLLECTION",
      .message = fmt::format("key {} has changed while it was read; try again{}", ShowKey(key),
                             whole ? ", or accept several moments with --no-atomic" : "")};
}

Failure MoreThanOneValue(std::string_view key, std::string_view root) {
  return {.reason = "LARGE_COLLECTION",
          .message = fmt::format("key {} {} is more than one value; read it at the Redis port, or "
                                 "copy it with kvctl export",
                                 ShowKey(key), DescribeLargeCollection(root))};
}

}  // namespace kvd::kvctl
