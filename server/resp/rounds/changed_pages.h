// Remembers the pages of an attempt that a write has spoilt. The next attempt then fetches those
// that have changed right after their root, and not after a pass, which may take long.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <map>
#include <string_view>

#include "server/resp/commands/key_table.h"

namespace kvd::resp {

class ChangedPages {
 public:
  // REQUIRES: the table has asked for pages of `key`, which is a view of its slot.
  void Remember(std::string_view key, KeyTable& table);

  // Begins a pass that asks for the remembered pages that have changed, and for new ones beside
  // them. Repeat it until the table lacks none. Returns false if they are too many to ask for all.
  [[nodiscard]] bool AskFor(KeyTable& table, PageCache& cache) const;

  [[nodiscard]] bool empty() const { return trees_.empty(); }

 private:
  struct Tree {
    void AskBelow(const Page& parent, PageSource& source, const PageTable& pages) const;

    PartNumber first_new = 0;
    PageTable::Stamps stamps = {};
  };

  std::map<std::string_view, Tree> trees_;
};

}  // namespace kvd::resp
