// kvctl's three streams. Results go to standard output, everything else to standard error.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/formats/cursor.h"
#include "common/clock.h"
#include "common/status.h"

namespace kvd::kvctl {

class Console {
 public:
  virtual ~Console() = default;

  // Writes all of `bytes` or fails. kCancelled means that the reader has closed the pipe.
  [[nodiscard]] virtual Status WriteOut(std::string_view bytes) = 0;

  // Waits up to `time` until PIPE_BUF bytes can be written without blocking. Returns early if a
  // signal arrives.
  enum class Reader : uint8_t { kReady, kBusy, kGone };
  [[nodiscard]] virtual Reader AwaitReader(Duration /*time*/) { return Reader::kReady; }

  // Call after the last WriteOut() of data that must be durable; see files::FinishWriting().
  [[nodiscard]] virtual Status FinishOut() = 0;

  // Writes to standard error. Ignores errors, because there is no stream left to report them on.
  virtual void WriteErr(std::string_view text) = 0;

  // Reads standard input to its end, but no more than `limit` + 1 bytes.
  [[nodiscard]] virtual StatusOr<std::string> ReadIn(size_t limit) = 0;

  // As ReadSome(), but stops after a newline.
  [[nodiscard]] virtual StatusOr<std::string> ReadSomeOfLine() = 0;

  // Waits up to `time` for a key press, which is not echoed. REQUIRES: in_is_terminal().
  [[nodiscard]] virtual std::optional<char> AwaitKey(Duration time) = 0;

  // The next bytes of standard input, as soon as there are any; empty at its end.
  [[nodiscard]] virtual StatusOr<std::string> ReadSome() = 0;

  // Whether standard input can be read without blocking.
  [[nodiscard]] virtual bool has_more_in() const = 0;

  [[nodiscard]] virtual bool in_is_terminal() const = 0;
  [[nodiscard]] virtual bool out_is_terminal() const = 0;
  [[nodiscard]] virtual bool err_is_terminal() const = 0;

  // The width of the terminal; 80 if it is not known.
  [[nodiscard]] virtual size_t out_columns() const = 0;
  [[nodiscard]] virtual size_t err_columns() const = 0;
};

class StandardConsole final : public Console {
 public:
  [[nodiscard]] Status WriteOut(std::string_view bytes) override;
  [[nodiscard]] Reader AwaitReader(Duration time) override;
  [[nodiscard]] Status FinishOut() override;
  void WriteErr(std::string_view text) override;
  [[nodiscard]] StatusOr<std::string> ReadIn(size_t limit) override;
  [[nodiscard]] StatusOr<std::string> ReadSomeOfLine() override;
  [[nodiscard]] std::optional<char> AwaitKey(Duration time) override;
  [[nodiscard]] StatusOr<std::string> ReadSome() override;
  [[nodiscard]] bool has_more_in() const override;
  [[nodiscard]] bool in_is_terminal() const override;
  [[nodiscard]] bool out_is_terminal() const override;
  [[nodiscard]] bool err_is_terminal() const override;
  [[nodiscard]] size_t out_columns() const override;
  [[nodiscard]] size_t err_columns() const override;

 private:
  std::string ahead_;      // Input that was read beyond the last line.
  size_t ahead_from_ = 0;  // The offset of the first unread byte in ahead_.
};

// Wraps `text` between words if standard error is a terminal.
[[nodiscard]] std::string FitForErr(const Console& console, std::string_view text);

// The bytes of a file, or of standard input if `name` is -. Errors name the file.
[[nodiscard]] formats::Source OpenInput(Console& console, const std::string& name);

// The name of an input for messages: `name` itself, or "standard input" for -.
[[nodiscard]] std::string NameOfInput(const std::string& name);

// Copies all of standard input to a file in memory and returns its path, for code that needs a
// path. Later reads of standard input fail.
[[nodiscard]] StatusOr<std::string> FileOfStandardInput();

// The host name of this machine; empty if it is not known.
[[nodiscard]] std::string HostName();

// Reads the file to its end, but no more than `limit` + 1 bytes. Errors name the file.
[[nodiscard]] StatusOr<std::string> ReadFile(const std::string& file, size_t limit);

}  // namespace kvd::kvctl
