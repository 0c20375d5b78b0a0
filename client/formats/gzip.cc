#include "client/formats/gzip.h"

#define ZLIB_CONST
#include <zlib.h>

#include <memory>
#include <optional>
#include <utility>

#include "common/check.h"
#include "common/unicode/utf16.h"

namespace kvd::formats {
namespace {

constexpr int kGzipWindow = MAX_WBITS + 16;  // Adding 16 selects the gzip format in zlib.

void SetBuffers(z_stream& stream, std::string_view in, std::string& out) {
  stream.next_in = reinterpret_cast<const Bytef*>(in.data());
  stream.avail_in = static_cast<uInt>(in.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
}

class GzipSource {
 public:
  explicit GzipSource(Source source) : source_(std::move(source)) {}
  ~GzipSource() { inflateEnd(&stream_); }
  GzipSource(const GzipSource&) = delete;
  GzipSource& operator=(const GzipSource&) = delete;

  StatusOr<std::string> Read() {
    if (!is_gzip_) KVD_RETURN_IF_ERROR(Begin());
    if (!*is_gzip_) return packed_.empty() ? source_() : std::exchange(packed_, {});
    while (true) {
      if (taken_ == packed_.size()) {
        KVD_ASSIGN_OR_RETURN(packed_, source_());
        taken_ = 0;
      }
      if (packed_.empty() && !is_in_member_) return std::string();
      if (!is_in_member_ && packed_[taken_] == '\0') {  // Tapes and dd pad files with NULs.
        ++taken_;
        continue;
      }
      KVD_ASSIGN_OR_RETURN(std::string out, Inflate());
      if (!out.empty()) return out;
    }
  }

 private:
  Status Begin() {
    KVD_ASSIGN_OR_RETURN(packed_, source_());
    if (packed_ == "\x1f") {
      KVD_ASSIGN_OR_RETURN(const std::string more, source_());
      packed_ += more;
    }
    is_gzip_ = packed_.starts_with("\x1f\x8b");
    if (packed_.empty()) source_ = SourceOf("");  // Do not read a terminal again after EOF.
    if (*is_gzip_) KVD_CHECK_OP(==, inflateInit2(&stream_, kGzipWindow), Z_OK);
    return OkStatus();
  }

  StatusOr<std::string> Inflate() {
    std::string out(size_t{64} << 10U, '\0');
    SetBuffers(stream_, std::string_view(packed_).substr(taken_), out);
    const int result = inflate(&stream_, Z_NO_FLUSH);
    if (result != Z_OK && result != Z_STREAM_END) {
      const std::string why = packed_.empty() ? "ends early" : "is damaged";
      return MakeStatus(StatusCode::kDataLoss, "the gzip data " + why + "; copy it again");
    }
    taken_ = packed_.size() - stream_.avail_in;
    out.resize(out.size() - stream_.avail_out);
    is_in_member_ = result == Z_OK;
    if (!is_in_member_) inflateReset(&stream_);
    return out;
  }

  Source source_;
  std::optional<bool> is_gzip_;
  std::string packed_;
  size_t taken_ = 0;
  z_stream stream_{};
  bool is_in_member_ = false;
};

}  // namespace

std::string Gzip(std::string_view bytes) {
  constexpr int kMemoryLevel = 8;  // zlib's default.
  z_stream stream{};
  const int begun = deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kGzipWindow,
                                 kMemoryLevel, Z_DEFAULT_STRATEGY);
  KVD_CHECK_OP(==, begun, Z_OK);
  std::string out(deflateBound(&stream, bytes.size()), '\0');
  SetBuffers(stream, bytes, out);
  KVD_CHECK_OP(==, deflate(&stream, Z_FINISH), Z_STREAM_END);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

Source SavedText(Source source) {
  const auto file = std::make_shared<GzipSource>(std::move(source));
  return DecodeUtf16IfMarked([file] { return file->Read(); });
}

}  // namespace kvd::formats
