#include "client/kvctl/bulk/collection_writer.h"

#include <memory>
#include <utility>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/transfer/import_writer.h"

namespace kvd::kvctl {
namespace {

template <typename Write>
auto AgainIfForgotten(const Write& write) {
  auto answer = write();
  if (!answer.ok() && HasForgottenId(answer.error())) answer = write();
  return answer;
}

}  // namespace

client::Result<std::optional<CollectionWriter::Whole>> CollectionWriter::Add(
    formats::Record record) {
  const auto [place, is_new] = incomplete_.try_emplace(record.key);
  auto& [key, collection] = *place;
  if (is_new) collection.writer.emplace(session_.cluster(), key);
  if (record.part) {
    ++collection.parts;
    if (collection.writer) collection.writer->Add({*record.part, std::move(record.value)});
    if (auto error = Spill(key, collection)) return *std::move(error);
  } else {
    collection.root = std::move(record);
  }
  if (!collection.root || collection.parts < collection.root->parts) return std::optional<Whole>();
  return std::optional(Complete(std::move(incomplete_.extract(place).mapped())));
}

std::optional<client::Error> CollectionWriter::Spill(const std::string& key,
                                                     Collection& collection) const {
  std::optional<client::PartsWriter>& writer = collection.writer;
  if (!writer || !writer->is_full()) return std::nullopt;
  if (if_absent_ && !writer->has_draft()) {
    // This only spares a draft. If it fails, as without the right to read, the commit decides.
    const auto found = session_.cluster().Exists(key, {.timeout = BulkTimeout(session_)});
    if (found.ok() && found->version) {
      collection.existing = *found->version;
      writer.reset();
      return std::nullopt;
    }
  }
  const auto spilled = AgainIfForgotten([&] { return writer->Spill({BulkTimeout(session_)}); });
  return spilled.ok() ? std::nullopt : std::optional(spilled.error());
}

CollectionWriter::Whole CollectionWriter::Complete(Collection collection) const {
  formats::Record root = *collection.root;
  auto commit = [timeout = BulkTimeout(session_),
                 whole = std::make_shared<Collection>(std::move(collection))](
                    std::optional<Version> if_version) -> client::Result<client::PutAnswer> {
    if (!whole->writer) return client::PutAnswer{.actual_version = whole->existing, .served = {}};
    const client::WriteOptions options{
        .timeout = timeout, .if_version = if_version, .expiry = whole->root->expiry};
    return AgainIfForgotten([&] { return whole->writer->Replace(whole->root->value, options); });
  };
  return {std::move(root), std::move(commit)};
}

}  // namespace kvd::kvctl
