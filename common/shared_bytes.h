// Immutable, reference-counted bytes. Neither a copy nor Part() copies the data. Used for data that
// one thread hands to several others, such as a log entry.
//
// Pure. Threading: values; copies may be used by different threads.
#pragma once

#include <concepts>
#include <memory>
#include <ostream>
#include <string>
#include <string_view>
#include <utility>

namespace kvd {

class SharedBytes {
 public:
  SharedBytes() = default;

  // Implicit, so that a string can be passed as SharedBytes.
  SharedBytes(std::string bytes) : size_(bytes.size()) {
    // Copy a short string, so that its bytes and the reference count share one allocation. The copy
    // is cheaper than freeing a second allocation on another thread.
    constexpr size_t kFew = 4096;
    if (size_ <= kFew) {
      bytes_ = Duplicate(bytes);
    } else {
      const auto held = std::make_shared<const std::string>(std::move(bytes));
      bytes_ = std::shared_ptr<const char>(held, held->data());
    }
  }
  SharedBytes(const char* bytes) : SharedBytes(std::string(bytes)) {}

  [[nodiscard]] static SharedBytes CopyOf(std::string_view bytes) {
    SharedBytes copy;
    copy.bytes_ = Duplicate(bytes);
    copy.size_ = bytes.size();
    return copy;
  }

  // Shares `part`, which must point into these bytes. The result keeps the entire buffer alive.
  [[nodiscard]] SharedBytes Part(std::string_view part) const {
    SharedBytes shared;
    if (part.empty()) return shared;
    shared.bytes_ = std::shared_ptr<const char>(bytes_, part.data());
    shared.size_ = part.size();
    return shared;
  }

  [[nodiscard]] std::string_view view() const { return {bytes_.get(), size_}; }
  operator std::string_view() const { return view(); }
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

  friend bool operator==(const SharedBytes& a, const SharedBytes& b) {
    return a.view() == b.view();
  }
  template <typename T>
  requires std::convertible_to<const T&, std::string_view>
  friend bool operator==(const SharedBytes& a, const T& b) {
    return a.view() == std::string_view(b);
  }
  friend std::ostream& operator<<(std::ostream& out, const SharedBytes& bytes) {
    return out << bytes.view();
  }

 private:
  static std::shared_ptr<const char> Duplicate(std::string_view bytes) {
    if (bytes.empty()) return nullptr;
    const auto held = std::make_shared_for_overwrite<char[]>(bytes.size());
    bytes.copy(held.get(), bytes.size());
    return {held, held.get()};
  }

  std::shared_ptr<const char> bytes_;  // Null if empty.
  size_t size_ = 0;
};

}  // namespace kvd
