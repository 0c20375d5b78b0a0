// Examines what was found out about a cluster: what is fine, what could be better, and what is
// wrong, each with what it means and what to do next.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/answers.h"
#include "client/change.h"
#include "client/kvctl/status/crowding.h"

namespace kvd::kvctl {

// What became of asking one address who it is.
struct Probe {
  std::string address;
  std::string node{};                          // Who should answer; empty: anybody.
  std::optional<client::PingAnswer> answer{};  // nullopt: nobody did, and `error` says why.
  std::string error{};
};

struct Examination {
  std::vector<Probe> endpoints;  // As they were given to kvctl,
  std::vector<Probe> nodes;      // and as the cluster names its nodes that are up.
  client::ClusterStatus status;
  std::optional<client::Ring> ring{};                  // nullopt: there is none yet,
  std::optional<std::vector<client::Job>> jobs{};      // or nobody could say.
  std::optional<std::vector<client::Group>> moving{};  // Those that are not as desired.
  std::optional<Crowding> crowding{};
};

struct Finding {
  enum class Grade : uint8_t { kFine, kAdvice, kWrong };

  Grade grade = Grade::kFine;
  std::string_view subject;  // "zones".
  std::string what{};
  std::string meaning{};  // Empty if it is fine.
  std::string next{};     // Likewise.
};

[[nodiscard]] std::vector<Finding> Diagnose(const Examination& found);

// A paragraph each, or an object.
[[nodiscard]] std::string RenderFindings(const std::vector<Finding>& findings, bool colour);
[[nodiscard]] std::string FindingsJson(const std::vector<Finding>& findings);

}  // namespace kvd::kvctl
