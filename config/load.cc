#include "config/load.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <iconv.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "config/units.h"
#include "config/yaml_tree.h"

namespace kvd::config {
namespace {

Status OpenError(const std::string& path, int error) {
  const std::string reason = std::generic_category().message(error);
  switch (error) {
    case ENOENT:
      return MakeStatus(StatusCode::kNotFound,
                        fmt::format("open {}: no such file; name another with --config FILE, or "
                                    "begin with: kvd --print-config=sample > {}",
                                    path, path));
    case EACCES:
      return MakeStatus(
          StatusCode::kPermissionDenied,
          fmt::format("open {}: {}; make it readable by the user kvd runs as", path, reason));
    default:
      return MakeStatus(StatusCode::kUnavailable, fmt::format("open {}: {}", path, reason));
  }
}

Status ReadError(const std::string& path, int error) {
  if (error == EISDIR) {
    return MakeStatus(
        StatusCode::kInvalidArgument,
        fmt::format("read {0}: it is a directory; did you mean {0}/cluster.yaml?", path));
  }
  return MakeStatus(StatusCode::kUnavailable,
                    fmt::format("read {}: {}", path, std::generic_category().message(error)));
}

// Converts UTF-16, which Windows saves as "Unicode". Returns other or malformed input unchanged.
std::string InUtf8(std::string text) {
  if (!text.starts_with("\xff\xfe") && !text.starts_with("\xfe\xff")) return text;
  const iconv_t conversion = iconv_open("UTF-8", "UTF-16");
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the error value that POSIX defines.
  if (conversion == iconv_t(-1)) return text;
  std::string out(2 * text.size(), '\0');  // A UTF-16 unit becomes at most three bytes.
  char* from = text.data();
  char* to = out.data();
  size_t left = text.size();
  size_t capacity_left = out.size();
  const size_t converted = iconv(conversion, &from, &left, &to, &capacity_left);
  iconv_close(conversion);
  if (converted == size_t(-1)) return text;
  out.resize(out.size() - capacity_left);
  return out;
}

// YAML takes a lone CR for a line end, but yaml-cpp does not.
std::string WithLineFeeds(std::string text) {
  for (size_t at = text.find('\r'); at != std::string::npos; at = text.find('\r', at + 1)) {
    if (text[at + 1] != '\n') text[at] = '\n';
  }
  return text;
}

}  // namespace

StatusOr<std::string> Load(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return OpenError(path, errno);
  const absl::Cleanup closer = [fd] { ::close(fd); };
  std::string out;
  while (out.size() <= kMaxFileBytes) {
    std::array<char, size_t{64} * 1024> chunk{};
    const ssize_t size = ::read(fd, chunk.data(), chunk.size());
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return ReadError(path, errno);
    if (size == 0) return WithLineFeeds(InUtf8(std::move(out)));
    out.append(chunk.data(), static_cast<size_t>(size));
  }
  return MakeStatus(StatusCode::kInvalidArgument,
                    fmt::format("read {}: larger than {}; is it a cluster file?", path,
                                FormatSize(kMaxFileBytes)));
}

StatusOr<std::string> FindDefault() {
  for (const std::string_view path : kDefaultPaths) {
    std::error_code ignored;
    if (std::filesystem::exists(path, ignored)) return std::string(path);
  }
  return MakeStatus(
      StatusCode::kNotFound,
      fmt::format("no cluster file: looked for {}; name one with --config FILE, write "
                  "one with: kvd --print-config=sample > cluster.yaml, or try kvd "
                  "without a file: kvd --dev",
                  fmt::join(kDefaultPaths, " and ")));
}

}  // namespace kvd::config
