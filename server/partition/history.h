// Tells whether a log entry that somebody has seen is still part of a partition's history. It is
// not if the cluster was started from old copies of its data, and has gone on from there.
//
// Index and term do not show that, because both histories can reach the same ones. So each owner
// begins its term with an entry that holds the random nonce of its process (BeginReign). A reign is
// the entries from there to the next one. Two logs that have the same reign at an index are equal
// up to it. A process that is restored with its memory keeps its nonce, and is not noticed.
//
// Pure values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "common/types.h"

namespace kvd::partition {

struct Reign {
  Term term = 0;       // 0: no reign, as in entries below feature level 7.
  uint64_t nonce = 0;  // 0: the owner began its term before it knew of that feature.

  friend bool operator==(const Reign&, const Reign&) = default;
};

// The latest reigns of a partition. They are part of its state, like its values.
class History {
 public:
  static constexpr size_t kMaxReigns = 256;
  static constexpr uint32_t kNote = 0;  // The store's note that has them.

  enum class Verdict : uint8_t {
    kSame,
    kLost,
    kUnknown,  // The entry is older than the reigns that are kept.
  };

  // DATA_LOSS unless Encode() has made `bytes` of at least one reign.
  [[nodiscard]] static StatusOr<History> Decode(std::string_view bytes);

  // REQUIRES: `first` is above that of the last reign.
  void Begin(Index first, Reign reign);

  // These two require that the partition is applied up to `index`. At() returns no reign if none
  // that is kept covers the entry. Judge() takes an entry that was seen in no reign for the same.
  [[nodiscard]] Reign At(Index index) const;
  [[nodiscard]] Verdict Judge(Index index, const Reign& seen) const;

  // For each reign: first index u64 | term u64 | nonce u64.
  [[nodiscard]] std::string Encode() const;

 private:
  struct Begun {
    Index first = 0;
    Reign reign;
  };

  std::vector<Begun> reigns_;  // In order.
};

// Null means that the partition has no reign yet, or that nothing changed.
using SharedHistory = std::shared_ptr<const History>;

}  // namespace kvd::partition
