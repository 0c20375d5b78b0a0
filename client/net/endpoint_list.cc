#include "client/net/endpoint_list.h"

#include <algorithm>

namespace kvd::client {

void EndpointList::Replace(const std::vector<Endpoint>& endpoints) {
  const absl::MutexLock lock(&mu_);
  current_.clear();
  for (const Endpoint& endpoint : endpoints) {
    const auto known = std::ranges::find(all_, endpoint.name, &Endpoint::name);
    current_.push_back(static_cast<size_t>(known - all_.begin()));
    if (known == all_.end()) all_.push_back(endpoint);
  }
}

std::vector<DialCandidate> EndpointList::Except(const std::set<size_t>& passed_over) const {
  const absl::MutexLock lock(&mu_);
  std::vector<DialCandidate> others;
  for (const size_t index : current_) {
    if (!passed_over.contains(index)) others.push_back({index, all_[index].at});
  }
  return others;
}

const Endpoint& EndpointList::at(size_t index) const {
  const absl::MutexLock lock(&mu_);
  return all_[index];
}

bool EndpointList::has_learned() const {
  const absl::MutexLock lock(&mu_);
  return !current_.empty() && all_[current_.back()].is_learned;
}

}  // namespace kvd::client
