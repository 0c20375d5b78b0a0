// Copies a key with parts, which is how the Redis port stores a large collection. Its value is only
// a root, and the rest is in numbered, opaque parts. A PartsReader reads both as they were at one
// moment, and a PartsWriter makes them appear in one write. Neither holds the whole key in memory.
//
// Both classes share the connections of a Client, and may outlive that Client.
//
// Threading: confined to one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "client/client.h"
#include "client/request_id.h"
#include "client/result.h"
#include "common/clock.h"
#include "common/parts.h"
#include "common/types.h"

namespace kvd::client {

struct KeyRoot {
  Version version = 0;  // 0: the key is absent.
  std::string value{};
  UnixMillis expires_at = 0;  // 0: the key does not expire.
  uint64_t parts = 0;         // How many it has. 0: `value` is all of the key.
};

struct PartsPage {
  KeyRoot root{};             // The same in all pages.
  std::vector<Part> parts{};  // They ascend through all pages.
  bool is_first = false;
  bool is_last = false;

  // The pages have only the parts that were written or removed after PartsReadOptions::since.
  bool is_difference = false;
};

struct PartsReadOptions {
  // A version of the key whose parts the caller has. The node sends a difference if it can.
  Version since = 0;

  // To read the snapshot of a PartitionReader: the index of its page that has the key, and its cut.
  // Read the parts before that reader's next page. `cut` may instead be the token of a snapshot
  // that has the key, from feature level 11 on.
  Index index = 0;
  std::string cut{};

  uint32_t max_bytes = 0;             // Page size limit; see ScanOptions::max_bytes.
  std::optional<Duration> timeout{};  // The timeout for fetching one page.
};

// Its snapshot is kept and lost like that of a PartitionReader: see IsSnapshotLost().
class PartsReader {
 public:
  PartsReader(const Client& client, std::string key, PartsReadOptions options = {});

  // After an error the next call requests the same page again. The last page is returned only if no
  // part is missing. REQUIRES: the last page has not been returned.
  Result<PartsPage> NextPage();

 private:
  [[nodiscard]] bool Continues(const PartsPage& page) const;

  std::shared_ptr<Core> core_;
  std::string key_;
  PartsReadOptions options_;
  KeyRoot root_;
  std::string after_;
  uint64_t parts_read_ = 0;
  std::optional<PartNumber> last_number_;
};

// Whether a PartsWriter's draft is gone, so that a new writer must begin again.
[[nodiscard]] bool IsDraftLost(const Error& error);

struct Op;

// Parts that exceed one write go ahead into a draft, which no reader sees. The cluster drops a
// draft ten minutes after its last write. A writer that is given up discards its draft, and waits
// up to two seconds for that.
//
// After an error, repeat the same call or give up the writer. Each write is applied at most once.
class PartsWriter {
 public:
  PartsWriter(const Client& client, std::string key);

  // Buffers a part, or its removal. It replaces an earlier one of its number.
  void Add(Part part);

  [[nodiscard]] bool is_full() const;
  [[nodiscard]] bool has_draft() const { return draft_ != nullptr; }

  // Moves parts into the draft while is_full(), and returns how many stay in the buffer.
  Result<uint64_t> Spill(CallOptions options = {});

  // Like a put of `root`, after which the key has exactly the added parts.
  Result<PutAnswer> Replace(std::string_view root, const WriteOptions& options = {});

  // Like Replace(), but the key keeps its other parts. Needs `if_version`. REQUIRES: CanUpdate().
  Result<PutAnswer> Update(std::string_view root, const WriteOptions& options);

  // Whether `root` and all added parts fit one write.
  [[nodiscard]] bool CanUpdate(std::string_view root) const;

 private:
  struct Draft;

  [[nodiscard]] std::optional<Error> SpillDownTo(uint64_t bytes, std::optional<Duration> timeout);
  Result<PutAnswer> Edit(std::string_view root, bool keeps_parts, const WriteOptions& options);
  Result<PutAnswer> Send(Result<Op> op);

  std::shared_ptr<Core> core_;
  std::string key_;
  std::map<PartNumber, Part> buffer_;
  uint64_t buffered_bytes_ = 0;
  std::shared_ptr<Draft> draft_;
  std::optional<RequestId> unsettled_;  // Of a write that may still be applied.
};

}  // namespace kvd::client
