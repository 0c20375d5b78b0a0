#include "server/raft/configuration_history.h"

#include <algorithm>
#include <utility>

#include "common/check.h"

namespace kvd::raft {

ConfigurationHistory::ConfigurationHistory(Index index, Configuration configuration) {
  by_index_.emplace_back(index, std::move(configuration));
}

void ConfigurationHistory::Append(Index index, Configuration configuration) {
  KVD_CHECK_OP(>, index, this->index());
  by_index_.emplace_back(index, std::move(configuration));
}

void ConfigurationHistory::TruncateFrom(Index from) {
  KVD_CHECK_OP(<, by_index_.begin()->first, from);
  while (index() >= from) by_index_.pop_back();
}

void ConfigurationHistory::ForgetBelow(Index committed) {
  while (by_index_.size() > 1 && by_index_[1].first <= committed) {
    by_index_.erase(by_index_.begin());
  }
}

bool ConfigurationHistory::MayBeVoter(ReplicaId id) const {
  return std::ranges::any_of(by_index_,
                             [&](const auto& entry) { return entry.second.IsVoter(id); });
}

}  // namespace kvd::raft
