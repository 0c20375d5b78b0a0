// Reads what keys have, many at a time. A state is a client::KeyRoot, so it may be that of
// an absent key or of a large collection.
//
// Threading: confined to the main thread.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "client/parts.h"

namespace kvd::kvctl {

class KeyStateReader {
 public:
  // Gets the position of a key, and its state. The parts of a collection are not counted: it has 1.
  using Visitor = std::function<Result<>(size_t position, client::KeyRoot state)>;

  // Is as patient as `parts`, which reads the same cluster.
  KeyStateReader(Session& session, WholeKeyReader parts)
      : session_(session), parts_(std::move(parts)) {}

  // Visits the keys in their order. A key that is too long for the cluster is absent.
  Result<> Read(const std::vector<std::string_view>& keys, const Visitor& visit);

  [[nodiscard]] WholeKeyReader& parts() { return parts_; }

 private:
  [[nodiscard]] size_t MostUnderway() const;

  Session& session_;
  WholeKeyReader parts_;
  size_t answered_ = 0;  // Since the last error.
  size_t largest_value_bytes_ = 1;
};

// It has a value only if the scan has read values.
[[nodiscard]] client::KeyRoot StateOf(const client::ScanEntry& entry);

}  // namespace kvd::kvctl
