// Turns the facts that kvctl doctor has collected into findings: what is fine, what could be better
// and what is wrong, each with its consequence and the next step.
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

// The result of a ping to one address.
struct Probe {
  std::string address;
  std::string node{};                          // The expected node; empty: any.
  std::optional<client::PingAnswer> answer{};  // nullopt: see `error`.
  std::string error{};
};

struct Examination {
  std::vector<Probe> endpoints;  // The endpoints that were given to kvctl.
  std::vector<Probe> nodes;      // The nodes that are up, at their listed addresses.
  client::ClusterStatus status;
  std::optional<client::Ring> ring{};                  // nullopt: the call failed.
  std::optional<std::vector<client::Job>> jobs{};      // nullopt: the call failed.
  std::optional<std::vector<client::Group>> moving{};  // Groups that differ from the ring.
  std::optional<Crowding> crowding{};
};

struct Finding {
  enum class Grade : uint8_t { kFine, kAdvice, kWrong };

  Grade grade = Grade::kFine;
  std::string_view subject;  // "zones".
  std::string what{};
  std::string meaning{};  // Empty if it is fine.
  std::string next{};     // Empty if it is fine.
};

[[nodiscard]] std::vector<Finding> Diagnose(const Examination& found);

// A paragraph, or a line of JSON, per finding.
[[nodiscard]] std::string RenderFindings(const std::vector<Finding>& findings, bool colour);
[[nodiscard]] std::string FindingsJson(const std::vector<Finding>& findings);

}  // namespace kvd::kvctl
