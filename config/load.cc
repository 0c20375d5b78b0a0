#include "config/load.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "common/unicode/utf16.h"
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

StatusOr<std::string> ReadChunk(int fd, const std::string& path) {
  std::string chunk(size_t{64} * 1024, '\0');
  while (true) {
    const ssize_t size = ::read(fd, chunk.data(), chunk.size());
    if (size >= 0) return chunk.substr(0, static_cast<size_t>(size));
    if (errno != EINTR) return ReadError(path, errno);
  }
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
  const ByteSource read = DecodeUtf16IfMarked([&] { return ReadChunk(fd, path); });
  std::string out;
  while (out.size() <= kMaxFileBytes) {
    const auto chunk = read();
    if (chunk.status().code() == StatusCode::kDataLoss) {
      const auto line = std::ranges::count(WithLineFeeds(out), '\n') + 1;
      return MakeStatus(StatusCode::kInvalidArgument,
                        fmt::format("read {}, line {}: {}", path, line, Message(chunk.status())));
    }
    KVD_RETURN_IF_ERROR(chunk.status());
    if (chunk->empty()) return WithLineFeeds(std::move(out));
    out += *chunk;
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
