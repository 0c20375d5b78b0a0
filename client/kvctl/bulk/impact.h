// What a command that changes many keys or backups is about to do. The command fills in an Impact
// before its first change. Its warnings, its question and its dry run all show this one value.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"
#include "common/uuid.h"

namespace kvd::kvctl {

// Two clusters may share a name, so messages also show the start of the id.
struct NamedCluster {
  std::string name{};
  Uuid id{};

  [[nodiscard]] static NamedCluster Of(const client::ClusterStatus& status);
  [[nodiscard]] std::string ToString() const;

  friend bool operator==(const NamedCluster&, const NamedCluster&) = default;
};

// A fact that suggests a slip, such as the wrong folder or two exchanged addresses.
struct Surprise {
  std::string code{};     // The reason of its warning.
  std::string message{};  // The fact, and what to check.

  // Set if the fact is a reason to doubt the command's result, so that the command must refuse to
  // run. It tells the user how to override the refusal, as in "add --no-undo". A command that was
  // given that option leaves this empty.
  std::string how_to_override{};
};

// The failure, with exit code 10, of a command that stops because of `doubt`.
[[nodiscard]] Failure RefusalFor(const Surprise& doubt);

struct Impact {
  std::string_view command{};  // As in "backup prune".

  // Where the data comes from. Each may be absent.
  std::optional<NamedCluster> source{};
  std::string backup{};
  std::string record{};  // That an undo takes back.
  std::string recorded_command{};
  std::optional<uint64_t> source_keys{};

  // What is changed: the keys of `prefix` in `target`, or else the backups in `folder`.
  std::optional<NamedCluster> target{};
  std::string prefix{};
  std::string folder{};
  std::optional<uint64_t> target_keys{};

  // How many keys or backups. nullopt: there may be some, and they were not counted.
  std::optional<uint64_t> adds = 0;
  std::optional<uint64_t> overwrites = 0;
  std::optional<uint64_t> deletes = 0;
  std::string example{};  // One that is deleted or overwritten.
  std::string also{};     // A further effect, as in "ends the standby".

  std::vector<Surprise> surprises{};
};

// Whether `keys` is less than half of `reference`, which must be enough for that to be no chance.
[[nodiscard]] bool HasFarFewerKeys(uint64_t keys, uint64_t reference);

// Lines such as "from", "to" and "effect".
[[nodiscard]] std::string ImpactText(const Impact& impact);
[[nodiscard]] nlohmann::ordered_json ImpactObject(const Impact& impact);

// Whether a command asks before it runs. A doubt is never a reason to ask, because a script may
// have a terminal that nobody watches.
enum class Consent : uint8_t {
  kGiven,     // By the command line.
  kRequired,  // A question on a terminal. Without a terminal the command needs --yes.
};

// Fails unless the command may go on. A surprise that needs an override refuses the command, also
// with --yes or --confirm, because scripts always pass those. Other surprises are warnings. Then
// shows the impact and asks, if `consent` calls for that and --yes is not given.
Result<> AnnounceImpact(Session& session, const Impact& impact, Consent consent);

// Warns of the surprises, and prints `details` and the impact. With -o json it prints `fields` and
// the field "impact".
Result<> PrintDryRun(Session& session, const Impact& impact, std::string_view details = {},
                     nlohmann::ordered_json fields = nlohmann::ordered_json::object());

}  // namespace kvd::kvctl
