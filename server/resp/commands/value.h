// The value of a key: its bytes, its decoded collection, or both. Either is made from the other
// when it is first needed. A copy takes constant time.
//
// Pure. Threading: a value, but see Collection.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/status.h"
#include "server/resp/collections/collection.h"

namespace kvd::resp {

class Value {
 public:
  Value() = default;  // None. Only is_set() and collection() may be called.
  explicit Value(std::string bytes) : bytes_(std::make_shared<std::string>(std::move(bytes))) {}
  explicit Value(Collection decoded)
      : collection_(std::make_shared<const Collection>(std::move(decoded))) {}

  // REQUIRES: it is no changed collection in pages.
  [[nodiscard]] const std::string& Bytes() {
    if (bytes_ == nullptr) bytes_ = std::make_shared<std::string>(collection_->Encode());
    return *bytes_;
  }

  // Moves the bytes of a string out, unless a copy of the value shares them.
  [[nodiscard]] std::optional<std::string> TakeUnsharedBytes() {
    return bytes_.use_count() == 1 ? std::optional(std::exchange(*bytes_, {})) : std::nullopt;
  }

  // Sets collection(), or fails as Collection::Decode() does.
  [[nodiscard]] Status Decode() {
    if (collection_ != nullptr) return OkStatus();
    KVD_ASSIGN_OR_RETURN(Collection decoded, Collection::Decode(bytes_));
    collection_ = std::make_shared<const Collection>(std::move(decoded));
    return OkStatus();
  }

  [[nodiscard]] const Collection* collection() const { return collection_.get(); }
  [[nodiscard]] bool is_set() const { return bytes_ != nullptr || collection_ != nullptr; }
  [[nodiscard]] size_t size() const { return bytes_ ? bytes_->size() : collection_->bytes(); }
  [[nodiscard]] bool is_string() const { return !collection_ && !collection::IsMarked(*bytes_); }
  [[nodiscard]] bool is_paged() const {
    return collection_ ? collection_->is_paged() : collection::PagedHeadOf(*bytes_).has_value();
  }
  [[nodiscard]] std::optional<CollectionType> type() const {
    return collection_ ? collection_->type() : collection::TypeOf(*bytes_);
  }
  [[nodiscard]] std::string_view type_name() const {
    return collection_ ? NameOf(collection_->type()) : collection::TypeNameOf(*bytes_);
  }

  // A copy without the decoded form, which after a change still holds the former bytes.
  [[nodiscard]] Value Encoded() {
    (void)Bytes();
    Value copy;
    copy.bytes_ = bytes_;
    return copy;
  }

 private:
  std::shared_ptr<std::string> bytes_;
  std::shared_ptr<const Collection> collection_;
};

}  // namespace kvd::resp
