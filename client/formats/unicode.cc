#include "client/formats/unicode.h"

#include <memory>
#include <utility>

namespace kvd::formats {
namespace {

void AppendUtf8(char32_t code, std::string& out) {
  if (code < 0x80) return out.push_back(static_cast<char>(code));
  const unsigned following = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out += static_cast<char>(0xFF80U >> following | code >> (6 * following));
  for (unsigned i = following; i-- > 0;) out += static_cast<char>(0x80U | (code >> (6 * i) & 63U));
}

class Utf16Source {
 public:
  explicit Utf16Source(Source source) : in_(std::move(source)) {}

  StatusOr<std::string> Read() {
    if (order_ == Order::kUnknown) order_ = FindOrder();
    if (order_ != Order::kNone) return Decode();
    std::string bytes(in_.Buffered());
    in_.Skip(bytes.size());
    if (bytes.empty()) KVD_RETURN_IF_ERROR(in_.status());
    return bytes;
  }

 private:
  enum class Order : uint8_t { kUnknown, kNone, kLittle, kBig };

  // Detects the byte order from a byte order mark, or from two ASCII characters.
  Order FindOrder() {
    if (in_.StartsWith("\xFF\xFE")) return Order::kLittle;
    if (in_.StartsWith("\xFE\xFF")) return Order::kBig;
    const auto has_nul_at = [&](size_t i) {
      return in_.Peek(i) == 0 && in_.Peek(1 - i) > 0 && in_.Peek(i + 2) == 0 && in_.Peek(3 - i) > 0;
    };
    if (has_nul_at(0)) return Order::kBig;
    return has_nul_at(1) ? Order::kLittle : Order::kNone;
  }

  StatusOr<std::string> Decode() {
    std::string out;
    while (out.empty() && in_.Peek(1) != Cursor::kEnd) {
      for (size_t units = in_.Buffered().size() / 2; units > 0; --units) {
        const int first = in_.Take();
        const int second = in_.Take();
        const int unit = order_ == Order::kBig ? first * 256 + second : second * 256 + first;
        if (!decoder_.Append(static_cast<char16_t>(unit), out)) return Broken();
      }
    }
    if (!out.empty()) return out;
    KVD_RETURN_IF_ERROR(in_.status());
    if (in_.Peek() != Cursor::kEnd || decoder_.awaits_second_half()) return Broken();
    return out;
  }

  static Status Broken() {
    return MakeStatus(StatusCode::kDataLoss, "the UTF-16 has half a character; save it as UTF-8");
  }

  Cursor in_;
  Order order_ = Order::kUnknown;
  Utf16Decoder decoder_;
};

}  // namespace

bool Utf16Decoder::Append(char16_t unit, std::string& out) {
  const bool is_second_half = (unit & 0xFC00U) == 0xDC00U;
  if (is_second_half != awaits_second_half()) return false;
  if (is_second_half) {
    const char32_t high = std::exchange(first_half_, u'\0') & 0x3FFU;
    AppendUtf8(0x10000 + (high << 10U | (unit & 0x3FFU)), out);
  } else if ((unit & 0xFC00U) == 0xD800U) {
    first_half_ = unit;
  } else {
    AppendUtf8(unit, out);
  }
  return true;
}

Source FromUtf16IfSo(Source source) {
  return [text = std::make_shared<Utf16Source>(std::move(source))] { return text->Read(); };
}

}  // namespace kvd::formats
