// A counted, ordered sequence of elements. Commands reach the elements of a collection only through
// it, and ask only for those that they need. The rank of an element is its place, from 0.
//
// It is a B+tree. Its top and its changed pages are in memory, and the others come from a
// PageSource. At a missing page a method guesses and goes on, so that one run of many commands
// finds most of the pages that they need. Ranks that do not exist are therefore harmless.
//
// A copy takes constant time, and shares all that neither side changes. The views of an element
// stay valid as long as the sequence and its pages live, also after the element was erased.
//
// Pure. Threading: a value. Once it was changed, it and its later copies are confined to one
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/collection_format.h"
#include "server/resp/collections/page.h"
#include "server/resp/collections/page_source.h"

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
  // The bytes that `top` points to must outlive the sequence and its copies.
  Sequence(Subtree top, size_t page_bytes);

  // Needed before any stored page is.
  void UsePages(PageSource& source) { source_ = &source; }

  // A copy for reading, in which the values of split leaves are empty and cost no pages.
  [[nodiscard]] Sequence WithoutLargeValues() const;
  [[nodiscard]] bool omits_large_values() const { return omits_large_values_; }

  // By rank. Insert() also takes size(). Read() leaves out the elements of missing pages.
  [[nodiscard]] Element At(size_t rank) const;
  [[nodiscard]] std::string_view KeyAt(size_t rank) const {
    return WithoutLargeValues().At(rank).key;
  }
  [[nodiscard]] std::vector<Element> Read(Ranks ranks) const;
  void Insert(size_t rank, const Element& element);
  void Erase(Ranks ranks);

  // Keeps the element's leaf, however large that gets. REQUIRES: `element` has the same key.
  void Replace(size_t rank, const Element& element);

  // By key. REQUIRES: the keys ascend. Seek() gives the number of keys below `key`. Put() returns
  // whether the key is new, and Remove() whether it was there.
  [[nodiscard]] size_t Seek(std::string_view key) const { return Locate(key).rank; }
  [[nodiscard]] std::optional<std::string_view> Find(std::string_view key) const;
  [[nodiscard]] std::optional<size_t> SizeOfValue(std::string_view key) const;
  bool Put(const Element& element);
  bool Remove(std::string_view key);

  [[nodiscard]] size_t size() const { return top_.link.count; }

  // All records, and their size.
  void AppendTo(std::string& out) const;
  [[nodiscard]] size_t bytes() const { return top_.link.bytes; }

  // The size of the leaves that lie within `ranks`. It reads no leaf.
  [[nodiscard]] size_t BytesWithin(Ranks ranks) const { return BytesWithin(top_, ranks); }

  // The size of the largest record that was inserted.
  [[nodiscard]] size_t largest() const { return largest_; }

  // What all changes so far have cost, in bytes that could be copied meanwhile.
  [[nodiscard]] size_t work() const { return work_; }

  // What is to be stored, and the stored subtrees that it has lost. Level 0 means a single page.
  [[nodiscard]] const Subtree& top() const { return top_; }
  [[nodiscard]] std::span<const PageLink> dropped() const;

 private:
  using OnRecords = absl::FunctionRef<void(std::span<const std::string_view>)>;

  struct Location {
    size_t rank = 0;
    std::optional<std::string_view> value = {};
    size_t omitted = 0;  // The size of the value in a split leaf, for which `value` is empty.
  };

  struct Insertion {
    std::string_view key;
    std::string_view record;
    Growth growth;
  };

  // The page of a child, to read or to change; nullptr if it is missing.
  [[nodiscard]] const Page* Open(const Page& parent, size_t index, uint64_t read_ahead = 0) const;
  Page* Own(Page& parent, size_t index);

  [[nodiscard]] Location Locate(std::string_view key) const;
  [[nodiscard]] size_t BytesWithin(const Subtree& tree, Ranks ranks) const;
  void Visit(Ranks ranks, OnRecords take) const;
  void VisitPage(const Page& page, Ranks ranks, uint64_t read_ahead, OnRecords take) const;

  // These take a subtree whose page is owned or missing.
  bool InsertInto(Subtree& tree, size_t rank, const Insertion& insertion);
  void EraseFrom(Subtree& tree, Ranks ranks);
  void ReplaceIn(Subtree& tree, size_t rank, std::string_view record);

  [[nodiscard]] std::string_view NewRecord(const Element& element);
  void AddLeafBeside(Page& parent, size_t index, bool is_behind, const Insertion& insertion) const;
  [[nodiscard]] bool AddLeafAtEnd(Page& parent, const Insertion& insertion) const;
  void EraseFromChildren(Page& parent, Ranks ranks);
  void MergeIfSparse(Page& parent, size_t index);
  bool MergeWithNext(Page& parent, size_t index);
  void LowerTop();
  void Drop(const Subtree& tree);
  void NoteDropped(const PageLink& link);

  Subtree top_;
  size_t page_bytes_;
  PageSource* source_ = nullptr;
  std::shared_ptr<std::forward_list<std::string>> inserted_;  // Owns the new records.
  std::shared_ptr<std::vector<PageLink>> dropped_;            // Copies append to it too.
  size_t dropped_count_ = 0;

  // Other threads may read the decoded pages. This keeps them shared, and so unchanged.
  std::shared_ptr<const Page> first_top_;
  size_t largest_ = 0;
  size_t work_ = 0;
  bool omits_large_values_ = false;
};

}  // namespace kvd::resp
