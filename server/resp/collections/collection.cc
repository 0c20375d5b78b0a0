#include "server/resp/collections/collection.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"

namespace kvd::resp {
namespace {

// In memory, a collection that is one value is a tree too.
Sequence SequenceOf(Content content, std::vector<std::string_view> records, size_t page_bytes) {
  constexpr size_t kLeafBytesInMemory = 8192;
  if (page_bytes == 0) page_bytes = kLeafBytesInMemory;
  return {BuildTree(content, std::move(records), page_bytes), page_bytes};
}

// Any other type has the number of its first sequence's content.
Content ContentOf(CollectionType type) {
  return type == CollectionType::kString ? Content::kListElements : static_cast<Content>(type);
}

size_t AttributeBytesInPages(CollectionType type) {
  if (type == CollectionType::kStream) return collection::StreamAttributes().Encode().size();
  return ContentOf(type) == Content::kListElements ? 0 : collection::kNumberBytes;
}

// The records of a hash, with the hashes of its fields added, or removed if there is no seed.
std::string RekeyedFields(const Sequence& fields, std::optional<uint64_t> seed) {
  std::vector<std::pair<std::string, std::string_view>> rekeyed;
  for (const auto& [key, value] : fields.Read({0, fields.size()})) {
    rekeyed.emplace_back(seed ? collection::MemberKey(key, *seed)
                              : std::string(key.substr(collection::kNumberBytes)),
                         value);
  }
  std::ranges::sort(rekeyed);
  ByteWriter out;
  for (const auto& [key, value] : rekeyed) out.String(key).String(value);
  return out.Take();
}

std::string EncodeTop(const Subtree& top, PageWriter& pages) {
  if (top.link.count == 0) return {};
  ByteWriter out;
  pages.WriteBody(top.link.level == 0 ? ParentOf(top) : top, out);
  return out.Take();
}

// Replaces the empty `sequence`. Returns false if `body` is no top for it.
bool DecodeTop(std::string_view body, size_t page_bytes, Sequence& sequence) {
  auto top = DecodePageBody(body);
  if (!top || top->link.level == 0 || top->link.content != sequence.top().link.content)
    return false;
  sequence = Sequence(*std::move(top), page_bytes);
  return true;
}

}  // namespace

Collection::Collection(CollectionType type, uint64_t seed) : Collection({type}, nullptr, 0) {
  if (type == CollectionType::kSet || type == CollectionType::kSortedSet) {
    attributes = collection::NumberKey(seed);
  } else if (type == CollectionType::kStream) {
    attributes = collection::StreamAttributes().Encode();
  }
}

Collection::Collection(collection::Root root, std::shared_ptr<const std::string> origin,
                       size_t page_bytes)
    : attributes(root.attributes),
      elements(SequenceOf(ContentOf(root.type), std::move(root.records), page_bytes)),
      by_score(SequenceOf(Content::kRanking, std::move(root.records_by_score), page_bytes)),
      groups(SequenceOf(Content::kGroups, std::move(root.records_of_groups), page_bytes)),
      type_(root.type),
      origin_(std::move(origin)),
      page_bytes_(page_bytes),
      has_large_values_(root.type == CollectionType::kString) {}

StatusOr<Collection> Collection::Decode(std::shared_ptr<const std::string> value) {
  if (const auto head = collection::PagedHeadOf(*value)) {
    if (auto paged = DecodePaged(*head, value)) return *std::move(paged);
    return MakeStatus(StatusCode::kDataLoss, "the list of its pages is malformed");
  }
  KVD_ASSIGN_OR_RETURN(collection::Root root, collection::DecodeRoot(*value));
  return Collection(std::move(root), std::move(value), 0);
}

std::optional<Collection> Collection::DecodePaged(const collection::PagedHead& head,
                                                  const std::shared_ptr<const std::string>& value) {
  ByteReader in(std::string_view(*value).substr(collection::PagedHead::kBytes));
  Collection paged({head.type}, value, in.U32().value_or(0));
  paged.stored_pages_ = head.pages;
  paged.has_large_values_ = head.has_large_values;
  paged.next_page_ = in.U64().value_or(0);
  paged.attributes = in.String().value_or("");
  for (Sequence* sequence : {&paged.elements, &paged.by_score}) {
    const std::string_view top = in.String().value_or("");
    if (!top.empty() && !DecodeTop(top, paged.page_bytes_, *sequence)) return std::nullopt;
    if (sequence->size() != head.elements) return std::nullopt;
    if (head.type != CollectionType::kSortedSet) break;
  }
  while (paged.unswept_.size() < head.unswept) {
    const auto link = ReadLoneLink(in);
    if (!link) return std::nullopt;
    paged.unswept_.push_back(*link);
  }
  if (head.type == CollectionType::kStream && !in.exhausted() &&
      !DecodeTop(in.String().value_or(""), paged.page_bytes_, paged.groups)) {
    return std::nullopt;
  }
  if (!in.exhausted() || paged.items() == 0 || paged.page_bytes_ < kMinPageBytes ||
      !paged.has_stored_pages() || paged.attributes.size() != AttributeBytesInPages(head.type)) {
    return std::nullopt;
  }
  return paged;
}

std::string Collection::Head() const {
  return collection::EncodeHead(type_, attributes, size(), /*has_groups=*/groups.size() > 0);
}

std::string Collection::Encode() const {
  KVD_CHECK(!is_paged(), "a collection in pages is sealed");
  std::string value = Head();
  value.reserve(bytes());
  elements.AppendTo(value);
  by_score.AppendTo(value);
  groups.AppendTo(value);
  return value;
}

Collection::Sealed Collection::Seal(uint64_t stamp, uint64_t split_above) const {
  constexpr uint64_t kMostRemovedPieces = 8192;  // More would crowd the commit.
  PageWriter pages{stamp, next_page_, std::max(split_above, 2 * piece_bytes()), piece_bytes()};
  ByteWriter rest;
  rest.String(attributes).String(EncodeTop(elements.top(), pages));
  if (type_ == CollectionType::kSortedSet) rest.String(EncodeTop(by_score.top(), pages));
  const std::string top_of_groups = EncodeTop(groups.top(), pages);

  collection::PagedHead head{type_, size(), stored_pages_ + pages.next_number - next_page_};
  head.has_large_values = has_large_values_ || pages.has_split;
  uint64_t pieces = 0;
  for (const auto links :
       {std::span(unswept_), elements.dropped(), by_score.dropped(), groups.dropped()}) {
    for (const PageLink& link : links) {
      if (link.level == 0 && (!link.is_split() || pieces < kMostRemovedPieces)) {
        for (uint64_t i = 0; i < link.parts(); ++i) pages.writes.push_back({link.number + i});
        if (link.is_split()) pieces += link.parts();
      } else {
        WriteLoneLink(link, rest);
        ++head.unswept;
      }
    }
  }
  head.pages -= std::ranges::count(pages.writes, PartBytes(), &PageWrite::part);
  if (!top_of_groups.empty()) rest.String(top_of_groups);
  std::ranges::sort(pages.writes, {}, &PageWrite::number);
  ByteWriter root(head.Encode());
  root.Integers(static_cast<uint32_t>(page_bytes_), pages.next_number).Raw(rest.bytes());
  return {root.Take(), std::move(pages.writes)};
}

void Collection::UsePages(PageSource& source) {
  elements.UsePages(source);
  by_score.UsePages(source);
  groups.UsePages(source);
}

std::optional<Collection> Collection::Rebuilt(size_t page_bytes, uint64_t seed) const {
  const auto all = std::make_shared<std::string>();
  std::string new_attributes = attributes;
  if (type_ == CollectionType::kHash && is_paged() != (page_bytes != 0)) {
    *all = RekeyedFields(elements, is_paged() ? std::nullopt : std::optional(seed));
    new_attributes = is_paged() ? "" : collection::NumberKey(seed);
  } else {
    all->reserve(bytes());
    elements.AppendTo(*all);
    by_score.AppendTo(*all);
    groups.AppendTo(*all);
  }
  collection::Root root{type_, new_attributes, *collection::SplitRecords(*all)};
  if (root.records.size() != items() + by_score.size()) return std::nullopt;
  auto& second = type_ == CollectionType::kStream ? root.records_of_groups : root.records_by_score;
  second.assign(IteratorAt(root.records, size()), root.records.end());
  root.records.resize(size());
  return Collection(std::move(root), all, page_bytes);
}

// It goes depth first, which keeps the root short. The pages below a damaged one are unknown, and
// stay until the key is deleted.
bool Collection::Sweep(size_t most, PageSource& source) {
  std::vector<PageLink> swept;
  while (!unswept_.empty() && swept.size() < most) {
    const PageLink link = unswept_.back();
    unswept_.pop_back();
    swept.push_back(link.is_split() ? link : PageLink{.number = link.number});
    most -= std::min(most, link.parts() - 1);
    if (link.level == 0 || source.IsDamaged(link)) continue;
    if (const Page* page = source.Find(link)) {
      for (const Subtree& child : page->children) unswept_.push_back(child.link);
    } else {
      most -= std::min(most, page_bytes_ / 8);  // It may have so many children.
    }
  }
  std::ranges::copy(swept, std::back_inserter(unswept_));
  return !swept.empty();
}

size_t Collection::bytes() const {
  return Head().size() + elements.bytes() + by_score.bytes() + groups.bytes();
}

size_t Collection::footprint() const {
  const size_t records = is_paged() ? 0 : items() + by_score.size();
  const size_t links = elements.top().page->children.size() + by_score.top().page->children.size() +
                       groups.top().page->children.size() + unswept_.size();
  return sizeof *this + records * sizeof(std::string_view) + links * sizeof(Subtree);
}

}  // namespace kvd::resp
