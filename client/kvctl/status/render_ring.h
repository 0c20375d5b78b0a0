// Draws the ring as one letter per partition, in order. The letter names the partition's owner. A
// node that the answering node does not reach is never shown as an owner.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "client/change.h"
#include "client/kvctl/term/layout.h"

namespace kvd::kvctl {

// The label of node `position` of `nodes`: A-Z and a-z for up to 52 nodes, otherwise AA, AB, ...
[[nodiscard]] std::string NodeLetters(size_t position, size_t nodes);

// Draws the node table (fitted to `columns`), the partition map, and the first few `moving` groups,
// whose members differ from the ring. With `colour`, partitions without an owner are red.
[[nodiscard]] std::string RingPicture(const client::Ring& ring, bool colour,
                                      const std::vector<client::Group>& moving = {},
                                      size_t columns = kAnyWidth);

[[nodiscard]] std::string RingTable(const client::Ring& ring, bool colour);

// A line per partition: {"partition":0,"owner":"n3","term":7,"replicas":["n3","n1"],"epoch":5}. A
// `moving` group also has its voters, as "actual", and its "learners".
[[nodiscard]] std::string RingJson(const client::Ring& ring,
                                   const std::vector<client::Group>& moving = {});

// The hash and partition of `key`, and the nodes that hold it, the owner first. `group` is the
// owner's report, if available, and adds the role and lag of each replica.
[[nodiscard]] std::string KeyPlace(const client::Ring& ring, std::string_view key, bool colour,
                                   const std::optional<client::Group>& group = {});
[[nodiscard]] std::string KeyPlaceJson(const client::Ring& ring, std::string_view key,
                                       const std::optional<client::Group>& group = {});

}  // namespace kvd::kvctl
