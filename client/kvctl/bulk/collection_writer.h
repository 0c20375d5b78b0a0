// Writes the large collections of a BulkWriter. A key appears when its root and all its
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

// Whether a write's outcome is unknown because the cluster no longer remembered its request id when
// it was retried. This can happen to the first writes of a pipeline. The original can no longer be
// applied, so it may be sent again as a new write.
[[nodiscard]] bool HasForgottenId(const client::Error& error);

class CollectionWriter {
 public:
  // A key of which all has come.
  struct Whole {
    formats::Record root{};  // With the `next_line` of the record that came last.

    // Makes the key appear, if it has that version. May run on another thread, and again after a
    // condition has failed.
    std::function<client::Result<client::PutAnswer>(std::optional<Version>)> commit{};
  };

  explicit CollectionWriter(const Session& session) : session_(session) {}

  // Takes a root or a part, and waits for writes to a draft. Returns nullopt until the key is
  // complete. An error of its draft is that of its commit. REQUIRES: none comes twice.
  std::optional<Whole> Add(formats::Record record, bool if_absent);

 private:
  struct Collection {
    std::optional<client::PartsWriter> writer{};  // nullopt: see `answer`.
    std::optional<formats::Record> root{};
    uint64_t parts = 0;
    client::Result<client::PutAnswer> answer = client::PutAnswer{};  // If nothing is to be written.
  };

  void Spill(const std::string& key, Collection& collection, bool if_absent) const;
  [[nodiscard]] Whole Complete(Collection collection) const;

  const Session& session_;
  std::map<std::string, Collection> incomplete_;
};

}  // namespace kvd::kvctl
