// Makes a commit fit one write, by sending the pages of new trees ahead into drafts. No client sees
// a draft, and the cluster removes one that no commit takes.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "server/node/core/operation.h"
#include "server/partition/edit.h"

namespace kvd::resp {

class Drafts {
 public:
  [[nodiscard]] static bool AreNeededFor(std::span<const node::KeyWrite> items);

  explicit Drafts(std::vector<node::KeyWrite> items) : items_(std::move(items)) {}

  // The next write of a draft, and its result. nullopt when all are written.
  [[nodiscard]] std::optional<node::KeyWrite> Next();
  void OnWritten(Version version);

  // The commit, which attaches the drafts.
  [[nodiscard]] std::vector<node::KeyWrite> TakeItems() { return std::move(items_); }

  // The writes that free the drafts, if the commit has not happened.
  [[nodiscard]] const std::vector<node::KeyWrite>& discards() const { return discards_; }

 private:
  std::vector<node::KeyWrite> items_;
  std::vector<node::KeyWrite> discards_;
  size_t item_ = 0;                      // Whose pages are being sent.
  std::optional<partition::Edit> edit_;  // Of that item, with the pages that are left.
};

}  // namespace kvd::resp
