// Judges an atomic watch. After each update its mirror, without the keys that the update's times
// hide, must show a moment (moments.h) that is not before the last one.
//
// Pure. Threading: values.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/node/core/watch.h"
#include "tests/simulation/rules/moments.h"

namespace kvd::simulation {

class WholeUpdates {
 public:
  // `earliest` and `latest` bound the update's moment.
  void Add(const node::WatchUpdate& update, Truth::Step earliest, Truth::Step latest);

  // Returns what is wrong; empty if nothing is. Within one partition, a watch need not wait for
  // intents, because their entries are all that it could take apart.
  [[nodiscard]] std::string Judge(const Moments& moments, bool is_in_one_partition) const;

  [[nodiscard]] size_t size() const { return shown_.size(); }

 private:
  struct Shown {
    Moments::Sight sight;
    Truth::Step earliest = 0;
    Truth::Step latest = 0;
  };

  void Apply(const node::WatchEvent& event);

  std::map<std::string, node::WatchEvent> mirror_;
  std::map<PartitionId, UnixMillis> times_;
  std::vector<Shown> shown_;
};

}  // namespace kvd::simulation
