// A counted, ordered sequence of elements. Commands reach the elements of a collection only through
// it, and ask only for those that they need. The rank of an element is its place, from 0.
//
// A copy takes constant time, and shares all that neither side changes. The views of an element
// stay valid as long as the sequence lives, also after the element was erased.
//
// Pure. Threading: a value. Once it was changed, it and its later copies are confined to one
// thread.
#pragma once

#include <cstddef>
#include <forward_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/collection_format.h"

namespace kvd::resp {

using collection::Element;

// The ranks from `begin` to before `end`.
struct Ranks {
  [[nodiscard]] size_t size() const { return end - begin; }

  size_t begin = 0;
  size_t end = 0;
};

class Sequence {
 public:
  Sequence() = default;

  // The bytes of the records must outlive the sequence and its copies.
  explicit Sequence(std::span<const std::string_view> records);

  // By rank. REQUIRES: the ranks exist. Insert() also takes size().
  [[nodiscard]] Element At(size_t rank) const;
  [[nodiscard]] std::vector<Element> Read(Ranks ranks) const;
  void Insert(size_t rank, const Element& element);
  void Erase(Ranks ranks);

  // By key. REQUIRES: the keys ascend. Seek() gives the number of keys below `key`. Put() returns
  // whether the key is new, and Remove() whether it was there.
  [[nodiscard]] size_t Seek(std::string_view key) const;
  [[nodiscard]] std::optional<std::string_view> Find(std::string_view key) const;
  bool Put(const Element& element);
  bool Remove(std::string_view key);

  [[nodiscard]] size_t size() const { return leaves_->empty() ? 0 : leaves_->back().end; }

  // All records, and their size.
  void AppendTo(std::string& out) const;
  [[nodiscard]] size_t bytes() const { return bytes_; }

  // What all changes so far have cost, in bytes that could be copied meanwhile.
  [[nodiscard]] size_t work() const { return work_; }

 private:
  using Records = std::vector<std::string_view>;
  struct Leaf {
    [[nodiscard]] size_t begin() const { return end - records->size(); }

    std::shared_ptr<Records> records;  // Never empty.
    size_t end = 0;                    // The rank behind its last record.
  };
  using Leaves = std::vector<Leaf>;

  [[nodiscard]] size_t LeafOf(size_t rank) const;
  [[nodiscard]] bool HasAt(size_t rank, std::string_view key) const;
  [[nodiscard]] Leaves& OwnLeaves();

  std::shared_ptr<Leaves> leaves_ = std::make_shared<Leaves>();
  std::shared_ptr<std::forward_list<std::string>> inserted_;  // Owns the new records.

  // Other threads may read the decoded leaves. This keeps them shared, and so unchanged.
  std::shared_ptr<const Leaves> first_leaves_;
  size_t bytes_ = 0;
  size_t work_ = 0;
};

}  // namespace kvd::resp
