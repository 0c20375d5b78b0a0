// Writes the large collections of an import or a restore. A key appears when its root and all its
// parts have come, in any order. Until then at most 1 MiB of it stays in memory.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <future>
#include <map>
#include <optional>
#include <string>

#include "client/formats/record.h"
#include "client/kvctl/cli/session.h"
#include "client/parts.h"
#include "client/result.h"

namespace kvd::kvctl {

class CollectionWriter {
 public:
  // The write by which a key appears. It runs on a thread of its own.
  struct LastWrite {
    uint64_t line = 0;  // Of the root.
    std::future<client::Result<client::PutAnswer>> answer{};
  };

  CollectionWriter(const Session& session, bool if_absent)
      : session_(session), if_absent_(if_absent) {}

  // Takes a root or a part, and waits for writes to a draft. Returns nullopt until the key is
  // complete. REQUIRES: none comes twice, and no earlier call has failed.
  client::Result<std::optional<LastWrite>> Add(formats::Record record);

 private:
  struct Collection {
    std::optional<client::PartsWriter> writer{};  // nullopt: the key exists, and is kept.
    std::optional<formats::Record> root{};
    uint64_t parts = 0;
    Version existing = 0;  // Of the key that is kept.
  };

  [[nodiscard]] std::optional<client::Error> Spill(const std::string& key,
                                                   Collection& collection) const;
  [[nodiscard]] LastWrite Commit(Collection collection) const;

  const Session& session_;
  const bool if_absent_;
  std::map<std::string, Collection> incomplete_;
};

}  // namespace kvd::kvctl
