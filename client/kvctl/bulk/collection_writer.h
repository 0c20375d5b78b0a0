// Writes the large collections of an import or a restore. A key appears when its root and all its
// parts have come, in any order. Until then at most 1 MiB of it stays in memory.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <functional>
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
  // A key of which all has come.
  struct Whole {
    formats::Record root{};

    // Makes the key appear, if it has that version. May run on another thread, and again after a
    // condition has failed.
    std::function<client::Result<client::PutAnswer>(std::optional<Version>)> commit{};
  };

  CollectionWriter(const Session& session, bool if_absent)
      : session_(session), if_absent_(if_absent) {}

  // Takes a root or a part, and waits for writes to a draft. Returns nullopt until the key is
  // complete. REQUIRES: none comes twice, and no earlier call has failed.
  client::Result<std::optional<Whole>> Add(formats::Record record);

 private:
  struct Collection {
    std::optional<client::PartsWriter> writer{};  // nullopt: the key exists, and is kept.
    std::optional<formats::Record> root{};
    uint64_t parts = 0;
    Version existing = 0;  // Of the key that is kept.
  };

  [[nodiscard]] std::optional<client::Error> Spill(const std::string& key,
                                                   Collection& collection) const;
  [[nodiscard]] Whole Complete(Collection collection) const;

  const Session& session_;
  const bool if_absent_;
  std::map<std::string, Collection> incomplete_;
};

}  // namespace kvd::kvctl
