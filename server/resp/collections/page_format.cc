#include "server/resp/collections/page_format.h"

#include <cmath>
#include <utility>

#include "common/collection_format.h"

namespace kvd::resp {
namespace {

constexpr uint8_t kPageFormat = 1;

// No tree reaches these. They bound recursion and sums for a forged one.
constexpr uint8_t kMaxPageLevel = 64;
constexpr uint64_t kMaxTreeBytes = uint64_t{1} << 44U;
constexpr uint64_t kMaxPieces = uint64_t{1} << 20U;

// Members of sets are keys, which every search would have to read.
bool MaySplit(Content content) {
  return content == Content::kFields || content == Content::kListElements ||
         content == Content::kEntries;
}

void WriteLink(const PageLink& link, ByteWriter& out) {
  WriteVarint(link.number, out);
  out.U64(link.stamp);
  if (link.is_split()) WriteVarint(0, out);
  WriteVarint(link.is_split() ? link.piece_bytes : link.count, out);
  WriteVarint(link.bytes, out);
}

PageLink ReadLink(Content content, uint8_t level, ByteReader& in) {
  PageLink link{content, level, ReadVarint(in), in.U64().value_or(0), ReadVarint(in)};
  if (link.count == 0) link.piece_bytes = ReadVarint(in);
  if (link.is_split()) link.count = 1;
  link.bytes = ReadVarint(in);
  return link;
}

bool IsPlausible(const PageLink& link) {
  if (link.is_split() && (link.level > 0 || !MaySplit(link.content) || link.parts() > kMaxPieces))
    return false;
  return link.content <= Content::kGroups && link.level <= kMaxPageLevel && link.count > 0 &&
         link.count <= link.bytes / collection::kRecordHeadBytes && link.bytes <= kMaxTreeBytes;
}

bool BeginsWithScore(std::string_view bytes) {
  return bytes.size() >= collection::kNumberBytes && !std::isnan(collection::ScoreIn(bytes));
}

bool FitsContent(const collection::Element& element, Content content) {
  const auto [key, value] = element;
  const bool has_hash = key.size() >= collection::kNumberBytes;
  switch (content) {
    case Content::kFields:
      return has_hash;
    case Content::kListElements:
      return key.empty();
    case Content::kMembers:
      return has_hash && value.empty();
    case Content::kScores:
      return has_hash && value.size() == collection::kNumberBytes && BeginsWithScore(value);
    case Content::kGroups:
      return collection::IsGroupRecord(element);
    case Content::kEntries:
      return collection::IsStreamEntry(element);
    case Content::kRanking:
      return BeginsWithScore(key) && value.empty();
  }
  return false;
}

bool MayFollow(std::string_view before, std::string_view key, Content content) {
  return content == Content::kListElements ? key.empty() : before < key;
}

std::optional<Page> DecodeLeaf(std::string_view bytes, Content content) {
  auto records = collection::SplitRecords(bytes);
  if (!records) return std::nullopt;
  std::string_view before;
  for (const std::string_view record : *records) {
    const collection::Element element = collection::ElementOf(record);
    if (!FitsContent(element, content) || !MayFollow(before, element.key, content)) {
      return std::nullopt;
    }
    before = element.key;
  }
  return Page{*std::move(records)};
}

std::optional<Page> DecodeInnerPage(std::string_view bytes, const PageLink& own) {
  std::vector<Subtree> children;
  children.reserve(bytes.size() / 14);
  for (ByteReader in(bytes); !in.exhausted();) {
    const PageLink link = ReadLink(own.content, static_cast<uint8_t>(own.level - 1), in);
    const auto separator = in.Raw(ReadVarint(in));
    if (!separator || link.number == 0 || !IsPlausible(link)) return std::nullopt;
    const bool is_in_order = children.empty()
                                 ? separator->empty()
                                 : MayFollow(children.back().separator, *separator, own.content);
    if (!is_in_order) return std::nullopt;
    children.push_back({link, *separator});
  }
  return Page{.children = std::move(children)};
}

}  // namespace

std::optional<Subtree> DecodePageBody(std::string_view body) {
  ByteReader in(body);
  const PageLink link{Content{in.U8().value_or(0)}, in.U8().value_or(0)};
  auto page =
      link.level == 0 ? DecodeLeaf(in.rest(), link.content) : DecodeInnerPage(in.rest(), link);
  if (!page) return std::nullopt;
  Subtree tree{.link = link, .page = std::make_shared<Page>(*std::move(page))};
  Recount(tree);
  if (!IsPlausible(tree.link)) return std::nullopt;
  return tree;
}

std::optional<StoredPage> DecodePage(PartBytes part) {
  ByteReader in(*part);
  if (in.U8() != kPageFormat) return std::nullopt;
  const PartNumber number = in.U64().value_or(0);
  const uint64_t stamp = in.U64().value_or(0);
  auto tree = DecodePageBody(in.rest());
  if (!in.ok() || number == 0 || !tree) return std::nullopt;
  tree->link.number = number;
  tree->link.stamp = stamp;
  tree->page->stored = *part;
  return StoredPage{tree->link, std::move(tree->page), std::move(part)};
}

std::optional<StoredPage> DecodeSplitLeaf(const PageLink& leaf, std::string record,
                                          bool has_value) {
  ByteReader in(record);
  const std::string_view key = in.String().value_or("");
  if (!in.ok() || (has_value && (!in.String() || !in.exhausted()))) return std::nullopt;
  const bool fits = leaf.content == Content::kEntries ? key.size() == 2 * collection::kNumberBytes
                                                      : FitsContent({key}, leaf.content);
  if (!fits) return std::nullopt;
  const auto bytes = std::make_shared<const std::string>(has_value ? std::move(record)
                                                                   : collection::RecordOf({key}));
  return StoredPage{leaf, std::make_shared<const Page>(Page{{*bytes}}), bytes};
}

bool HasStampOf(const PageLink& link, std::string_view part) {
  ByteReader in(part);
  return in.U8() == kPageFormat && in.U64() == link.number && in.U64() == link.stamp;
}

void WriteLoneLink(const PageLink& link, ByteWriter& out) {
  WriteLink(link, out.Integers(static_cast<uint8_t>(link.content), link.level));
}

std::optional<PageLink> ReadLoneLink(ByteReader& in) {
  const Content content{in.U8().value_or(0)};
  const uint8_t level = in.U8().value_or(0);
  const PageLink link = ReadLink(content, level, in);
  if (!in.ok() || link.number == 0 || !IsPlausible(link)) return std::nullopt;
  return link;
}

void PageWriter::WriteBody(const Subtree& tree, ByteWriter& out) {
  const Page& page = *tree.page;
  out.Integers(static_cast<uint8_t>(tree.link.content), tree.link.level);
  for (const std::string_view record : page.records) out.Raw(record);
  for (const Subtree& child : page.children) {
    const std::string_view separator = &child == page.children.data() ? "" : child.separator;
    WriteLink(Write(child), out);
    WriteVarint(separator.size(), out);
    out.Raw(separator);
  }
}

PageLink PageWriter::Write(const Subtree& tree) {
  PageLink link = tree.link;
  if (tree.page == nullptr) return link;
  if (link.level == 0 && link.count == 1 && link.bytes > split_above && MaySplit(link.content)) {
    return WriteSplit(link, tree.page->records.front());
  }
  if (link.number == 0) link.number = next_number++;
  link.stamp = stamp;
  ByteWriter out;
  out.Reserve(kPageHeadBytes + link.page_bytes());
  WriteBody(tree, out.Integers(kPageFormat, link.number, stamp));
  writes.push_back(
      {link.number, std::make_shared<const std::string>(out.Take()), tree.page->stored});
  return link;
}

PageLink PageWriter::WriteSplit(PageLink leaf, std::string_view record) {
  if (leaf.number != 0) writes.push_back({leaf.number});
  leaf = {leaf.content, 0, next_number, stamp, 1, record.size(), piece_bytes};
  for (size_t at = 0; at < record.size(); at += piece_bytes) {
    const std::string piece = collection::RecordOf({.value = record.substr(at, piece_bytes)});
    (void)Write(BuildTree(Content::kListElements, {piece}, piece_bytes));
  }
  has_split = true;
  return leaf;
}

}  // namespace kvd::resp
