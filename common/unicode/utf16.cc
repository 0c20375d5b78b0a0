#include "common/unicode/utf16.h"

#include <iconv.h>

#include <cerrno>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

namespace kvd {
namespace {

class Utf16Reader {
 public:
  explicit Utf16Reader(ByteSource source) : source_(std::move(source)) {}
  ~Utf16Reader() {
    if (converter_) iconv_close(*converter_);
  }
  Utf16Reader(const Utf16Reader&) = delete;
  Utf16Reader& operator=(const Utf16Reader&) = delete;

  StatusOr<std::string> Read() {
    if (!std::exchange(has_started_, true)) KVD_RETURN_IF_ERROR(ReadMark());
    if (converter_) return Convert();
    return pending_.empty() && !has_ended_ ? source_() : std::exchange(pending_, {});
  }

 private:
  Status ReadMore() {
    KVD_ASSIGN_OR_RETURN(const std::string bytes, source_());
    has_ended_ = bytes.empty();
    pending_ += bytes;
    return OkStatus();
  }

  Status ReadMark() {
    while (pending_.size() < 2 && !has_ended_) KVD_RETURN_IF_ERROR(ReadMore());
    const bool is_big_endian = pending_.starts_with("\xFE\xFF");
    if (!is_big_endian && !pending_.starts_with("\xFF\xFE")) return OkStatus();
    pending_.erase(0, 2);
    iconv_t converter = iconv_open("UTF-8", is_big_endian ? "UTF-16BE" : "UTF-16LE");
    if (reinterpret_cast<intptr_t>(converter) == -1) {
      return Unreadable("this is UTF-16, which the iconv of this system cannot convert");
    }
    converter_ = converter;
    return OkStatus();
  }

  StatusOr<std::string> Convert() {
    while (true) {
      std::string out(pending_.size() / 2 * 3, '\0');  // A code unit becomes at most three bytes.
      char* from = pending_.data();
      char* to = out.data();
      size_t unread = pending_.size();
      size_t unused = out.size();
      const bool is_invalid =
          iconv(*converter_, &from, &unread, &to, &unused) == size_t(-1) && errno == EILSEQ;
      pending_.erase(0, pending_.size() - unread);
      out.resize(out.size() - unused);
      if (!out.empty() || (has_ended_ && pending_.empty())) return out;
      if (is_invalid || has_ended_) return Unreadable("the UTF-16 has an incomplete character");
      KVD_RETURN_IF_ERROR(ReadMore());
    }
  }

  static Status Unreadable(const std::string& why) {
    return MakeStatus(StatusCode::kDataLoss, why + "; save it as UTF-8");
  }

  ByteSource source_;
  std::optional<iconv_t> converter_;  // Set if the input is UTF-16.
  std::string pending_;               // Bytes that were read from the source, and not yet returned.
  bool has_started_ = false;
  bool has_ended_ = false;  // A terminal would wait again if it were read after its end.
};

}  // namespace

ByteSource DecodeUtf16IfMarked(ByteSource source) {
  return [reader = std::make_shared<Utf16Reader>(std::move(source))] { return reader->Read(); };
}

}  // namespace kvd
