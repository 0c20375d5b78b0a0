// Makes a commit fit one write, by sending the changed pages of trees ahead into drafts. No client
// sees a draft, and the cluster removes one that no commit takes.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "common/refusal.h"
#include "server/node/core/operation.h"
#include "server/resp/commands/key_table.h"

namespace kvd::resp {

class Drafts {
 public:
  struct Choice {
    size_t item = 0;
    size_t tree = 0;
    uint64_t page_bytes = 0;
    uint64_t saved_bytes = 0;  // By which its item gets smaller.
  };

  // The trees whose pages must go ahead, so that `items` have at most `max_bytes`; nullopt if that
  // is not enough. REQUIRES: both are in one order.
  [[nodiscard]] static std::optional<std::vector<Choice>> Choose(
      std::span<const node::KeyWrite> items, std::span<const KeyTable::Tree> trees,
      uint64_t max_bytes);

  // Whether a write was refused because its draft has expired, and what clients are told then.
  [[nodiscard]] static bool HaveEnded(const Refusal& refusal);
  [[nodiscard]] static Refusal Interrupted();

  Drafts(std::vector<node::KeyWrite> items, uint64_t max_bytes)
      : items_(std::move(items)), max_bytes_(max_bytes) {}

  // Gives a chosen item a draft, with the writes of its tree. Call it before Next().
  void Add(size_t item, std::vector<PageWrite> pages);

  // The next write of a draft, and its result. nullopt when all are written.
  [[nodiscard]] std::optional<node::KeyWrite> Next();
  void OnWritten(Version version);

  // The commit, which attaches the drafts that are written.
  [[nodiscard]] const std::vector<node::KeyWrite>& items() const { return items_; }
  [[nodiscard]] std::vector<node::KeyWrite> TakeItems() { return std::move(items_); }

  // The writes that free the drafts, if the commit has not happened.
  [[nodiscard]] const std::vector<node::KeyWrite>& discards() const { return discards_; }

 private:
  struct Unfinished {
    size_t item = 0;
    std::vector<PageWrite> pages = {};
    size_t sent = 0;
    Index id = 0;  // 0 until its first write is done.
  };

  std::vector<node::KeyWrite> items_;
  const uint64_t max_bytes_;
  std::vector<Unfinished> unfinished_;  // The last one is being sent.
  std::vector<node::KeyWrite> discards_;
};

}  // namespace kvd::resp
