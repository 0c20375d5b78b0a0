// Where a tree finds its stored pages. It never waits for one.
//
// Threading: confined to one thread at a time.
#pragma once

#include <cstdint>

#include "server/resp/collections/page.h"

namespace kvd::resp {

class PageSource {
 public:
  virtual ~PageSource() = default;

  // nullptr if the page is not at hand, or is damaged. All that is computed after such a miss is a
  // guess, and must be discarded. Until then a page stays valid, and a missing one stays missing.
  // The record of a split leaf comes with an empty value.
  [[nodiscard]] virtual const Page* Find(const PageLink& link) = 0;

  // A split leaf with its value.
  [[nodiscard]] virtual const Page* FindWhole(const PageLink& leaf) = 0;

  // Whether a miss of this page is due to damage, so that another try would not help.
  [[nodiscard]] virtual bool IsDamaged(const PageLink& link) const = 0;

  // Says that the page is likely to be needed soon.
  virtual void Prefetch(const PageLink& link) = 0;

  // How many bytes beside a missing page should be prefetched in any case.
  [[nodiscard]] virtual uint64_t read_ahead() const = 0;
};

}  // namespace kvd::resp
