// Which endpoint a load sends each operation to.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace kvd::bench {

class Routes {
 public:
  [[nodiscard]] static Routes InTurn(const std::vector<std::string>& endpoints) {
    return {endpoints.size(), {}};
  }

  // By key, to the owners that kvd's ring names. In turn if there is no such ring.
  [[nodiscard]] static Routes ToOwners(const std::vector<std::string>& endpoints);

  // A position in the list of endpoints.
  [[nodiscard]] size_t Of(const std::string& key);

 private:
  Routes(size_t endpoints, std::vector<size_t> owners)
      : endpoints_(endpoints), owners_(std::move(owners)) {}

  size_t endpoints_;
  std::vector<size_t> owners_;  // By partition; empty: in turn.
  size_t turn_ = 0;
};

}  // namespace kvd::bench
