// Sessions on a FakeBackend, which tests talk to in inline commands.
//
// Threading: confined to the test.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "server/resp/session/session.h"
#include "tests/unit/server/resp/fake_backend.h"

namespace kvd::resp {

class Talking : public ::testing::Test {
 protected:
  Session& Connect(Client client = {}) {
    return *sessions_.emplace_back(std::make_shared<Session>(std::move(client), commons_, [] {}));
  }

  static void Send(Session& session, std::string_view lines) {
    session.OnInput(std::string(lines) + "\r\n");
    session.Advance();
  }

  // Does not wait for a timer that is more than `wait` away.
  void Settle(Duration wait = Duration::max()) {
    do {
      for (const auto& session : sessions_) session->Advance();
    } while (backend_.Step(wait));
  }

  // The replies since the last call, with spaces for line breaks.
  static std::string Heard(Session& session) {
    std::string heard;
    for (; !session.unsent().empty(); session.OnSent(session.unsent().size())) {
      heard += session.unsent();
    }
    heard = absl::StrReplaceAll(heard, {{"\r\n", " "}});
    return std::string(absl::StripSuffix(heard, " "));
  }

  // `lines` may be several commands, which are then sent as a pipeline.
  std::string Say(Session& session, std::string_view lines) {
    Send(session, lines);
    Settle();
    return Heard(session);
  }
  std::string Say(std::string_view lines) { return Say(session_, lines); }

  FakeBackend backend_;
  Commons commons_{backend_};
  std::vector<std::shared_ptr<Session>> sessions_;
  Session& session_ = Connect();
};

// `word` with each number below `count` behind it: " k0 k1 k2".
inline std::string Numbered(std::string_view word, int count) {
  std::string words;
  for (int i = 0; i < count; ++i) words += " " + std::string(word) + std::to_string(i);
  return words;
}

// `line` as an array of bulk strings, for a request that is too long to be sent inline. Send() adds
// the last line break.
inline std::string AsArray(const std::string& line) {
  const std::vector<std::string> words = absl::StrSplit(line, ' ');
  std::string request = "*" + std::to_string(words.size());
  for (const std::string& word : words) {
    request += "\r\n$" + std::to_string(word.size()) + "\r\n" + word;
  }
  return request;
}

}  // namespace kvd::resp
