// The share of each kind of operation, in percent.
//
// Pure. Threading: immutable.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "client/load/operation.h"
#include "common/random.h"
#include "common/status.h"

namespace kvd::load {

class Mix {
 public:
  // The percentage of each kind of operation, in the order of kKinds. REQUIRES: they sum to 100.
  using Shares = std::array<uint32_t, kKinds.size()>;
  explicit Mix(Shares shares);

  // Parses a text such as "read=80,update=20": each kind at most once, with integer percentages
  // that sum to 100. The error for a misspelt kind suggests a correction.
  [[nodiscard]] static StatusOr<Mix> Parse(std::string_view text);

  [[nodiscard]] Kind Pick(Random& random) const;

  [[nodiscard]] uint32_t share(Kind kind) const { return shares_[static_cast<size_t>(kind)]; }
  [[nodiscard]] bool Has(Kind kind) const { return share(kind) > 0; }

  // "95% read 5% update".
  [[nodiscard]] std::string ToString() const;

  friend bool operator==(const Mix&, const Mix&) = default;

 private:
  Shares shares_;
};

}  // namespace kvd::load
