// The part of HTTP/1.1 that probes and scrapers use: each connection carries one GET or HEAD
// request without a body and one response, and is then closed.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

namespace kvd::observability {

struct HttpRequest {
  std::string path;   // Starts with '/'. Not percent-decoded.
  std::string query;  // The text after the '?'. May be empty.

  // Handlers can ignore this field: the server omits the body of the response to a HEAD request.
  bool is_head = false;

  // Whether the query names this parameter: "verbose" in "?verbose" and "?a=1&verbose=true".
  [[nodiscard]] bool Has(std::string_view parameter) const;
};

struct HttpResponse {
  int code = 200;
  std::string body = {};
  std::string content_type = "text/plain; charset=utf-8";
};

// The size limit for the request line and the headers together.
inline constexpr size_t kMaxRequestBytes = size_t{8} << 10U;

struct Incomplete {};

// Parses the bytes received so far. Returns the request, Incomplete if more bytes are needed, or an
// error response: 400 if the request is not HTTP/1.x, 405 for a method other than GET and HEAD, 431
// if it exceeds kMaxRequestBytes. Ignores the headers and any bytes after them.
[[nodiscard]] std::variant<Incomplete, HttpRequest, HttpResponse> ParseRequest(
    std::string_view bytes);

// Serializes a response, with "Connection: close". WithBody::kNo does not change the headers.
enum class WithBody : uint8_t { kYes, kNo };
[[nodiscard]] std::string FormatResponse(const HttpResponse& response,
                                         WithBody with_body = WithBody::kYes);

}  // namespace kvd::observability
