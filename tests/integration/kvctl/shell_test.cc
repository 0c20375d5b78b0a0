// kvctl in a shell, and as one. Completion is tried in bash itself, which runs the script with the
// words as it separates them.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "tests/support/binaries.h"
#include "tests/support/cluster.h"

namespace kvd::testing {
namespace {

using ::testing::StartsWith;

// What bash would put in the place of what it separated last from `line`, a word each line.
// `words` are its words: bash separates them at = and : too.
std::string BashOffers(const std::string& line, const std::string& words,
                       const std::string& endpoints = "127.0.0.1:1") {
  const std::string script = R"(
    PATH="$(dirname "$KVCTL"):$PATH"
    source <(kvctl completion bash)
    complete -p kvctl >/dev/null || exit 1
    COMP_LINE="$1" COMP_POINT=${#1} COMP_WORDS=()" +
                             words + R"()
    COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
    _kvctl kvctl
    printf '%s\n' "${COMPREPLY[@]}")";
  const Finished bash =
      RunToEnd({.command = {"/bin/bash", "-uc", script, "bash", line},
                .environment = {"KVCTL=" + KvctlBinary(), "KVCTL_ENDPOINTS=" + endpoints}});
  EXPECT_EQ(bash.code, 0) << bash;
  EXPECT_EQ(bash.err, "");
  return bash.out;
}

TEST(KvctlShellTest, BashCompletesWhatTheGrammarHas) {
  EXPECT_EQ(BashOffers("kvctl sta", "kvctl sta"), "status\n");
  EXPECT_EQ(BashOffers("kvctl put k --if", "kvctl put k --if"),
            "--if-absent\n--if-exists\n--if-version\n--if-value\n--if-lock-held\n");
  EXPECT_EQ(BashOffers("kvctl get k --output=h", "kvctl get k --output = h"), "hex\n");
  EXPECT_EQ(BashOffers("kvctl -e 127.0.0.1:1,[::1]:2 completion ",
                       "kvctl -e 127.0.0.1 : 1,[ :: 1] : 2 completion ''"),
            "bash\nzsh\nfish\n");
  EXPECT_EQ(BashOffers("kvctl put k --file /etc/debian_v", "kvctl put k --file /etc/debian_v"),
            "/etc/debian_version\n");
  EXPECT_EQ(BashOffers("kvctl put k ", "kvctl put k ''"), "\n");
}

TEST(KvctlShellTest, CommandsGoToTheClusterOfTheShell) {
  const Cluster cluster;
  EXPECT_EQ(BashOffers("kvctl leave ", "kvctl leave ''", cluster.endpoints()), "n1\nn2\nn3\n");

  auto shell = KvctlCommand({"shell", "-e", cluster.endpoints()});
  shell.in =
      "put 'a key' \"two  words\"\n"
      "\n"
      "# a comment\n"
      "kvctl get a\\ key --with-meta\n"
      "get nosuch\n";
  const Finished finished = RunToEnd(shell);
  EXPECT_EQ(finished.code, 3);
  EXPECT_THAT(finished.out, StartsWith("OK\nkey        a key\nvalue      two  words\n"));
  EXPECT_EQ(finished.err, "kvctl: line 5: key \"nosuch\" not found\n");
}

}  // namespace
}  // namespace kvd::testing
