// The encoded replies that a connection has yet to send. They are kept in chunks, because a single
// string would take several times their size as it grows, and free nothing as it is sent.
//
// Pure. Threading: confined to its connection.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

#include "server/resp/codec/reply.h"

namespace kvd::resp {

class OutputBuffer {
 public:
  void Append(const Reply& reply, Protocol protocol);
  void AppendEncoded(std::string bytes);

  // Drops the first `bytes` of front().
  void Consume(size_t bytes);

  // The next bytes to send. Empty only if nothing is unsent.
  [[nodiscard]] std::string_view front() const {
    return std::string_view(chunks_.front()).substr(sent_);
  }
  [[nodiscard]] size_t unsent_bytes() const { return bytes_ - sent_; }
  [[nodiscard]] size_t held_bytes() const { return bytes_; }

 private:
  std::deque<std::string> chunks_ = {""};  // Never empty.
  size_t bytes_ = 0;
  size_t sent_ = 0;  // Of the first chunk.
};

}  // namespace kvd::resp
