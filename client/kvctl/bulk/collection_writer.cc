#include "client/kvctl/bulk/collection_writer.h"

#include <memory>
#include <utility>

#include "client/kvctl/bulk/bulk.h"

namespace kvd::kvctl {

bool HasForgottenId(const client::Error& error) {
  return error.kind == client::ErrorKind::kOutcomeUnknown && error.metadata.contains("base");
}

std::optional<CollectionWriter::Whole> CollectionWriter::Add(formats::Record record,
                                                             bool if_absent) {
  const uint64_t next_line = record.next_line;
  const auto [place, is_new] = incomplete_.try_emplace(record.key);
  auto& [key, collection] = *place;
  if (is_new) collection.writer.emplace(session_.cluster(), key);
  if (record.part) {
    ++collection.parts;
    if (collection.writer) collection.writer->Add({*record.part, std::move(record.value)});
    Spill(key, collection, if_absent);
  } else {
    collection.root = std::move(record);
  }
  if (!collection.root || collection.parts < collection.root->parts) return std::nullopt;
  collection.root->next_line = next_line;
  return Complete(std::move(incomplete_.extract(place).mapped()));
}

void CollectionWriter::Spill(const std::string& key, Collection& collection, bool if_absent) const {
  std::optional<client::PartsWriter>& writer = collection.writer;
  if (!writer || !writer->is_full()) return;
  if (if_absent && !writer->has_draft()) {
    // This only spares a draft. If it fails, as without the right to read, the commit decides.
    const auto found = session_.cluster().Exists(key, {.timeout = BulkTimeout(session_)});
    if (found.ok() && found->version) {
      collection.answer = client::PutAnswer{.actual_version = found->version, .served = {}};
      return writer.reset();
    }
  }
  auto spilled = writer->Spill({BulkTimeout(session_)});
  if (!spilled.ok() && HasForgottenId(spilled.error()))
    spilled = writer->Spill({BulkTimeout(session_)});
  if (spilled.ok()) return;
  collection.answer = spilled.error();
  writer.reset();
}

CollectionWriter::Whole CollectionWriter::Complete(Collection collection) const {
  formats::Record root = *collection.root;
  auto commit = [timeout = BulkTimeout(session_),
                 whole = std::make_shared<Collection>(std::move(collection))](
                    std::optional<Version> if_version) -> client::Result<client::PutAnswer> {
    if (!whole->writer) return whole->answer;
    const client::WriteOptions options{
        .timeout = timeout, .if_version = if_version, .expiry = whole->root->expiry};
    return whole->writer->Replace(whole->root->value, options);
  };
  return {std::move(root), std::move(commit)};
}

}  // namespace kvd::kvctl
